import { api, array, bytes, int16, int32, string, struct } from '../schema.js'

/** The leader of a classic group sends the assignment of all members. The other members wait for theirs. */
export const SyncGroup = api({
  key: 14,
  name: 'SyncGroup',
  versions: '0-5',
  flexible: '4+',
  listeners: ['broker'],
  request: () => ({
    groupId: string,
    generationId: int32,
    memberId: string,
    groupInstanceId: string.nullable().versions('3+').default(null),
    protocolType: string.nullable().versions('5+').default(null),
    protocolName: string.nullable().versions('5+').default(null),
    assignments: array(struct({ memberId: string, assignment: bytes })),
  }),
  response: () => ({
    throttleTimeMs: int32.versions('1+'),
    errorCode: int16,
    protocolType: string.nullable().versions('5+').default(null),
    protocolName: string.nullable().versions('5+').default(null),
    assignment: bytes,
  }),
})

import { api, int16, int32, string } from '../schema.js'

/** The heartbeat of a classic group member. The response says whether the group is rebalancing. */
export const Heartbeat = api({
  key: 12,
  name: 'Heartbeat',
  versions: '0-4',
  flexible: '4+',
  listeners: ['broker'],
  request: () => ({
    groupId: string,
    generationId: int32,
    memberId: string,
    groupInstanceId: string.nullable().versions('3+').default(null),
  }),
  response: () => ({ throttleTimeMs: int32.versions('1+'), errorCode: int16 }),
})

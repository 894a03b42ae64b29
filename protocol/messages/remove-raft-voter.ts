import { api, int16, int32, type RequestOf, type ResponseOf, string, uuid } from '../schema.js'

/** Removes a voter from the metadata quorum. */
export const RemoveRaftVoter = api({
  key: 81,
  name: 'RemoveRaftVoter',
  versions: '0',
  flexible: '0+',
  listeners: ['controller', 'broker'],
  request: () => ({ clusterId: string.nullable(), voterId: int32, voterDirectoryId: uuid }),
  response: () => ({ throttleTimeMs: int32.default(0), errorCode: int16, errorMessage: string.nullable() }),
})

export interface RemoveRaftVoterRequest extends RequestOf<typeof RemoveRaftVoter> {}
export interface RemoveRaftVoterResponse extends ResponseOf<typeof RemoveRaftVoter> {}

import { api, int16, int32, int64Rounded, string } from '../schema.js'

/** Adds the offsets of a group to a transaction. */
export const AddOffsetsToTxn = api({
  key: 25,
  name: 'AddOffsetsToTxn',
  versions: '0-4',
  flexible: '3+',
  listeners: ['broker'],
  request: () => ({ transactionalId: string, producerId: int64Rounded, producerEpoch: int16, groupId: string }),
  response: () => ({ throttleTimeMs: int32.default(0), errorCode: int16 }),
})

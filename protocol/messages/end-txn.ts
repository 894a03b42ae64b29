import { api, bool, int16, int32, int64Rounded, string } from '../schema.js'

/** Commits or aborts a transaction. */
export const EndTxn = api({
  key: 26,
  name: 'EndTxn',
  versions: '0-5',
  flexible: '3+',
  listeners: ['broker'],
  request: () => ({ transactionalId: string, producerId: int64Rounded, producerEpoch: int16, committed: bool }),
  response: () => ({
    throttleTimeMs: int32.default(0),
    errorCode: int16,
    producerId: int64Rounded.versions('5+').default(-1),
    producerEpoch: int16.versions('5+').default(-1),
  }),
})

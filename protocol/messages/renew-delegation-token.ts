import { api, bytes, int16, int32, int64Unbounded } from '../schema.js'

/** Extends the expiry time of a delegation token. */
export const RenewDelegationToken = api({
  key: 39,
  name: 'RenewDelegationToken',
  versions: '1-2',
  flexible: '2+',
  listeners: ['broker', 'controller'],
  request: () => ({ hmac: bytes, renewPeriodMs: int64Unbounded }),
  response: () => ({ errorCode: int16, expiryTimestampMs: int64Unbounded, throttleTimeMs: int32.default(0) }),
})

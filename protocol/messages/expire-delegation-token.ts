import { api, bytes, int16, int32, int64Unbounded } from '../schema.js'

/** Expires a delegation token. */
export const ExpireDelegationToken = api({
  key: 40,
  name: 'ExpireDelegationToken',
  versions: '1-2',
  flexible: '2+',
  listeners: ['broker', 'controller'],
  request: () => ({ hmac: bytes, expiryTimePeriodMs: int64Unbounded }),
  response: () => ({ errorCode: int16, expiryTimestampMs: int64Unbounded, throttleTimeMs: int32.default(0) }),
})

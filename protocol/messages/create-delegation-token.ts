import { api, array, bytes, int16, int32, int64, int64Unbounded, string, struct } from '../schema.js'

/** Creates a delegation token. */
export const CreateDelegationToken = api({
  key: 38,
  name: 'CreateDelegationToken',
  versions: '1-3',
  flexible: '2+',
  listeners: ['broker', 'controller'],
  request: () => ({
    ownerPrincipalType: string.nullable().versions('3+'),
    ownerPrincipalName: string.nullable().versions('3+'),
    renewers: array(struct({ principalType: string, principalName: string })),
    maxLifetimeMs: int64Unbounded,
  }),
  response: () => ({
    errorCode: int16,
    principalType: string,
    principalName: string,
    tokenRequesterPrincipalType: string.versions('3+'),
    tokenRequesterPrincipalName: string.versions('3+'),
    issueTimestampMs: int64,
    expiryTimestampMs: int64Unbounded,
    maxTimestampMs: int64Unbounded,
    tokenId: string,
    hmac: bytes,
    throttleTimeMs: int32.default(0),
  }),
})

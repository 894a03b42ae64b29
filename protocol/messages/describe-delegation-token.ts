import { api, array, bytes, int16, int32, int64, int64Unbounded, string, struct } from '../schema.js'

/** Lists delegation tokens. */
export const DescribeDelegationToken = api({
  key: 41,
  name: 'DescribeDelegationToken',
  versions: '1-3',
  flexible: '2+',
  listeners: ['broker', 'controller'],
  request: () => ({ owners: array(struct({ principalType: string, principalName: string })).nullable() }),
  response: () => ({
    errorCode: int16,
    tokens: array(
      struct({
        principalType: string,
        principalName: string,
        tokenRequesterPrincipalType: string.versions('3+'),
        tokenRequesterPrincipalName: string.versions('3+'),
        issueTimestamp: int64,
        expiryTimestamp: int64Unbounded,
        maxTimestamp: int64Unbounded,
        tokenId: string,
        hmac: bytes,
        renewers: array(struct({ principalType: string, principalName: string })),
      }),
    ),
    throttleTimeMs: int32.default(0),
  }),
})

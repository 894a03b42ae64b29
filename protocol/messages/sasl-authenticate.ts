import { api, bytes, int16, int64, type ResponseOf, string } from '../schema.js'

/** Carries the tokens of a SASL exchange. */
export const SaslAuthenticate = api({
  key: 36,
  name: 'SaslAuthenticate',
  versions: '0-2',
  flexible: '2+',
  listeners: ['broker', 'controller'],
  request: () => ({ authBytes: bytes }),
  response: () => ({
    errorCode: int16,
    errorMessage: string.nullable(),
    authBytes: bytes,
    sessionLifetimeMs: int64.versions('1+').default(0),
  }),
})

export interface SaslAuthenticateResponse extends ResponseOf<typeof SaslAuthenticate> {}

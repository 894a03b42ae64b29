import { generateKeyPairSync, sign } from 'node:crypto'
import { oauthClient } from '#src/security/sasl/oauth/exchange.js'
import { toJwk } from '../../../../support/fixtures/jwk.js'

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')

export const bearer = (token: string) => oauthClient({ current: () => token })

export function unsignedToken(claims: object, header: object = { alg: 'none' }): string {
  return `${encode(header)}.${encode(claims)}.`
}

/** A key of a provider. It signs without the library that the broker uses. */
export function signingKey(kid: string, alg: 'ES256' | 'RS256' = 'ES256') {
  const pair =
    alg === 'ES256'
      ? generateKeyPairSync('ec', { namedCurve: 'P-256' })
      : generateKeyPairSync('rsa', { modulusLength: 2048 })
  return {
    ...pair,
    jwk: { ...toJwk(pair.publicKey), kid },
    sign(claims: object, header: object = {}): string {
      const start = unsignedToken(claims, { alg, kid, ...header })
      const key = { key: pair.privateKey, dsaEncoding: 'ieee-p1363' } as const
      return start + sign('sha256', Buffer.from(start.slice(0, -1)), key).toString('base64url')
    },
  }
}

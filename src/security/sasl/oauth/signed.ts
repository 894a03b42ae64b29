import { compactVerify } from 'jose'
import type { Millis } from '../../../runtime/ports.js'
import { OAuthClass } from '../classes.js'
import { quoted } from '../login-steps.js'
import type { SaslPorts } from '../ports.js'
import type { SaslSettings } from '../settings.js'
import { decodeToken, isUserName, type JsonObject, scopesOf, timeOf } from './claims.js'
import { Endpoint } from './endpoint.js'
import type { TokenValidator, Verdict } from './exchange.js'
import { KeySet } from './key-set.js'

/** Only algorithms with public keys: with HS256, anyone who can read the key set could sign. */
const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519']

/** Claims that need an expected value, and the options that accept any. */
const WAIVERS = [
  ['audience', 'sasl.oauthbearer.allow.unverified.audience'],
  ['issuer', 'sasl.oauthbearer.allow.unverified.issuer'],
] as const

interface Expected {
  /** Empty for any. */
  readonly audiences: readonly string[]
  readonly issuer: string | null
  readonly skewMs: Millis
  readonly userClaim: string
  readonly scopeClaim: string
}

/** Checks tokens against the keys of a provider, which it refreshes until `signal`. Rejects with SaslConfigError. */
export async function signedValidator(
  settings: SaslSettings,
  ports: SaslPorts,
  signal: AbortSignal,
): Promise<TokenValidator> {
  const { defaultJwtValidator, brokerJwtValidator } = OAuthClass
  settings.oneOf('sasl.oauthbearer.jwt.validator.class', [defaultJwtValidator, brokerJwtValidator])
  const endpoint = new Endpoint('keys', settings, ports, signal)
  const expected = expectedOf(settings)
  const keys = new KeySet(endpoint, settings.get('sasl.oauthbearer.jwks.endpoint.refresh.ms'), ports, signal)
  await keys.start()
  return async token => {
    const decoded = decodeToken(token)
    if (decoded === null || decoded.header.b64 === false) return { ok: false, reason: 'it is no JSON Web Token' }
    try {
      await compactVerify(token, keys.keyFor, { algorithms: ALGORITHMS })
    } catch (error) {
      return { ok: false, reason: `cannot verify its signature: ${quoted((error as Error).message)}` }
    }
    return checkClaims(decoded.claims, expected, ports.clock.wallTime())
  }
}

function expectedOf(settings: SaslSettings): Expected {
  for (const [claim, waiver] of WAIVERS) {
    const option = `sasl.oauthbearer.expected.${claim}`
    if (settings.text(option) === null && !settings.get(waiver)) {
      throw settings.error(option, `set the ${claim} that tokens must name, or accept any with ${waiver}=true`)
    }
  }
  return {
    audiences: settings.get('sasl.oauthbearer.expected.audience'),
    issuer: settings.get('sasl.oauthbearer.expected.issuer'),
    skewMs: settings.get('sasl.oauthbearer.clock.skew.seconds') * 1000,
    userClaim: settings.get('sasl.oauthbearer.sub.claim.name'),
    scopeClaim: settings.get('sasl.oauthbearer.scope.claim.name'),
  }
}

function checkClaims(claims: JsonObject, expected: Expected, now: Millis): Verdict {
  const { audiences, issuer, skewMs, userClaim, scopeClaim } = expected
  const user = claims[userClaim]
  if (!isUserName(user)) return { ok: false, reason: `no user name in the claim "${userClaim}"` }
  const refused = (why: string): Verdict => ({ ok: false, reason: `${why} (user ${quoted(user)})` })
  const expiresAt = timeOf(claims.exp)
  const issuedAt = timeOf(claims.iat)
  const notBefore = timeOf(claims.nbf ?? 0)
  if (expiresAt === null) return refused('no time in the claim "exp"')
  if (issuedAt === null) return refused('no time in the claim "iat"')
  if (expiresAt <= now - skewMs || expiresAt < issuedAt) return refused('it has expired')
  if (notBefore === null || notBefore > now + skewMs) return refused('it is not valid yet')
  if (issuer !== null && claims.iss !== issuer) return refused(`its issuer is not ${issuer}`)
  const named = [claims.aud].flat()
  if (audiences.length > 0 && !audiences.some(audience => named.includes(audience))) {
    return refused(`its audience is not ${audiences.join(' or ')}`)
  }
  const scopes = scopesOf(claims[scopeClaim])
  if (scopes.includes('') || new Set(scopes).size < scopes.length) {
    return refused(`the claim "${scopeClaim}" has an empty or repeated item`)
  }
  return { ok: true, user: user.trim(), expiresAt }
}

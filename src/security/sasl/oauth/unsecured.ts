/** Tokens without a signature. Anyone can make one, so they serve only for tests, and a listener must ask for them. */
import type { Clock } from '../../../runtime/ports.js'
import type { SaslSettings } from '../settings.js'
import { decodeToken, isUserName, readScopes, readTimeClaim } from './claims.js'
import type { TokenSupply, TokenValidator } from './exchange.js'

export function unsecuredValidator(settings: SaslSettings, clock: Clock): TokenValidator {
  const option = (name: string): string => settings.jaas.get(`unsecuredValidator${name}`)?.trim() ?? ''
  const userClaim = option('PrincipalClaimName') || 'sub'
  const scopeClaim = option('ScopeClaimName') || 'scope'
  const requiredScope = option('RequiredScope').match(/\S+/g) ?? []
  const skewMs = numberOf(settings, 'unsecuredValidatorAllowableClockSkewMs', 0)
  if (skewMs < 0) throw settings.jaasError('unsecuredValidatorAllowableClockSkewMs must not be negative')
  return token => {
    const decoded = decodeToken(token)
    if (decoded === null || /[+/]/.test(token)) return { ok: false, reason: 'it is no JSON Web Token' }
    const { header, claims, signature } = decoded
    if (header.alg !== 'none' || signature !== '') {
      return { ok: false, reason: 'it is signed, but this listener is set up for unsecured tokens' }
    }
    const user = claims[userClaim]
    if (!isUserName(user)) return { ok: false, reason: `no user name in the claim "${userClaim}"` }
    const now = clock.wallTime()
    const expiresAt = readTimeClaim(claims.exp)
    if (expiresAt === null) return { ok: false, reason: 'no time in the claim "exp"' }
    if (expiresAt <= now - skewMs) return { ok: false, reason: 'it has expired' }
    const { iat = 0 } = claims
    const issuedAt = typeof iat === 'number' ? iat * 1000 : null
    if (issuedAt === null || issuedAt > now + skewMs || issuedAt >= expiresAt) {
      return { ok: false, reason: 'the claim "iat" is no time in the past' }
    }
    if (typeof claims[scopeClaim] === 'number') return { ok: false, reason: `the claim "${scopeClaim}" is a number` }
    const scopes = readScopes(claims[scopeClaim])
    if (requiredScope.every(scope => scopes.includes(scope))) return { ok: true, user, expiresAt }
    return { ok: false, reason: 'a required scope is missing', requiredScope }
  }
}

/** Creates a supply of unsigned tokens from the `unsecuredLogin*` JAAS options. Null if those name no user. */
export function unsecuredTokens(settings: SaslSettings, clock: Clock): TokenSupply | null {
  const claims = new Map<string, unknown>()
  for (const [key, text] of settings.jaas) {
    const [, type, name] = /^unsecuredLogin(String|Number|List)Claim_(.+)$/.exec(key) ?? []
    if (name === undefined) continue
    if (name === 'iat' || name === 'exp') throw settings.jaasError(`use unsecuredLoginLifetimeSeconds, not ${key}`)
    if (type === 'String') claims.set(name, text)
    else if (type === 'Number') claims.set(name, numberOf(settings, key, 0))
    // A list value starts with its separator: '|a|b' means ['a', 'b'].
    else claims.set(name, text.length < 2 ? [] : text.slice(1).split(text[0]!))
  }
  if (!isUserName(claims.get(settings.jaas.get('unsecuredLoginPrincipalClaimName')?.trim() || 'sub'))) return null
  const lifetimeSeconds = numberOf(settings, 'unsecuredLoginLifetimeSeconds', 3600)
  const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')
  return {
    current() {
      // The token is dated one second back, because the server tolerates no clock difference by default.
      const now = clock.wallTime() / 1000
      const times = { iat: now - 1, exp: now + lifetimeSeconds }
      return `${encode({ alg: 'none' })}.${encode({ ...Object.fromEntries(claims), ...times })}.`
    },
  }
}

function numberOf(settings: SaslSettings, key: string, fallback: number): number {
  const value = Number(settings.jaas.get(key)?.trim() || fallback)
  if (!Number.isFinite(value)) throw settings.jaasError(`${key} must be a number`)
  return value
}

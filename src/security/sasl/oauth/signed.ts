import { trimText } from '../../../config/java-text.js'
import type { Millis } from '../../../runtime/ports.js'
import { OAuthClass } from '../classes.js'
import { quoted } from '../login-steps.js'
import type { SaslPorts } from '../mechanism.js'
import type { SaslSettings } from '../settings.js'
import {
  type DecodedToken,
  decodeToken,
  hasRepeatedMember,
  isAbsentOrText,
  isUserName,
  type JoseObject,
  readScopes,
} from './claims.js'
import { ProviderEndpoint } from './endpoint.js'
import type { TokenValidator, TokenVerdict } from './exchange.js'
import { KeySet } from './key-set.js'
import { ALGORITHMS, signatureProblem } from './keys.js'

/** The largest timestamp allowed in a claim. As in Kafka, it must fit into 64 bits when converted to milliseconds. */
const SECONDS_MAX = 2 ** 63 / 1000

/** The token claims that must be verified, each with the option that allows skipping the check. */
const WAIVERS = [
  ['audience', 'sasl.oauthbearer.allow.unverified.audience'],
  ['issuer', 'sasl.oauthbearer.allow.unverified.issuer'],
] as const

interface Expected {
  /** The accepted audiences; empty if any audience is accepted. */
  readonly audiences: readonly string[]
  readonly issuer: string | null
  readonly skewSeconds: number
  readonly userClaim: string
  readonly scopeClaim: string
}

/**
 * Creates a validator that checks tokens against a provider's keys. The keys are refreshed until `signal` is aborted.
 * Rejects with SaslConfigError.
 */
export async function signedValidator(
  settings: SaslSettings,
  ports: SaslPorts,
  signal: AbortSignal,
): Promise<TokenValidator> {
  const { defaultJwtValidator, brokerJwtValidator } = OAuthClass
  settings.oneOf('sasl.oauthbearer.jwt.validator.class', [defaultJwtValidator, brokerJwtValidator])
  const endpoint = new ProviderEndpoint('keys', settings, ports, signal)
  const expected = readExpected(settings)
  const keys = new KeySet(endpoint, settings.get('sasl.oauthbearer.jwks.endpoint.refresh.ms'), ports, signal)
  await keys.start()
  return async token => {
    const decoded = decodeToken(token)
    if (decoded === null) return { ok: false, reason: 'it is no JSON Web Token' }
    const problem = await verificationProblem(token, decoded, keys)
    if (problem !== null) return { ok: false, reason: `cannot verify its signature: ${problem}` }
    if (decoded.texts.some(hasRepeatedMember)) return { ok: false, reason: 'it has two members with the same name' }
    return checkClaims(decoded.claims, expected, ports.clock.wallTime())
  }
}

/** Verifies a token's header and signature. Resolves with null if they are valid, and otherwise with the reason. */
async function verificationProblem(token: string, { header }: DecodedToken, keys: KeySet): Promise<string | null> {
  const wrong = ['alg', 'kid', 'x5t', 'x5t#S256', 'cty'].find(name => !isAbsentOrText(header[name]))
  if (wrong !== undefined) return `the header "${wrong}" is not a string`
  const alg = quoted(String(header.alg))
  const algorithm = ALGORITHMS.get(header.alg)
  if (algorithm === undefined) return `the algorithm ${alg} is not one of ${[...ALGORITHMS.keys()].join(', ')}`
  const critical = header.crit ?? []
  if (!Array.isArray(critical) || critical.some(name => name !== 'b64')) return 'it has an unknown critical header'
  if (header.b64 === false) return 'its header says that the claims are not encoded'
  if (/^(application\/)?jwt$/i.test(String(header.cty))) return 'its header says that it contains another token'
  const key = await keys.keyFor(header, algorithm)
  if (key !== null) return signatureProblem(token, algorithm, key)
  const id = typeof header.kid === 'string' ? ` with the id ${quoted(header.kid)}` : ''
  return `the key set has no applicable key${id} for ${alg}`
}

function readExpected(settings: SaslSettings): Expected {
  for (const [claim, waiver] of WAIVERS) {
    const option = `sasl.oauthbearer.expected.${claim}`
    if (settings.text(option) === null && !settings.get(waiver)) {
      throw settings.error(option, `set the ${claim} that tokens must name, or accept any with ${waiver}=true`)
    }
  }
  return {
    audiences: settings.get('sasl.oauthbearer.expected.audience'),
    issuer: settings.get('sasl.oauthbearer.expected.issuer'),
    skewSeconds: settings.get('sasl.oauthbearer.clock.skew.seconds'),
    userClaim: settings.get('sasl.oauthbearer.sub.claim.name'),
    scopeClaim: settings.get('sasl.oauthbearer.scope.claim.name'),
  }
}

function checkClaims(claims: JoseObject, expected: Expected, now: Millis): TokenVerdict {
  const user = claims[expected.userClaim]
  if (!isUserName(user)) return { ok: false, reason: `no user name in the claim "${expected.userClaim}"` }
  const problem = timeProblem(claims, Math.floor(now / 1000), expected.skewSeconds) ?? contentProblem(claims, expected)
  if (problem !== null) return { ok: false, reason: `${problem} (user ${quoted(user)})` }
  const expiresAt = Math.min(secondsOf(claims.exp)! * 1000, Number.MAX_SAFE_INTEGER)
  return { ok: true, user: trimText(user), expiresAt }
}

/** Reads a time claim in whole seconds, as Kafka does. Returns null if the claim is not a valid time. */
function secondsOf(claim: unknown): number | null {
  return typeof claim === 'number' && Math.abs(claim) < SECONDS_MAX ? Math.trunc(claim) : null
}

function timeProblem(claims: JoseObject, nowSeconds: number, skewSeconds: number): string | null {
  const expiry = secondsOf(claims.exp)
  const issue = secondsOf(claims.iat)
  const start = secondsOf(claims.nbf ?? 0)
  if (expiry === null) return 'no time in the claim "exp"'
  if (issue === null || issue < 0) return 'no time in the claim "iat"'
  if (start === null) return 'no time in the claim "nbf"'
  if (expiry <= nowSeconds - skewSeconds) return 'it has expired'
  if (start > nowSeconds + skewSeconds) return 'it is not valid yet'
  if (expiry < issue || expiry < start) return 'it has expired before the time in the claim "iat" or "nbf"'
  return null
}

function contentProblem(claims: JoseObject, { audiences, issuer, scopeClaim }: Expected): string | null {
  const wrong = ['iss', 'sub', 'jti'].find(name => !isAbsentOrText(claims[name]))
  if (wrong !== undefined) return `the claim "${wrong}" is not a string`
  if (issuer !== null && claims.iss !== issuer) return `its issuer is not ${issuer}, but ${described([claims.iss])}`
  if (audiences.length > 0) {
    const named = [claims.aud].flat()
    if (!named.every(isAbsentOrText)) return 'the claim "aud" is not a string or a list of strings'
    if (!audiences.some(audience => named.includes(audience))) {
      return `its audience is not ${audiences.join(' or ')}, but ${described(named)}`
    }
  }
  const scopes = readScopes(claims[scopeClaim])
  if (scopes.includes('') || new Set(scopes).size < scopes.length) {
    return `the claim "${scopeClaim}" has an empty or repeated item`
  }
  return null
}

/** Formats a claim's values for a log message. */
function described(values: readonly unknown[]): string {
  const text = values.join(', ')
  return text === '' ? 'missing' : quoted(text)
}

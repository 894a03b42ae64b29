/**
 * The messages of OAUTHBEARER (RFC 7628). ^A is the byte 1.
 *
 *   client   n,[a=authorization id],^Aauth=Bearer token^A[key=value^A]^A
 *   server   nothing if it accepts the token; otherwise {"status":"invalid_token"}
 *   client   ^A, after which the server fails the login
 */
import type { Millis } from '../../../runtime/ports.js'
import { userPrincipal } from '../../principal.js'
import { decodeSaslName, failure, malformedFirstMessage, NO_BYTES, quoted } from '../login-steps.js'
import type { ClientMechanism, LoginStep, ServerLogin } from '../mechanism.js'

const SEPARATOR = '\x01'
const PAIR = /^[A-Za-z]+=[ -~\t\r\n]+$/
const AUTH = /^auth=bearer +([\w~+/.-]+=*)$/i

export type TokenVerdict =
  | { readonly ok: true; readonly user: string; readonly expiresAt: Millis }
  | { readonly ok: false; readonly reason: string; readonly requiredScope?: readonly string[] }

/** Checks a token. It does not throw. */
export type TokenValidator = (token: string) => TokenVerdict | Promise<TokenVerdict>

export function beginOAuthLogin(validate: TokenValidator): ServerLogin {
  let refusal: LoginStep | null = null
  return {
    async step(message) {
      if (refusal !== null) return refusal
      const first = parseFirstMessage(message.toString())
      if (first === null) return malformedFirstMessage(message)
      const verdict = await validate(first.token)
      if (!verdict.ok) {
        const status =
          verdict.requiredScope === undefined
            ? '{"status":"invalid_token"}'
            : `{"status":"insufficient_scope", "scope":"[${verdict.requiredScope.join(', ')}]"}`
        const reason = `invalid token: ${verdict.reason}`
        refusal = failure(reason, status)
        return { kind: 'challenge', bytes: Buffer.from(status), refusal: reason }
      }
      const { user, expiresAt } = verdict
      if (first.authorizationId !== '' && first.authorizationId !== user) {
        return failure(
          `user ${quoted(user)} asked for the authorization id of another user`,
          `Authentication failed: Client requested an authorization id (${first.authorizationId}) that is different from the token's principal name (${user})`,
        )
      }
      return { kind: 'success', bytes: NO_BYTES, principal: userPrincipal(user), expiresAt }
    },
  }
}

function parseFirstMessage(text: string): { authorizationId: string; token: string } | null {
  if (!text.endsWith(SEPARATOR + SEPARATOR)) return null
  const [start, ...pairs] = text.slice(0, -2).split(SEPARATOR)
  const header = /^n,(?:a=([^,\x80-\uffff]{1,4096}))?,$/.exec(start!)
  if (header === null || !pairs.every(pair => PAIR.test(pair))) return null
  // Kafka compares the authorization id with the user's name without decoding it.
  const authorizationId = header[1] ?? ''
  const token = AUTH.exec(pairs.findLast(pair => pair.startsWith('auth=')) ?? '')?.[1]
  return decodeSaslName(authorizationId) === null || token === undefined ? null : { authorizationId, token }
}

/** Whether a `key=value` pair is a valid SASL extension, which a client may send with its token. */
export function isExtension(pair: string): boolean {
  return PAIR.test(pair) && !pair.startsWith('auth=')
}

/** Provides the OAuth token with which a client logs in. */
export interface TokenSupply {
  current(): string | Promise<string>
  /** Called when a server has refused the current token. */
  onRefused?(): void
}

export function oauthClient(tokens: TokenSupply, extensions: readonly string[] = []): ClientMechanism {
  const step = async (challenge: Buffer | null): Promise<Buffer | null> => {
    if (challenge === null) {
      return Buffer.from(['n,,', `auth=Bearer ${await tokens.current()}`, ...extensions, SEPARATOR].join(SEPARATOR))
    }
    if (challenge.length === 0) return null
    tokens.onRefused?.()
    return Buffer.from(SEPARATOR)
  }
  return { name: 'OAUTHBEARER', begin: () => ({ step }) }
}

import type { LoginStep } from './mechanism.js'

const LOGGED_LENGTH_MAX = 100

export const NO_BYTES = Buffer.alloc(0)

export function failure(reason: string, message: string | null = null): LoginStep {
  return { kind: 'failure', message, reason }
}

/**
 * Fails a SCRAM or OAUTHBEARER login whose first message cannot be parsed. If the client asked for channel binding
 * (flag `y` or `p`, RFC 5802), the logged reason says so. Like Kafka, Ottla does not support channel binding.
 */
export function malformedFirstMessage(message: Buffer): LoginStep {
  const flag = /^(?:y(?=,)|p(?==))/.exec(message.toString('latin1', 0, 2))?.[0]
  if (flag === undefined) return failure('malformed first message')
  return failure(
    `the client sent the flag "${flag}" for channel binding, which Kafka refuses too. ` +
      'Turn channel binding off in the client, so that its first message begins with "n,"',
  )
}

/** Refuses a login whose authorization id differs from its user name, because a client may not act as another user. */
export function otherAuthorizationId(user: string): LoginStep {
  return failure(
    `user ${quoted(user)} asked for the authorization id of another user`,
    'Authentication failed: Client requested an authorization id that is different from username',
  )
}

/** Quotes text from a client or a provider for the log: short, on one line, and without invisible characters. */
export function quoted(text: string, lengthMax = LOGGED_LENGTH_MAX): string {
  return JSON.stringify(text.length > lengthMax ? `${text.slice(0, lengthMax)}...` : text).replace(
    /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu,
    character => `\\u{${character.codePointAt(0)!.toString(16)}}`,
  )
}

/** Escapes a user name for SCRAM and OAUTHBEARER (RFC 5801). */
export function encodeSaslName(name: string): string {
  return name.replaceAll('=', '=3D').replaceAll(',', '=2C')
}

/** Unescapes a user name of SCRAM or OAUTHBEARER. Returns null if the text is not correctly escaped. */
export function decodeSaslName(text: string): string | null {
  return /=(?!2C|3D)|\0/.test(text) ? null : text.replaceAll('=2C', ',').replaceAll('=3D', '=')
}

import type { LoginStep } from './mechanism.js'

const LOGGED_LENGTH_MAX = 100

export const NO_BYTES = Buffer.alloc(0)

export function failure(reason: string, message: string | null = null): LoginStep {
  return { kind: 'failure', message, reason }
}

/** A client may not act as another user. */
export function otherAuthorizationId(user: string): LoginStep {
  return failure(
    `user ${quoted(user)} asked for the authorization id of another user`,
    'Authentication failed: Client requested an authorization id that is different from username',
  )
}

/** Text from a client in a form for the log: short and on one line. */
export function quoted(text: string): string {
  return JSON.stringify(text.length > LOGGED_LENGTH_MAX ? `${text.slice(0, LOGGED_LENGTH_MAX)}...` : text)
}

/** PLAIN (RFC 4616). The client sends one message: authorization id, user and password, separated by NUL. */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto'
import { userPrincipal } from '../principal.js'
import { failure, NO_BYTES, otherAuthorizationId, quoted } from './login-steps.js'
import type { ClientMechanism, LoginStep, ServerLogin } from './mechanism.js'

/** Hashes a password for comparison. All hashes are equally long, so timing does not reveal a password's length. */
export function digest(password: string): Buffer {
  return createHash('sha256').update(password).digest()
}

/** Creates the server side of PLAIN from the passwords by user. It is stateless, so all logins can share it. */
export function plainServer(passwords: ReadonlyMap<string, string>): ServerLogin {
  // A user with an empty password counts as removed, so that emptying a password also closes its connections.
  const users = [...passwords].filter(([, password]) => password !== '')
  const digests = new Map(users.map(([user, password]) => [user, digest(password)]))
  const decoy = randomBytes(32)
  return {
    hasUser: (name, passwordDigest) => digests.has(name) && (passwordDigest?.equals(digests.get(name)!) ?? true),
    step(message): LoginStep {
      const parts = message.toString().split('\0', 4)
      if (parts.length !== 3) {
        return failure('malformed message', `Invalid SASL/PLAIN response: expected 3 tokens, got ${parts.length}`)
      }
      const [authorizationId, user, password] = parts as [string, string, string]
      if (user === '') return failure('no user name', 'Authentication failed: username not specified')
      if (password === '') return failure('no password', 'Authentication failed: password not specified')
      const expected = digests.get(user)
      if (!timingSafeEqual(digest(password), expected ?? decoy) || expected === undefined) {
        const reason = `${expected === undefined ? 'unknown user' : 'wrong password for user'} ${quoted(user)}`
        return failure(reason, 'Authentication failed: Invalid username or password')
      }
      if (authorizationId !== '' && authorizationId !== user) return otherAuthorizationId(user)
      return {
        kind: 'success',
        bytes: NO_BYTES,
        principal: userPrincipal(user),
        expiresAt: null,
        passwordDigest: expected,
      }
    },
  }
}

export function plainClient(user: string, password: string): ClientMechanism {
  const step = async (challenge: Buffer | null) => (challenge === null ? Buffer.from(`\0${user}\0${password}`) : null)
  return { name: 'PLAIN', user, begin: () => ({ step }) }
}

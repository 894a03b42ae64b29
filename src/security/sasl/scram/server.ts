import { createHash } from 'node:crypto'
import type { ScramMechanism } from '../../../metadata/scram-keys.js'
import { failure, malformedFirstMessage, otherAuthorizationId, quoted } from '../login-steps.js'
import type { LoginStep, ServerLogin } from '../mechanism.js'
import type { Account, ScramAccounts } from './accounts.js'
import { type ClientFirst, parseClientFinal, parseClientFirst } from './messages.js'
import { isSameSecret, mask, newNonce, signature } from './proof.js'

interface Challenged {
  readonly first: ClientFirst
  readonly nonce: string
  readonly challenge: string
}

/** The server's side of a SCRAM login. An unknown user goes through the same steps as one with a wrong password. */
export class ScramLogin implements ServerLogin {
  readonly #mechanism: ScramMechanism
  readonly #accounts: ScramAccounts
  #state: 'new' | Challenged | 'over' = 'new'

  constructor(mechanism: ScramMechanism, accounts: ScramAccounts) {
    this.#mechanism = mechanism
    this.#accounts = accounts
  }

  step(message: Buffer): LoginStep | Promise<LoginStep> {
    const state = this.#state
    this.#state = 'over'
    if (state === 'over') return failure('message after the end of authentication')
    return state === 'new' ? this.#onFirst(message) : this.#onFinal(state, message)
  }

  #onFirst(message: Buffer): LoginStep {
    const first = parseClientFirst(message)
    if (first === null) return malformedFirstMessage(message)
    const { user, authorizationId } = first
    if (authorizationId !== '' && authorizationId !== user) return otherAuthorizationId(user)
    const { salt, iterations } = first.isToken ? this.#accounts.tokenSalting(user) : this.#accounts.userSalting(user)
    const nonce = first.nonce + newNonce()
    const challenge = `r=${nonce},s=${Buffer.from(salt).toString('base64')},i=${iterations}`
    this.#state = { first, nonce, challenge }
    return { kind: 'challenge', bytes: Buffer.from(challenge) }
  }

  #onFinal({ first, nonce, challenge }: Challenged, message: Buffer): LoginStep | Promise<LoginStep> {
    const mechanism = this.#mechanism
    const final = parseClientFinal(message)
    if (final === null || final.proof.length !== mechanism.bytes) return failure('malformed final message')
    // Older versions of librdkafka send the client nonce twice. That is safe: the proof still covers the server nonce.
    if (final.nonce !== nonce && final.nonce !== first.nonce + nonce) return failure('wrong nonce in the final message')
    const transcript = `${first.bare},${challenge},${final.withoutProof}`
    const verify = ({ keys, refusal, principal, expiresAt, findRevocation }: Account): LoginStep => {
      const clientKey = mask(mechanism, keys.storedKey, transcript, final.proof)
      const isProven = isSameSecret(createHash(mechanism.hash).update(clientKey).digest(), keys.storedKey)
      if (!isProven || refusal !== null) {
        const wrong = first.isToken ? 'wrong HMAC for delegation token' : 'wrong password for user'
        return failure(`${refusal ?? wrong} ${quoted(first.user)}`)
      }
      const bytes = Buffer.from(`v=${signature(mechanism, keys.serverKey, transcript).toString('base64')}`)
      return { kind: 'success', bytes, principal, expiresAt, findRevocation }
    }
    // Look the account up now: it may have been deleted since the first message.
    return first.isToken ? this.#accounts.token(first.user).then(verify) : verify(this.#accounts.user(first.user))
  }
}

import { createHash, randomBytes, randomUUID } from 'node:crypto'
import type { DelegationToken, MetadataImage, ScramCredential, ScramImage } from '../../../metadata/image.js'
import { SCRAM_ITERATIONS_MIN, type ScramMechanism, textSalt } from '../../../metadata/scram-keys.js'
import type { Clock, Millis } from '../../../runtime/ports.js'
import { isTokenExpired, splitPrincipal, tokenHmac } from '../../delegation-token.js'
import { ANONYMOUS, type Principal, userPrincipal } from '../../principal.js'
import { OUTDATED_CREDENTIAL } from '../mechanism.js'
import { deriveKeys, isSameSecret } from './proof.js'

/** The session lifetime of logins before this node's metadata has caught up. Short, as credentials may be stale. */
export const PROVISIONAL_SESSION_MS: Millis = 60_000

const DELETED = 'its SCRAM credential was deleted'

type Salting = Pick<ScramCredential, 'salt' | 'iterations'>
type Keys = Pick<ScramCredential, 'storedKey' | 'serverKey'>

export interface Account {
  readonly keys: Keys
  readonly principal: Principal
  readonly expiresAt: Millis | null
  /** The reason to refuse the login whatever the password is, or null if the account is valid. */
  readonly refusal: string | null
  /** Tells why the credential has ended since this lookup, or returns null if it has not. */
  readonly findRevocation: () => string | null
}

export interface AccountSources {
  readonly clock: Clock
  readonly image: () => MetadataImage
  /** Returns the SCRAM users in this node's local metadata log. Logins use them until the node has caught up. */
  readonly storedUsers: () => ScramImage
  readonly tokenSecret: string | null
}

/**
 * Looks up the users and delegation tokens of one SCRAM mechanism. An unknown name gets a made-up credential, a decoy,
 * so that a client cannot find out which users exist.
 */
export class ScramAccounts {
  readonly #mechanism: ScramMechanism
  readonly #sources: AccountSources
  readonly #decoyKeys: Keys
  readonly #ownSeed = randomUUID()
  /** Caches the derived keys of each delegation token, for as long as the token object exists. */
  readonly #tokenKeys = new WeakMap<DelegationToken, Promise<Keys>>()

  constructor(mechanism: ScramMechanism, sources: AccountSources) {
    this.#mechanism = mechanism
    this.#sources = sources
    this.#decoyKeys = { storedKey: randomBytes(mechanism.bytes), serverKey: randomBytes(mechanism.bytes) }
  }

  userSalting(user: string): Salting {
    const users = this.#users
    // Compute the decoy salt for known users too, so that timing does not reveal whether a user exists.
    const decoy = this.#decoySalting(user, users.values().next().value)
    return users.get(user) ?? decoy
  }

  user(user: string): Account {
    const keys = this.#users.get(user)
    if (keys === undefined) return this.#refused('unknown user')
    const expiresAt = this.#hasCaughtUp ? null : this.#sources.clock.wallTime() + PROVISIONAL_SESSION_MS
    const findRevocation = this.#hasCaughtUp ? this.#watchUser(user) : this.#watchStoredUser(user, keys)
    return { keys, principal: userPrincipal(user), expiresAt, refusal: null, findRevocation }
  }

  /** Notices a deletion, even if a new user has the name by now. A change of the password revokes nothing. */
  #watchUser(user: string): Account['findRevocation'] {
    const readOrigin = () => this.#sources.image().scram.origin(this.#mechanism.type, user)
    const origin = readOrigin()
    return () => (readOrigin() === origin ? null : DELETED)
  }

  /** A credential from this node's disk may be outdated. It stays valid only if the current metadata has it too. */
  #watchStoredUser(user: string, { storedKey }: Keys): Account['findRevocation'] {
    return () => {
      const current = this.#users.get(user)
      if (current === undefined) return DELETED
      return isSameSecret(current.storedKey, storedKey) ? null : OUTDATED_CREDENTIAL
    }
  }

  /** Derives a token's salt from its random id. Unknown ids get a salt too, which hides whether a token exists. */
  tokenSalting(tokenId: string): Salting {
    return { salt: textSalt(tokenId), iterations: SCRAM_ITERATIONS_MIN }
  }

  async token(tokenId: string): Promise<Account> {
    const { image, tokenSecret, clock } = this.#sources
    if (tokenSecret === null) return this.#refused('delegation.token.secret.key is not set: cannot check token')
    const token = image().delegationTokens.tokens.get(tokenId)
    if (token === undefined) return this.#refused('unknown delegation token')
    if (isTokenExpired(token, clock.wallTime())) return this.#refused('expired delegation token')
    let keys = this.#tokenKeys.get(token)
    if (keys === undefined) {
      const { salt, iterations } = this.tokenSalting(tokenId)
      keys = deriveKeys(this.#mechanism, tokenHmac(tokenSecret, tokenId).toString('base64'), salt, iterations)
      this.#tokenKeys.set(token, keys)
    }
    const principal = { ...splitPrincipal(token.owner), tokenAuthenticated: true }
    const expiresAt = Number.isFinite(token.expirationTimestamp) ? token.expirationTimestamp : null
    const findRevocation = (): string | null => {
      const current = image().delegationTokens.tokens.get(tokenId)
      if (current === undefined) return 'its delegation token was removed'
      // The session would outlast the token. If the token is still valid, the client gets a shorter session next time.
      return current.expirationTimestamp < token.expirationTimestamp ? 'its delegation token was expired early' : null
    }
    return { keys: await keys, principal, expiresAt, refusal: null, findRevocation }
  }

  get #hasCaughtUp(): boolean {
    return this.#sources.image().offset >= 0
  }

  get #users(): ReadonlyMap<string, ScramCredential> {
    const { image, storedUsers } = this.#sources
    return (this.#hasCaughtUp ? image().scram : storedUsers()).users(this.#mechanism.type)
  }

  #refused(refusal: string): Account {
    return { keys: this.#decoyKeys, principal: ANONYMOUS, expiresAt: null, refusal, findRevocation: () => refusal }
  }

  /** Makes up a salt and an iteration count for an unknown user. They resemble `model`, a real user's credential. */
  #decoySalting(user: string, model: Salting | undefined): Salting {
    const seed = `${this.#decoySeed},${this.#mechanism.name},${user}`
    if (model === undefined) return { salt: textSalt(seed), iterations: SCRAM_ITERATIONS_MIN }
    const salt = /^[0-9a-z]*$/.test(Buffer.from(model.salt).toString('latin1'))
      ? textSalt(seed)
      : createHash('shake256', { outputLength: model.salt.length }).update(seed).digest()
    return { salt, iterations: model.iterations }
  }

  /**
   * The seed for the made-up salts of unknown users: a log directory id of the broker with the lowest id. Outsiders
   * cannot guess it, and like a real salt it is the same on all nodes and after restarts. Do not derive the seed from a
   * password: salts are public, so that password could then be cracked offline.
   */
  get #decoySeed(): string {
    const { brokers } = this.#sources.image().cluster
    return brokers.get(Math.min(...brokers.keys()))?.directories[0] ?? this.#ownSeed
  }
}

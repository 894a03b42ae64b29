import { type Credentials, HttpError } from '../../base/http.js'
import { pause } from '../../runtime/node/real-time.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import { isSameToken } from '../http/access.js'
import { parseCredentials } from '../http/credentials.js'
import type { HttpRequest } from '../http/route.js'
import { Sessions } from './sessions.js'
import { type ConsoleIdentity, User } from './user.js'

const REFUSAL_DELAY_MS: Millis = 100
/** The size limit of a sign-in request. It is large enough for any OAuth token. */
const LOGIN_BYTES_MAX = 64 * 1024

/** All users share one Kafka identity. If `token` is set, they must enter it to log in. */
export interface SharedLogin {
  readonly identity: ConsoleIdentity
  readonly token: string | null
}

/** Each person logs in as a user of the cluster. */
export interface PersonalLogin {
  takesPasswords(): boolean
  /** Returns the user's identity, or null if the credentials are wrong. */
  logIn(credentials: Credentials, clientAddress: string): Promise<ConsoleIdentity | null>
}

/** Logs people in and out, and finds the user of a request. */
export class ConsoleLogins {
  readonly #login: SharedLogin | PersonalLogin
  readonly #shared: User | null
  readonly #sessions: Sessions<{ readonly name: string | null; readonly user: User; close(): void }>

  constructor(login: SharedLogin | PersonalLogin, clock: Clock) {
    this.#login = login
    this.#shared = 'identity' in login ? new User(login.identity) : null
    this.#sessions = new Sessions(clock)
  }

  get isRequired(): boolean {
    return !('token' in this.#login) || this.#login.token !== null
  }

  /** The kind of credentials that the sign-in form asks for. */
  get kind(): 'none' | 'password' | 'token' {
    if (!this.isRequired) return 'none'
    return 'logIn' in this.#login && this.#login.takesPasswords() ? 'password' : 'token'
  }

  /** Resolves with the key of a new session. */
  async logIn(request: HttpRequest): Promise<string> {
    const credentials = await readCredentials(request)
    const login = this.#login
    if ('logIn' in login) {
      const identity = await login.logIn(credentials, request.clientAddress)
      if (identity !== null) return this.#openPersonal(identity)
    } else if (login.token !== null && 'token' in credentials && isSameToken(credentials.token, login.token)) {
      return this.#sessions.open({ name: null, user: this.#shared!, close: () => {} })
    }
    await pause(REFUSAL_DELAY_MS)
    throw new HttpError(401, 'token' in credentials ? 'The token is wrong.' : 'The user name or the password is wrong.')
  }

  #openPersonal(identity: ConsoleIdentity): string {
    const user = new User(identity)
    const ended = new AbortController()
    const close = (): void => {
      ended.abort()
      user.close()
    }
    const key = this.#sessions.open({ name: identity.name, user, close })
    const end = (): void => this.#sessions.end(key)
    identity.untilRevoked?.(ended.signal).then(end, end)
    return key
  }

  logOut(request: HttpRequest): void {
    this.#sessions.end(readSessionKey(request))
  }

  /** Returns the user of a request, or null if the sender must log in. */
  async userOf(request: HttpRequest): Promise<User | null> {
    if (!this.isRequired) return this.#shared
    const key = readSessionKey(request)
    if (!(await this.#sessions.use(key)?.user.identity.isValid())) this.#sessions.end(key)
    // Look the session up again, because it may have ended during the await.
    return this.#sessions.use(key)?.user ?? null
  }

  close(): void {
    this.#sessions.close()
    this.#shared?.close()
  }
}

function readSessionKey(request: HttpRequest): string {
  const credentials = parseCredentials(request.header('authorization'))
  return credentials !== null && 'token' in credentials ? credentials.token : ''
}

async function readCredentials(request: HttpRequest): Promise<Credentials> {
  if (!(Number(request.header('content-length')) <= LOGIN_BYTES_MAX)) {
    throw new HttpError(413, `a sign-in request needs a Content-Length of at most ${LOGIN_BYTES_MAX} bytes`)
  }
  const { username, password, token } = ((await request.json()) ?? {}) as Record<string, unknown>
  if (typeof token === 'string') return { token: token.trim() }
  if (typeof username === 'string' && typeof password === 'string') return { username, password }
  throw new HttpError(400, 'expected "username" and "password", or "token"')
}

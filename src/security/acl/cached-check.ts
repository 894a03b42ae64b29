import type { AclLookup } from '../../metadata/acl/acl-index.js'
import type { Session } from '../session.js'
import type { RepeatedCheck } from './authorizer.js'

/** The cache is emptied after this many resource names were added, counted over all sessions. */
const NAMES_MAX = 50_000
/** The longest name that is cached, which is the limit for topic names. */
const NAME_LENGTH_MAX = 249

/** Caches successful permission checks until any ACL changes. Denials are checked and logged every time. */
export class CachedCheck implements RepeatedCheck {
  readonly #index: Pick<AclLookup, 'changeNumber'>
  readonly #check: RepeatedCheck['allows']
  #allowed = new WeakMap<Session, Set<string>>()
  #names = 0
  #changeNumber = -1
  /** The session and resource name of the last successful check. The next request usually repeats them. */
  #lastSession: Session | null = null
  #lastName = ''

  constructor(index: Pick<AclLookup, 'changeNumber'>, check: RepeatedCheck['allows']) {
    this.#index = index
    this.#check = check
  }

  allows(session: Session, name: string): boolean {
    if (this.#changeNumber !== this.#index.changeNumber) this.#clear()
    if (session === this.#lastSession && name === this.#lastName) return true
    if (this.#allowed.get(session)?.has(name) !== true) {
      if (!this.#check(session, name)) return false
      if (name.length <= NAME_LENGTH_MAX) this.#remember(session, name)
    }
    this.#lastSession = session
    this.#lastName = name
    return true
  }

  #remember(session: Session, name: string): void {
    if (this.#names === NAMES_MAX) this.#clear()
    this.#names++
    this.#allowed.set(session, (this.#allowed.get(session) ?? new Set<string>()).add(name))
  }

  #clear(): void {
    this.#allowed = new WeakMap()
    this.#names = 0
    this.#changeNumber = this.#index.changeNumber
    this.#lastSession = null
  }
}

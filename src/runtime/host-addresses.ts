import type { Clock, Millis } from './ports.js'

export { isLoopback } from '../config/binding/entries.js'

/** Finds the addresses of a host name, at least one. Rejects with the code ENOTFOUND if the name does not exist. */
export type NameLookup = (host: string) => Promise<readonly string[]>

/** An attempt to connect to a host. */
export interface Attempt {
  isWaiting(): boolean
  /** Aborts the attempt. Called when a lookup shows that the addresses in use are out of date. */
  abort(reason: string): void
}

/** If a lookup takes longer than this, the last known addresses of the name are used. */
const LOOKUP_WAIT_MS: Millis = 100
/** The retry delay for a failed lookup, while a connection attempt is still using the last known addresses. */
const REPEAT_MS: Millis = 500
const NAMES_MAX = 1024

interface Lookup {
  readonly startedAt: Millis
  readonly result: Promise<readonly string[]>
}

interface Name {
  /** The result of the last lookup that succeeded; null if there was none, or if the name has ceased to exist. */
  known: readonly string[] | null
  lookup: Lookup | null
}

/**
 * Resolves host names for new connections.
 *
 * Every call queries DNS, so an address change takes effect at once. Only one lookup per name runs at a time, however
 * often a dead peer is retried. If DNS is slow or fails, the last known addresses are used. If DNS says that the name
 * does not exist, those addresses are dropped, because a container platform may reassign them to another host.
 */
export class HostAddresses {
  readonly #clock: Clock
  readonly #lookUp: NameLookup
  /** The cached names, from the least to the most recently used. */
  readonly #names = new Map<string, Name>()

  constructor(clock: Clock, lookUp: NameLookup) {
    this.#clock = clock
    this.#lookUp = lookUp
  }

  /** Looks up a host. If the name service is slow or fails, returns the last known addresses, if there are any. */
  of(host: string, attempt?: Attempt): Promise<readonly string[]> {
    const name = this.#use(host)
    const { startedAt, result } = (name.lookup ??= this.#start(host, name))
    const { known } = name
    if (known === null) return result
    return new Promise((resolve, reject) => {
      let isLate = false
      const timer = this.#clock.at(startedAt + LOOKUP_WAIT_MS, () => {
        isLate = true
        resolve(known)
      })
      if (attempt !== undefined) this.#confirm(host, result, known, attempt, () => isLate)
      result.then(resolve, error => (isUnknown(error) ? reject(error) : resolve(known))).finally(() => timer.cancel())
    })
  }

  /**
   * While DNS is slow or failing, a connection attempt uses the cached addresses in `used`. If the lookup later shows
   * that they are outdated, this aborts the attempt, which might otherwise hang until its timeout. `isInUse` tells
   * whether the attempt did fall back to the cached addresses.
   */
  #confirm(host: string, result: Lookup['result'], used: readonly string[], attempt: Attempt, isInUse = () => true) {
    const onFound = (found: readonly string[]): void => {
      if (!isInUse() || !attempt.isWaiting() || found.some(address => used.includes(address))) return
      attempt.abort('the address of the host has changed')
    }
    const repeat = (): void => {
      if (!attempt.isWaiting()) return
      const name = this.#use(host)
      this.#confirm(host, (name.lookup ??= this.#start(host, name)).result, used, attempt)
    }
    result.then(onFound, error => {
      if (isUnknown(error)) onFound([])
      else this.#clock.at(this.#clock.now() + REPEAT_MS, repeat)
    })
  }

  #use(host: string): Name {
    const name = this.#names.get(host) ?? { known: null, lookup: null }
    this.#names.delete(host)
    // Evict the oldest names. Keep those with a lookup in progress, or a duplicate lookup could start.
    for (const [oldest, { lookup }] of this.#names) {
      if (this.#names.size < NAMES_MAX) break
      if (lookup === null) this.#names.delete(oldest)
    }
    this.#names.set(host, name)
    return name
  }

  #start(host: string, name: Name): Lookup {
    const onFound = (found: readonly string[]): readonly string[] => {
      name.lookup = null
      return (name.known = found)
    }
    const onError = (error: unknown): never => {
      name.lookup = null
      if (isUnknown(error)) name.known = null
      throw error
    }
    return { startedAt: this.#clock.now(), result: this.#lookUp(host).then(onFound, onError) }
  }
}

function isUnknown(error: unknown): boolean {
  return (error as { readonly code?: unknown }).code === 'ENOTFOUND'
}

export interface Address {
  readonly host: string
  readonly port: number
}

/** Formats an address as host:port, with an IPv6 host in square brackets. */
export function addressText({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

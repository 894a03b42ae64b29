import type { ErrorCode } from '#protocol/errors.js'
import { OffsetWaiters } from './offset-waiters.js'

/** A fetch that waits for records of a partition. It is a node of the partition's linked list. */
export interface WaitingFetch {
  nextWaiting: WaitingFetch | null
  previousWaiting: WaitingFetch | null
  /** Called when the partition changes. The fetch may then complete and remove itself from the list. */
  onMoved(): void
}

/** The requests that wait for a change of one partition. */
export class WaitingRequests {
  /** Writes that wait for the high watermark. Empty unless this broker leads the partition. */
  readonly commits = new OffsetWaiters()
  /** Writes with acks=1 that wait until their records are stored. Empty unless this broker leads the partition. */
  readonly stores = new OffsetWaiters()
  /** Acknowledgements that wait while the leadership is in doubt. Null until the first one. */
  confirmations: OffsetWaiters | null = null
  /** Callbacks for when this broker stops leading the partition, or its log directory fails. */
  readonly lossListeners = new Set<() => void>()
  /** True while a wake-up of the partition's fetches is scheduled for the end of the turn. */
  isWaking = false
  /** The partition's key in fetch sessions. A new string would have to be hashed for each fetch. */
  sessionKey: string | null = null
  /** The last search for repeated partitions in a fetch that has seen this one. */
  lastCheck = 0
  /** The head of the linked list of fetches, which are added and removed in constant time. */
  #first: WaitingFetch | null = null

  get firstFetch(): WaitingFetch | null {
    return this.#first
  }

  get hasFetches(): boolean {
    return this.#first !== null
  }

  failWrites(code: ErrorCode): void {
    this.stores.lose(code)
    this.commits.lose(code)
    this.confirmations?.lose(code)
    for (const listener of this.lossListeners) listener()
  }

  addFetch(fetch: WaitingFetch): void {
    fetch.previousWaiting = null
    fetch.nextWaiting = this.#first
    if (this.#first !== null) this.#first.previousWaiting = fetch
    this.#first = fetch
  }

  removeFetch(fetch: WaitingFetch): void {
    if (fetch.previousWaiting !== null) fetch.previousWaiting.nextWaiting = fetch.nextWaiting
    else this.#first = fetch.nextWaiting
    if (fetch.nextWaiting !== null) fetch.nextWaiting.previousWaiting = fetch.previousWaiting
    fetch.nextWaiting = null
    fetch.previousWaiting = null
  }

  /** Makes every waiting fetch check the partition. */
  wakeFetches(): void {
    for (let fetch = this.#first; fetch !== null;) {
      const next: WaitingFetch | null = fetch.nextWaiting
      fetch.onMoved()
      fetch = next
    }
  }
}

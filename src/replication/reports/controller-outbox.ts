import type { Millis } from '../../runtime/ports.js'

/** An item about one partition that the controller must receive. */
export interface OutboxItem {
  readonly topicId: string
  readonly partition: number
}

/**
 * Items for the controller, at most one per partition, in order of arrival. One request is in flight at a time. Items
 * stay here until they are removed, so a request that fails is sent again after a pause.
 */
export class ControllerOutbox<Item extends OutboxItem> {
  readonly #itemsMax: number
  readonly #waiting = new Map<string, Item>()
  /** Items of the request in flight; null if there is none. */
  #sent: readonly Item[] | null = null
  #retryAt: Millis = Infinity

  /** `itemsMax` is the most items that one request may contain. */
  constructor(itemsMax: number) {
    this.#itemsMax = itemsMax
  }

  /** When `tick` is due; Infinity if no pause is running. */
  get deadline(): Millis {
    return this.#retryAt
  }

  get size(): number {
    return this.#waiting.size
  }

  /** The item of a partition, whether it was sent or not. */
  waitingOf({ topicId, partition }: OutboxItem): Item | undefined {
    return this.#waiting.get(partitionKey(topicId, partition))
  }

  /** Appends an item, and removes an older item of the same partition. */
  add(item: Item): void {
    this.remove(item)
    this.#waiting.set(partitionKey(item.topicId, item.partition), item)
  }

  remove({ topicId, partition }: OutboxItem): void {
    this.#waiting.delete(partitionKey(topicId, partition))
  }

  /** Ends the request in flight and returns its items, which stay in the outbox until they are removed. */
  over(): readonly Item[] {
    const sent = this.#sent ?? []
    this.#sent = null
    return sent
  }

  /** Sends nothing before this time. */
  retryAt(at: Millis): void {
    this.#retryAt = at
  }

  tick(now: Millis): void {
    if (now >= this.#retryAt) this.#retryAt = Infinity
  }

  /** Returns the items of the next request and marks them as sent; null if a request is in flight or nothing waits. */
  take(): readonly Item[] | null {
    if (this.#sent !== null || this.#retryAt !== Infinity || this.#waiting.size === 0) return null
    const items: Item[] = []
    for (const item of this.#waiting.values()) {
      if (items.length === this.#itemsMax) break
      items.push(item)
    }
    this.#sent = items
    return items
  }
}

/** Key of a partition in a map. */
export function partitionKey(topicId: string, partition: number): string {
  return `${topicId}:${partition}`
}

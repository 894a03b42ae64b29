/**
 * Limits the memory of all coordinator shards of a broker. At the limit, requests that would add state are refused.
 * Records that are in the log already are always replayed, even if that exceeds the limit.
 */
export class StateBudget {
  readonly bytesMax: number
  #bytes = 0

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Opens an account for one shard. */
  open(): StateAccount {
    let own = 0
    const move = (bytes: number) => {
      own += bytes
      this.#bytes += bytes
    }
    return {
      get bytes() {
        return own
      },
      bytesMax: this.bytesMax,
      fullMessage:
        `groups and transactions have reached their memory limit of ${this.bytesMax} bytes, ` +
        'half of the Node.js heap; raise --max-old-space-size',
      hasRoomFor: bytes => this.#bytes + bytes <= this.bytesMax,
      hasReserveFor: bytes => this.#bytes + bytes <= 1.25 * this.bytesMax,
      take: move,
      give: bytes => move(-bytes),
      close: () => move(-own),
    }
  }
}

/** Tracks how much of the memory budget one shard uses. */
export interface StateAccount {
  readonly bytes: number
  /** The limit of all accounts together. */
  readonly bytesMax: number
  /** The text to log when `hasRoomFor` returns false. */
  readonly fullMessage: string
  hasRoomFor(bytes: number): boolean
  /** Like `hasRoomFor` with a 25% higher limit, so that existing members get assignments when the budget is full. */
  hasReserveFor(bytes: number): boolean
  /** Charges bytes to the budget, even if that exceeds the limit. */
  take(bytes: number): void
  give(bytes: number): void
  /** Releases all bytes that this account has charged. */
  close(): void
}

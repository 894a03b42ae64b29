/**
 * Limits the memory of all coordinator shards of a broker. At the limit, requests for new state are refused. Records of
 * the log are always replayed, whatever they need.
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

/** The memory of one shard. */
export interface StateAccount {
  readonly bytes: number
  /** The reason for log messages when `hasRoomFor` returns false. */
  readonly fullMessage: string
  hasRoomFor(bytes: number): boolean
  /** Allows a quarter more, so that admitted members get their assignments while new ones are refused. */
  hasReserveFor(bytes: number): boolean
  /** Takes the bytes even if that exceeds the limit. */
  take(bytes: number): void
  give(bytes: number): void
  /** Gives everything back. */
  close(): void
}

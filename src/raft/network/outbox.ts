interface Held {
  /** The number of writes that had begun when the message was added. */
  readonly writes: number
  readonly isNeeded: () => boolean
  readonly send: () => void
}

/**
 * Holds back what a node tells others until the changes that preceded it are on disk, and keeps its order:
 *
 *   persist vote | response | persist epoch | request        the response waits for one write, the request for both
 */
export class Outbox {
  #held: Held[] = []
  #begun = 0
  #completed = 0

  get isHolding(): boolean {
    return this.#completed < this.#begun
  }

  /** Holds back all later messages until the returned function is called. That also completes the earlier writes. */
  hold(): () => void {
    const writes = ++this.#begun
    return () => {
      this.#completed = Math.max(this.#completed, writes)
      while (this.#held.length > 0 && this.#held[0]!.writes <= this.#completed) {
        const { isNeeded, send } = this.#held.shift()!
        if (isNeeded()) send()
      }
    }
  }

  /** Sends now or later. A held message is dropped when nobody waits for it any more, which bounds their number. */
  add(send: () => void, isNeeded: () => boolean): void {
    if (!this.isHolding && this.#held.length === 0) {
      send()
      return
    }
    this.#held = this.#held.filter(held => held.isNeeded())
    this.#held.push({ writes: this.#begun, isNeeded, send })
  }
}

interface Held {
  /** The number of writes that had begun when the message was added. */
  readonly writes: number
  readonly isNeeded: () => boolean
  readonly send: () => void
}

/**
 * Holds back outgoing messages, in order, until the changes that preceded them are on disk. For example, a
 * response that grants a vote waits until that vote is stored, but not for writes that began later.
 */
export class Outbox {
  #held: Held[] = []
  #begun = 0
  #completed = 0

  get isHolding(): boolean {
    return this.#completed < this.#begun
  }

  /** Makes later messages wait for a write. Call the returned function once it and all earlier writes are done. */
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

  /** Sends a message after all earlier disk writes. If it has to wait, it is dropped once `isNeeded` returns false. */
  add(send: () => void, isNeeded: () => boolean): void {
    if (!this.isHolding && this.#held.length === 0) {
      send()
      return
    }
    this.#held = this.#held.filter(held => held.isNeeded())
    this.#held.push({ writes: this.#begun, isNeeded, send })
  }
}

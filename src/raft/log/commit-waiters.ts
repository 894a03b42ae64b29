interface Waiter {
  readonly epoch: number
  readonly offset: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/** Callers that wait until the records they appended are committed. */
export class CommitWaiters {
  #waiting: Waiter[] = []

  /** Resolves when everything below `offset` is committed. */
  wait(epoch: number, offset: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ epoch, offset, resolve, reject })
    })
  }

  /** Resolves the waiters for offsets up to `offset`. All listeners must already have received those records. */
  committed(offset: number): void {
    for (const waiter of this.#take(waiter => waiter.offset <= offset)) waiter.resolve()
  }

  /** Rejects the waiters whose epoch this node no longer leads. Their records may still get committed. */
  lost(isLost: (epoch: number) => boolean, errorOf: (epoch: number) => Error): void {
    for (const waiter of this.#take(waiter => isLost(waiter.epoch))) waiter.reject(errorOf(waiter.epoch))
  }

  #take(isTaken: (waiter: Waiter) => boolean): readonly Waiter[] {
    if (this.#waiting.length === 0) return []
    const taken = this.#waiting.filter(isTaken)
    if (taken.length > 0) this.#waiting = this.#waiting.filter(waiter => !isTaken(waiter))
    return taken
  }
}

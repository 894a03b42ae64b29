/** A call of the store that waits for a slot. */
export interface SlotTask {
  /** Must not reject. */
  run(): Promise<void>
}

/** Limits the calls of the store that run at once. Reading ahead gets only the slots that no reader needs. */
export class ReadSlots {
  readonly #slotsMax: () => number
  readonly #needed = new Set<SlotTask>()
  readonly #ahead = new Set<SlotTask>()
  #running = 0

  constructor(slotsMax: () => number) {
    this.#slotsMax = slotsMax
  }

  get running(): number {
    return this.#running
  }

  add(task: SlotTask, isNeeded: boolean): void {
    ;(isNeeded ? this.#needed : this.#ahead).add(task)
    this.#runQueued()
  }

  /** A reader now waits for a task that was to read ahead. */
  promote(task: SlotTask): void {
    if (this.#ahead.delete(task)) this.#needed.add(task)
  }

  /** Returns false if the task has begun. */
  cancel(task: SlotTask): boolean {
    return this.#needed.delete(task) || this.#ahead.delete(task)
  }

  #runQueued(): void {
    while (this.#running < this.#slotsMax()) {
      const [task] = this.#needed.size > 0 ? this.#needed : this.#ahead
      if (task === undefined) return
      this.cancel(task)
      this.#running++
      void task.run().then(() => {
        this.#running--
        this.#runQueued()
      })
    }
  }
}

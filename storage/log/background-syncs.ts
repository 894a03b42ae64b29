/** One round of syncs of a log. It never rejects with a disk error. */
type Round = () => Promise<void>

const RUNNING_MAX = 2

/**
 * Runs the syncs of a log directory for which nobody waits, two logs at a time. When a thousand logs roll at once, a
 * sync for which somebody waits then finds the device and the threads almost free. Each log waits here at most once.
 */
export class BackgroundSyncs {
  readonly #waiting = new Set<Round>()
  #running = 0

  /** A round that waits already keeps its place. */
  add(round: Round): void {
    this.#waiting.add(round)
    this.#startNext()
  }

  remove(round: Round): void {
    this.#waiting.delete(round)
  }

  #startNext(): void {
    if (this.#running === RUNNING_MAX) return
    const [round] = this.#waiting
    if (round === undefined) return
    this.#waiting.delete(round)
    this.#running++
    void round().finally(() => {
      this.#running--
      this.#startNext()
    })
  }
}

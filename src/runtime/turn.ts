import { startMicrotask } from './pause.js'

/**
 * These stages run in order at the end of each event loop callback (a read, a timer, a settled promise):
 *
 *   write      write gathered records to their logs, with one system call for each log
 *   response   send finished responses, with one system call for each connection
 *   wake       retry requests that waited for the written records
 *   input      continue with input that connections had to hold back
 *
 * The stages repeat while any of them requests more work. So a producer gets its response first, then the consumers
 * waiting for its records get theirs, all before the event loop sleeps.
 */
export type TurnStage = 'write' | 'response' | 'wake' | 'input'

const STAGES: readonly TurnStage[] = ['write', 'response', 'wake', 'input']

/** The limit on rounds in one turn. Exceeding it indicates an infinite loop. */
const ROUNDS_MAX = 100_000

export class Turn {
  readonly #tasks: Record<TurnStage, (() => void)[]> = { write: [], response: [], wake: [], input: [] }
  #inOrder: (() => void)[] = []
  #depth = 0
  #requested = false
  #scheduled = false
  /** The current turn's sequence number. Callers use it to cache values, such as the time, for one turn. */
  number = 0

  /** Adds a task to a stage. The task must not throw. */
  add(stage: TurnStage, task: () => void): void {
    this.#tasks[stage].push(task)
    this.#inOrder = STAGES.flatMap(each => this.#tasks[each])
  }

  /** Starts a turn, which ends with `leave`. May be nested. */
  enter(): void {
    if (this.#depth++ === 0) this.number++
  }

  /** Ends the turn. Runs the stages if they were requested. */
  leave(): void {
    if (this.#depth === 1 && this.#requested) this.#settle()
    else this.#depth--
  }

  /** Schedules the stages to run at the end of this turn, or in a microtask if no turn is in progress. */
  request(): void {
    this.#requested = true
    if (this.#depth > 0 || this.#scheduled) return
    this.#scheduled = true
    startMicrotask(() => {
      this.#scheduled = false
      if (this.#requested && this.#depth === 0) this.#settle()
    })
  }

  #settle(): void {
    if (this.#depth === 0) this.number++
    this.#depth = 1
    for (let round = 0; this.#requested; round++) {
      if (round === ROUNDS_MAX) throw new Error('the stages of a turn request more work endlessly')
      this.#requested = false
      for (const task of this.#inOrder) task()
    }
    this.#depth = 0
  }
}

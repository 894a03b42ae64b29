import { backOffMs, doubling } from '../../base/back-off.js'
import type { Clock, Timer } from '../../runtime/ports.js'

/**
 * The pause before a mechanism that failed to open is tried again. It doubles up to the limit. A retry may help,
 * because a file or an OAuth provider may be unavailable only for a while.
 */
const BACK_OFF = doubling(1000, 60_000)

/** Describes how to open a SASL mechanism with a given set of options. */
export interface Recipe<T> {
  /** The options that the mechanism depends on. It is opened again only when this text changes. */
  readonly optionsText: string
  /** Opens the mechanism. Aborting `signal` stops its background work. */
  open(signal: AbortSignal): Promise<T>
}

export interface ReplaceableParts {
  readonly clock: Clock
  /** Whether, after an option change, the old mechanism stays in use until its replacement is ready. */
  readonly keepsPrevious: boolean
  /** Called after new options were tried, with null or the error message. A repeated error is reported only once. */
  readonly onOutcome: (problem: string | null) => void
}

/** Holds one SASL mechanism, and reopens it when its options change. A failure affects no other mechanism. */
export class Replaceable<T> {
  readonly #parts: ReplaceableParts
  #optionsText: string | null = null
  #value: T | null = null
  #problem: string | null = null
  #attempt: Promise<void> = Promise.resolve()
  /** `#running` stops the background work of the current mechanism, and `#opening` that of its replacement. */
  #running: AbortController | null = null
  #opening: AbortController | null = null
  #retry: Timer | null = null

  constructor(parts: ReplaceableParts) {
    this.#parts = parts
  }

  /** The mechanism in use, or null if none is open. */
  get value(): T | null {
    return this.#value
  }

  /** Why the mechanism could not be opened with the newest options, or null if there is no error. */
  get problem(): string | null {
    return this.#problem
  }

  /** Resolves once the first attempt to open the mechanism with the newest options has succeeded or failed. */
  async settled(): Promise<void> {
    for (let awaited: Promise<void> | null = null; this.#problem === null && awaited !== this.#attempt;) {
      awaited = this.#attempt
      await awaited
    }
  }

  follows({ optionsText }: Recipe<T>): boolean {
    return optionsText === this.#optionsText
  }

  /** Opens the mechanism when the node starts. Rejects if that fails. */
  async start(recipe: Recipe<T>): Promise<void> {
    this.#optionsText = recipe.optionsText
    this.#running = new AbortController()
    this.#value = await recipe.open(this.#running.signal)
  }

  /** Opens the mechanism again if its options have changed, and retries until that succeeds. Never rejects. */
  replace(recipe: Recipe<T>): Promise<void> {
    if (this.follows(recipe)) return this.#attempt
    this.#optionsText = recipe.optionsText
    this.#problem = null
    this.#stopOpening()
    if (!this.#parts.keepsPrevious) this.#drop()
    this.#attempt = this.#open(recipe, 0)
    return this.#attempt
  }

  close(): void {
    this.#stopOpening()
    this.#running?.abort()
  }

  async #open(recipe: Recipe<T>, retries: number): Promise<void> {
    const { clock, onOutcome } = this.#parts
    const opening = new AbortController()
    this.#opening = opening
    try {
      const value = await recipe.open(opening.signal)
      if (opening.signal.aborted) return
      this.#drop()
      this.#value = value
      this.#running = opening
      this.#opening = null
      this.#problem = null
      onOutcome(null)
    } catch (error) {
      if (opening.signal.aborted) return
      opening.abort()
      const { message } = error as Error
      if (message !== this.#problem) onOutcome(message)
      this.#problem = message
      this.#retry = clock.at(clock.now() + backOffMs(BACK_OFF, retries), () => {
        this.#attempt = this.#open(recipe, retries + 1)
      })
    }
  }

  #stopOpening(): void {
    this.#retry?.cancel()
    this.#opening?.abort()
  }

  #drop(): void {
    this.#running?.abort()
    this.#value = null
  }
}

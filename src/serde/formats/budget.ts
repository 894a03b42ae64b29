/** Limits the work spent on one input. A size limit is not enough, because types can be shared and recursive. */
import { FormatError } from './format.js'

export const DEPTH_MAX = 500
export const STEPS_MAX = 1_000_000
/** A comparison reports at most this many reasons. */
export const REASONS_MAX = 100
const CHARACTERS_PER_STEP = 32

/** The step limit for one call of `briefly`, shared by all budgets. It equals a few milliseconds of work. */
const BRIEF_STEPS = 20_000

export const NOT_BRIEF = Symbol('not brief')
let briefStepsLeft = Infinity

/** Runs `work`, but aborts it and returns NOT_BRIEF if it exceeds BRIEF_STEPS. */
export function briefly<T>(work: () => T): T | typeof NOT_BRIEF {
  briefStepsLeft = BRIEF_STEPS
  try {
    return work()
  } catch (error) {
    if (briefStepsLeft < 0) return NOT_BRIEF
    throw error
  } finally {
    briefStepsLeft = Infinity
  }
}

/** Aborts an enclosing call of `briefly`. Call this before work whose steps cannot be counted. */
export function leaveBriefWork(): void {
  spendBriefly(BRIEF_STEPS + 1)
}

function spendBriefly(steps: number): void {
  // There is no limit outside of `briefly`. Return early, because subtracting from Infinity allocates a heap number.
  if (briefStepsLeft === Infinity) return
  briefStepsLeft -= steps
  if (briefStepsLeft < 0) throw new Error('the work is not brief')
}

export class Budget {
  readonly #subject: string
  #steps = 0
  #depth = 0

  /** `subject` names the input at the start of error messages, for example "The schema". */
  constructor(subject: string) {
    this.#subject = subject
  }

  /** The most steps that `spend` still accepts. */
  get stepsLeft(): number {
    return Math.floor(Math.min(STEPS_MAX - this.#steps, briefStepsLeft))
  }

  spend(steps = 1): void {
    this.expect(steps)
    this.#steps += steps
    spendBriefly(steps)
  }

  /** Throws at once if the budget has fewer than `steps` left. */
  expect(steps: number): void {
    if (this.#steps + steps > STEPS_MAX) {
      throw new FormatError(`${this.#subject} is too large: it takes more than ${STEPS_MAX} steps`)
    }
  }

  /** Charges the budget for creating or scanning a text, and returns the text. */
  text(text: string): string {
    this.spend(text.length / CHARACTERS_PER_STEP)
    return text
  }

  /** Runs `work` one nesting level deeper. Throws FormatError beyond DEPTH_MAX. */
  nested<T>(work: () => T): T {
    if (++this.#depth > DEPTH_MAX) throw new FormatError(`${this.#subject} is nested deeper than ${DEPTH_MAX} levels`)
    const result = work()
    this.#depth--
    return result
  }
}

/** A map whose keys are pairs of objects. Comparisons use it to visit each pair of shared types once. */
export class PairMap<Key, Value> {
  readonly #rows = new Map<Key, Map<Key, Value>>()

  get(first: Key, second: Key): Value | undefined {
    return this.#rows.get(first)?.get(second)
  }

  set(first: Key, second: Key, value: Value): void {
    this.#rows.set(first, (this.#rows.get(first) ?? new Map<Key, Value>()).set(second, value))
  }

  delete(first: Key, second: Key): void {
    this.#rows.get(first)?.delete(second)
  }
}

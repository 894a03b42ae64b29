/** Exponential back-off. It uses no clock or randomness, so deterministic state machines can use it too. */
import type { Millis } from '../runtime/ports.js'

/** The pauses between attempts. Each pause is `factor` times as long as the previous pause, up to `maxMs`. */
export interface BackOffPolicy {
  readonly firstMs: Millis
  readonly factor: number
  readonly maxMs: Millis
}

export function doubling(firstMs: Millis, maxMs: Millis = Infinity): BackOffPolicy {
  return { firstMs, factor: 2, maxMs }
}

export function steadily(pauseMs: Millis): BackOffPolicy {
  return { firstMs: pauseMs, factor: 1, maxMs: pauseMs }
}

/** Computes the next back-off delay, for callers that keep their own attempt count. */
export function backOffMs({ firstMs, factor, maxMs }: BackOffPolicy, earlierPauses: number): Millis {
  return Math.min(firstMs * factor ** earlierPauses, maxMs)
}

/** Produces the successive delays of a back-off policy. */
export class BackOff {
  readonly #policy: BackOffPolicy
  #nextMs: Millis

  constructor(policy: BackOffPolicy) {
    this.#policy = policy
    this.#nextMs = policy.firstMs
  }

  /** Returns the next pause and lengthens the following pause. `maxMs` overrides the maximum of the policy. */
  next(maxMs: Millis = this.#policy.maxMs): Millis {
    const pauseMs = Math.min(this.#nextMs, maxMs)
    this.#nextMs = Math.min(pauseMs * this.#policy.factor, maxMs)
    return pauseMs
  }

  /** Starts again with the shortest pause. */
  reset(): void {
    this.#nextMs = this.#policy.firstMs
  }
}

import { type ClientRequest, matchesHeader } from '../../../services/trace/client-request.js'
import { waitForHits } from './fault-hit.js'
import type { FaultRule } from './fault-rule.js'
import type { Fault } from './fault-types.js'

/** The maximum number of active faults. A fault is active until it is removed or has reached its hit limit. */
export const FAULTS_MAX = 1000

const NO_FAULTS: readonly ActiveFault[] = []

export class ActiveFault {
  readonly rule: FaultRule
  hits = 0
  /** The number of matching requests that the fault has let through because of the option `skip`. */
  skipped = 0
  isRemoved = false
  #random: number

  constructor(rule: FaultRule) {
    this.rule = rule
    this.#random = rule.seed | 0
  }

  /**
   * Decides at random whether the fault hits a matching request, and counts the hit. Do not change the generator:
   * users' tests rely on a given `seed` producing the same hits.
   */
  tryHit(): boolean {
    if (this.skipped < this.rule.skip) {
      this.skipped++
      return false
    }
    // The random generator is a counter, scrambled by the finalizer of MurmurHash3.
    this.#random = (this.#random + 0x9e3779b9) | 0
    let bits = Math.imul(this.#random ^ (this.#random >>> 16), 0x85ebca6b)
    bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35)
    if (((bits ^ (bits >>> 16)) >>> 0) / 2 ** 32 >= this.rule.probability) return false
    this.hits++
    return true
  }
}

/** The faults of a cluster, oldest first. */
export class FaultList {
  /** The number of faults that were ever added. */
  added = 0
  #faults: ActiveFault[] = []
  /** Maps each `onceRemoved` callback to the faults that it waits for. Each connection registers at most one. */
  readonly #waiting = new Map<() => void, readonly ActiveFault[]>()

  add(rule: FaultRule): Fault {
    this.#faults = this.#faults.filter(hasHitsLeft)
    if (this.#faults.length >= FAULTS_MAX) throw new RangeError(`fault: ${FAULTS_MAX} faults are active: remove some`)
    const fault = new ActiveFault(rule)
    this.#faults.push(fault)
    this.added++
    return {
      get hits() {
        return fault.hits
      },
      hit: options => waitForHits(fault, options),
      remove: () => this.#remove([fault]),
    }
  }

  /** Returns the faults whose filters match the request's header. Filters on its body are checked later. */
  candidatesFor(request: ClientRequest): readonly ActiveFault[] {
    if (this.#faults.length === 0) return NO_FAULTS
    return this.#faults.filter(fault => hasHitsLeft(fault) && matchesHeader(fault.rule, request))
  }

  /** Calls `release` once when all of these faults are removed. The function returned cancels this. */
  onceRemoved(faults: readonly ActiveFault[], release: () => void): () => void {
    this.#waiting.set(release, faults)
    return () => this.#waiting.delete(release)
  }

  clear(): void {
    this.#remove([...this.#faults, ...[...this.#waiting.values()].flat()])
  }

  #remove(faults: readonly ActiveFault[]): void {
    for (const fault of faults) fault.isRemoved = true
    this.#faults = this.#faults.filter(({ isRemoved }) => !isRemoved)
    for (const [release, causes] of this.#waiting) {
      if (!causes.every(({ isRemoved }) => isRemoved)) continue
      this.#waiting.delete(release)
      release()
    }
  }
}

function hasHitsLeft({ hits, rule }: ActiveFault): boolean {
  return hits < rule.times
}

import { producerId, sizeInBytes } from '#protocol/records/batch.js'
import { summarizeBatch } from '#protocol/records/validate.js'
import type { Summaries, ValidationPool } from '#src/runtime/ports.js'
import type { SeededRandom } from '../support/random.js'
import type { SimProcess } from './process.js'
import type { World } from './world.js'

/** The stall drill demands an acknowledgement within 250 ms, and must not blame a slow thread on a stalled disk. */
const DELAY_MS_MAX = 100

interface Job {
  /** The producer id of the first batch. Jobs of one producer nearly always come from one connection. */
  readonly producer: number
  readonly resolve: (summaries: Summaries) => void
}

/**
 * The validation threads of a process. They take any batch, also a small or uncompressed one, and deliver their results
 * late, in any order, and sometimes incomplete. A dead process gets no results.
 */
export class SimValidationPool implements ValidationPool {
  readonly #world: World
  readonly #process: SimProcess
  readonly #random: SeededRandom
  /** The share of the requests that the pool takes. */
  readonly #share: number
  /** The unfinished jobs, oldest first. */
  readonly #jobs: Job[] = []

  constructor(world: World, process: SimProcess, incarnation: number) {
    this.#world = world
    this.#process = process
    this.#random = world.randomOf(`validation ${process.name} ${incarnation}`)
    this.#share = this.#random.pick([0.2, 0.6, 0.95])
  }

  isWanted(): boolean {
    return true
  }

  summarize(buffer: Buffer, positions: readonly number[], threadsMax: number): Promise<Summaries> | null {
    const random = this.#random
    if (threadsMax < 1 || positions.length === 0 || random.next() >= this.#share) return null
    const taken = random.below(20) === 0 ? positions.slice(0, random.below(positions.length)) : positions
    const copies = taken.map(at => Buffer.from(buffer.subarray(at, at + sizeInBytes(buffer, at))))
    const delayMs = random.next() * (random.below(50) === 0 ? DELAY_MS_MAX : random.pick([0, 1, 10]))
    return new Promise(resolve => {
      const job = { producer: producerId(buffer, positions[0]!), resolve }
      this.#jobs.push(job)
      this.#world.scheduler.after(delayMs, this.#process, 'validation', () => this.#finish(job, copies))
    })
  }

  #finish(job: Job, copies: readonly Buffer[]): void {
    const { coverage } = this.#world
    const index = this.#jobs.indexOf(job)
    if (index < 0) return
    if (this.#random.below(100) === 0) {
      coverage.count('validation: thread died')
      for (const { resolve } of this.#jobs.splice(0)) resolve([])
      return
    }

    const isOvertaking = job.producer >= 0 && this.#jobs.findIndex(other => other.producer === job.producer) < index
    if (isOvertaking) coverage.count('validation: result overtook an earlier one of its producer')
    this.#jobs.splice(index, 1)
    const summaries = copies.map(copy => (this.#random.below(20) === 0 ? null : summarizeBatch(copy, 0)))
    coverage.count('validation: batch summarized', summaries.filter(Boolean).length)
    job.resolve(summaries)
  }
}

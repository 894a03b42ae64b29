import { syncBuiltinESMExports } from 'node:module'
import zlib from 'node:zlib'
import { SeededRandom } from '../../support/random.js'
import { simulateTimeAndRandomness } from '../operator/ambient.js'
import { WALL_ZERO } from '../process.js'
import { Scheduler } from '../scheduler.js'
import type { Occurrence } from './coverage.js'

export const MINUTE_MS = 60_000
export const HOUR_MS = 60 * MINUTE_MS
export const DAY_MS = 24 * HOUR_MS

/** docs/internals/simulator.md explains each of these. */
export type Check =
  | 'listed backups restore'
  | 'topics'
  | 'records'
  | 'tables'
  | 'transactions'
  | 'offsets'
  | 'pipelines'
  | 'options'
  | 'readable end'
  | 'new topic ids'
  | 'second round'
  | 'newest by default'
  | 'kept backups stay'
  | 'last copy'
  | 'full heals'
  | 'continuation'
  | 'reported'
  | 'false alarms'
  | 'old brokers'
  | 'liveness'

export class Violation extends Error {
  override readonly name = 'Violation'

  constructor(check: Check, text: string) {
    super(`${check}: ${text}`)
  }
}

/** The time, the randomness and the trace of one seed. */
export class BackupWorld {
  readonly scheduler: Scheduler
  readonly counts = new Map<Occurrence, number>()
  /** The first error ends the run. */
  failure: Error | null = null
  readonly #seed: number

  constructor(seed: number, scheduler = new Scheduler()) {
    this.scheduler = scheduler
    this.#seed = seed
  }

  /** Milliseconds since 1970, with fractions. All machines have the same clock. */
  get nowMs(): number {
    return WALL_ZERO + this.scheduler.now
  }

  /** Each part has its own numbers, so that a change of one part alters the others as little as possible. */
  randomOf(part: string): SeededRandom {
    return new SeededRandom(
      [...part].reduce((hash, one) => Math.imul(hash ^ one.charCodeAt(0), 0x01000193), this.#seed),
    )
  }

  /** With a `detail`, the trace gets a line too. */
  count(what: Occurrence, detail?: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
    if (detail !== undefined) this.scheduler.note('', `${what}: ${detail}`)
  }

  sleep(ms: number): Promise<void> {
    return new Promise(resolve => this.scheduler.after(ms, null, 'sleep', resolve))
  }

  readonly fail = (error: unknown): void => {
    this.failure ??= error as Error
  }

  /** Runs `story` in virtual time, until it ends or something fails. */
  async run(story: () => Promise<void>): Promise<void> {
    const { scheduler } = this
    const undo = [simulateTimeAndRandomness(this, () => scheduler.current), compressWithoutThreads()]
    let isOver = false
    void story().then(() => (isOver = true), this.fail)
    await scheduler.run(() => isOver || this.failure !== null).catch(this.fail)
    for (const one of undo) one()
  }
}

/** The thread pool would finish at times that the seed does not decide. Returns a function that undoes the change. */
export function compressWithoutThreads(): () => void {
  const { gzip, gunzip } = zlib
  const inline =
    (convert: typeof zlib.gzipSync) =>
    (bytes: Buffer, ...rest: unknown[]) => {
      const done = rest.pop() as (error: null, result: Buffer) => void
      done(null, convert(bytes, rest[0] as zlib.ZlibOptions))
    }
  const install = (functions: object): void => {
    Object.assign(zlib, functions)
    syncBuiltinESMExports()
  }
  install({ gzip: inline(zlib.gzipSync), gunzip: inline(zlib.gunzipSync) })
  return () => install({ gzip, gunzip })
}

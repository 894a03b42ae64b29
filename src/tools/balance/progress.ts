import type { Millis } from '../../runtime/ports.js'

export interface MoveProgress {
  readonly doneMoves: number
  readonly runningMoves: number
  readonly totalMoves: number
  readonly copiedBytes: number
  readonly totalBytes: number
  /** The copy rate over the last 30 seconds, or null during the first second. */
  readonly bytesPerSecond: number | null
  /** The estimated time left. Null at first, and while the moves make no net progress. */
  readonly remainingMs: Millis | null
}

type Counts = Omit<MoveProgress, 'bytesPerSecond' | 'remainingMs'>

/** The window for the copy rate. It is long, because throttled brokers copy in bursts up to 11 seconds apart. */
const WINDOW_MS = 30_000
const WINDOW_MS_MIN = 1000

/** Derives the rate and the remaining time from the counts of the last WINDOW_MS. */
export class ProgressMeter {
  #samples: (Counts & { readonly at: Millis })[] = []

  /** Discards the samples. Call it when the amount of work has changed. */
  restart(): void {
    this.#samples = []
  }

  /**
   * Adds a sample and computes the progress. `trend` is set if the remaining work has not shrunk for WINDOW_MS:
   * 'outrun' if the partitions grow faster than they are copied, otherwise 'stalled'.
   */
  measure(counts: Counts, at: Millis): { progress: MoveProgress; trend: 'stalled' | 'outrun' | null } {
    this.#samples.push({ ...counts, at })
    while (this.#samples.length > 2 && this.#samples[1]!.at <= at - WINDOW_MS) this.#samples.shift()
    const first = this.#samples[0]!
    const spanMs = at - first.at
    if (spanMs < WINDOW_MS_MIN) return { progress: { ...counts, bytesPerSecond: null, remainingMs: null }, trend: null }
    const left = ({ totalBytes, copiedBytes }: Counts) => totalBytes - copiedBytes
    const copied = Math.max(counts.copiedBytes - first.copiedBytes, 0)
    const [gained, done] = [left(first) - left(counts), counts.doneMoves - first.doneMoves]
    const shares = left(counts) > 0 ? left(counts) / gained : (counts.totalMoves - counts.doneMoves) / done
    const remainingMs = shares >= 0 && shares < Infinity ? Math.round(shares * spanMs) : null
    const progress = { ...counts, bytesPerSecond: Math.round((copied * 1000) / spanMs), remainingMs }
    if (spanMs < WINDOW_MS || gained > 0 || done > 0 || counts.runningMoves === 0) return { progress, trend: null }
    return { progress, trend: counts.totalBytes > first.totalBytes ? 'outrun' : 'stalled' }
  }
}

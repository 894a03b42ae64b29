import type { Millis } from '../../runtime/ports.js'

export interface MoveProgress {
  readonly doneMoves: number
  readonly runningMoves: number
  readonly totalMoves: number
  readonly copiedBytes: number
  readonly totalBytes: number
  /** Over the last half minute; null at first. */
  readonly bytesPerSecond: number | null
  /** Null while it is not known, or if the moves do not come closer to their end. */
  readonly remainingMs: Millis | null
}

type Counts = Omit<MoveProgress, 'bytesPerSecond' | 'remainingMs'>

/** Brokers measure a throttle over 11 seconds, and may copy the bytes of all of them at once. */
const WINDOW_MS = 30_000
const WINDOW_MS_MIN = 1000

/** Derives the rate and the remaining time from the counts of the last WINDOW_MS. */
export class ProgressMeter {
  #samples: (Counts & { readonly at: Millis })[] = []

  /** Forgets the past, after the amount of work has changed. */
  restart(): void {
    this.#samples = []
  }

  /** `trend` is `stalled` if nothing was copied in a whole window, and `outrun` if more was written than copied. */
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

import type { ClosedSegment, LogTiering } from '#storage/log/tiering/tiering-types.js'
import type { Millis } from '../../runtime/ports.js'

/** Tracks a partition's closed segments that are not uploaded yet, and how long they have been waiting. */
export class UploadBacklog {
  segments = 0
  bytes = 0
  /** Each entry gives the time at which the segments before `nextOffset` became due for upload. Oldest first. */
  #marks: { readonly nextOffset: number; readonly since: Millis }[] = []

  /** Updates the backlog. `closed` has all segments not uploaded yet, and `due` is the prefix that is due now. */
  update(closed: readonly ClosedSegment[], due: readonly ClosedSegment[], now: Millis): void {
    this.segments = closed.length
    this.bytes = closed.reduce((bytes, { size }) => bytes + size, 0)
    const last = due.at(-1)
    this.#marks = last === undefined ? [] : this.#marks.filter(({ nextOffset }) => nextOffset > due[0]!.baseOffset)
    if (last !== undefined && last.nextOffset > (this.#marks.at(-1)?.nextOffset ?? -1)) {
      this.#marks.push({ nextOffset: last.nextOffset, since: now })
    }
  }

  waitedMs(now: Millis): Millis {
    return Math.round(now - (this.#marks[0]?.since ?? now))
  }
}

/**
 * Selects the segments that are due for upload according to the topic's copy lag. `closed` has the closed segments that
 * are not uploaded yet, and `activeBytes` is the size of the active segment. Open transactions are not considered here.
 */
export function dueSegments(
  closed: readonly ClosedSegment[],
  activeBytes: number,
  { copyLagMs, copyLagBytes, isCopyDisabled }: LogTiering,
  nowMs: number,
): readonly ClosedSegment[] {
  if (isCopyDisabled) return []
  if (copyLagMs === 0 || copyLagBytes === 0) return closed
  let newerBytes = closed.reduce((bytes, { size }) => bytes + size, activeBytes)
  const waiting = closed.findIndex(({ size, largestTimestamp }) => {
    const ageMs = nowMs - largestTimestamp
    newerBytes -= size
    const isOld = copyLagMs > 0 && (ageMs < 0 || ageMs >= copyLagMs)
    return !isOld && !(copyLagBytes > 0 && newerBytes >= copyLagBytes)
  })
  return waiting === -1 ? closed : closed.slice(0, waiting)
}

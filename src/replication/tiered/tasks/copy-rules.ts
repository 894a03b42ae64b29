import type { ClosedSegment, LogTiering } from '#storage/log/tiering-types.js'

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

import { logSuffix, offsetName } from '../../file-names.js'
import { rewriteRange } from '../../segment/rewrite-range.js'
import type { LogState } from '../log-state.js'

/** A log that syncs its writes has far fewer bytes than this waiting for a sync. */
const WAITING_BYTES_MAX = 32 * 1024 * 1024

/**
 * Writes the batches from `offset` on again, after recovery has found them intact. If a sync of the previous process
 * has failed, Linux has kept their pages in its cache but marked them as written, so no later sync would store them.
 *
 * The FailureMarker tells us about such a failure, but a kill or the failing disk may have kept it from being written.
 * So the end of a log that syncs its writes is rewritten after every crash. Later changes and syncs of the log wait.
 */
export function rewriteUnsynced(state: LogState, offset: number): void {
  const { environment, place, syncsWrites } = state
  let leftBytes = environment.hadFailure ? Infinity : syncsWrites ? WAITING_BYTES_MAX : 0
  if (offset >= state.logEndOffset) return

  for (const segment of state.segmentsFrom(offset).reverse()) {
    if (leftBytes === 0) return
    const { size, baseOffset } = segment
    const from = Math.max(baseOffset < offset ? segment.positionBefore(offset) : 0, size - leftBytes)
    leftBytes -= size - from
    const name = offsetName(baseOffset) + logSuffix
    const range = { position: from, end: size }
    environment.io.runInOrder(place.path, (calls, folder) => rewriteRange(calls, `${folder}/${name}`, range))
  }
}

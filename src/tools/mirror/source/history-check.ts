/*
 * Checks that the source still has what a mirror has copied. A log can only diverge when its leader changes or
 * restarts, so this runs at the start, after each new leader epoch, and after each error.
 *
 * As for a backup (see backup/same-history.ts), the last copied batch is the proof. If retention or compaction has
 * removed it, a backup starts again. A mirror may not, so it accepts what a consumer accepts: the leader epoch of that
 * batch must not have ended before it.
 */
import { ErrorCode } from '#protocol/errors.js'
import { batchPositions } from '#protocol/records/batch.js'
import type { Client } from '../../../kafka-client/client.js'
import { checked, fallback, refusal } from '../../../kafka-client/failure.js'
import { EARLIEST, fetchOne, LATEST } from '../../../kafka-client/leader-requests.js'
import type { MirrorTarget } from '../target/mirror-target.js'
import { batchFetcher } from '../target/read-log.js'
import { findEpochEnd, listAll, positionAt } from './requests.js'
import { identifyBatch, type SourceLog } from './source-log.js'

/** 'plausible' means that the last batch is gone, and nothing contradicts it. */
export type HistoryVerdict = 'same' | 'plausible' | 'diverged'

export async function checkHistory(source: Client, target: MirrorTarget, log: SourceLog): Promise<HistoryVerdict> {
  const { endOffset } = log
  const led = positionAt(log, endOffset - 1)
  if (endOffset === 0) return 'same'
  if ((await listAll(source, [led], LATEST))[0]! < endOffset) return 'diverged'
  if (log.lastBatch === undefined) await readLastBatch(target, log)
  const last = log.lastBatch
  if (last === null) return 'plausible'
  const found = await readSourceBatch(source, log, led)
  if (found !== null && found.baseOffset < endOffset) {
    if (found.endOffset !== endOffset || (log.lastEpoch >= 0 && found.leaderEpoch !== log.lastEpoch)) return 'diverged'
    if (found.crc === last?.crc) return 'same'
    return last === undefined || last.isRewritten || found.isRewritten ? 'plausible' : 'diverged'
  }
  if (log.lastEpoch < 0 || log.leaderEpoch < 0) return 'plausible'
  if (log.leaderEpoch < log.lastEpoch) return 'diverged'
  const epochEnd = await findEpochEnd(source, led, log.lastEpoch)
  return epochEnd >= 0 && epochEnd < endOffset ? 'diverged' : 'plausible'
}

async function readLastBatch({ client, signal }: MirrorTarget, log: SourceLog): Promise<void> {
  const { copy } = log
  if (copy.startOffset >= copy.endOffset) return
  const reading = batchFetcher(client, copy, 1, signal)(copy.endOffset - 1)
  const bytes = await reading.catch(fallback(null, ErrorCode.OFFSET_OUT_OF_RANGE))
  if (bytes !== null) log.setLastBatch(bytes, 0)
}

/** Reads the batch at or after `led.offset`. Resolves with null if the source has deleted or compacted that offset. */
async function readSourceBatch(source: Client, log: SourceLog, led: ReturnType<typeof positionAt>) {
  const fetched = await fetchOne(source, led, led.offset)
  const isOutOfRange = fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
  if (isOutOfRange && (await listAll(source, [led], EARLIEST))[0]! > led.offset) return null
  const { records } = checked(fetched, log.name)
  for (const at of batchPositions(records)) {
    const found = identifyBatch(records, at)
    if (found.endOffset > led.offset) return found
  }
  if (!log.isCompacted) throw refusal({ errorCode: ErrorCode.OFFSET_NOT_AVAILABLE }, log.name)
  return null
}

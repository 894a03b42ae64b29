/*
 * Checks that the source still has the records that a mirror has copied. A log can only diverge when its leader changes
 * or restarts. So the check runs when the mirror starts, after each new leader epoch, and after each error.
 *
 * We look for the last copied batch in the source, as a backup does (see transfer/source/same-history.ts). Retention or
 * compaction may have removed that batch. A backup then copies the partition again, but a mirror cannot. Instead, it
 * detects truncation as a consumer does: it asks the source at which offset the batch's leader epoch ends. If that
 * offset is below the end of the batch, the log has diverged.
 */

import { ErrorCode } from '#protocol/errors.js'
import { batchPositions, lastOffset, partitionLeaderEpoch } from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { trustBatches } from '../../../kafka-client/batch-order.js'
import type { Client } from '../../../kafka-client/client.js'
import { upgradeLegacyBatches } from '../../../kafka-client/copies/legacy-batches.js'
import { checked, fallback, nullIfFailure } from '../../../kafka-client/failure.js'
import { EARLIEST, type FetchPosition, fetchOne, LATEST } from '../../../kafka-client/leader-requests.js'
import { isTailEmpty, silence } from '../../transfer/source/empty-tail.js'
import type { MirrorSession } from '../session.js'
import type { MirrorTarget } from '../target/mirror-target.js'
import { batchFetcher } from '../target/read-log.js'
import { identifyBatch, type LastBatch } from './batch-identity.js'
import { findEpochEnd, listAll, positionAt } from './requests.js'
import type { SourceLog } from './source-log.js'

/**
 * If we have stopped mirroring a partition, the check fetches up to this many bytes, and not only the last mirrored
 * batch. This shows whether the batches that follow in the source are damaged.
 */
const STOPPED_FETCH_BYTES = 4 * 1024 * 1024
/** How much of a mirrored log's end is searched for schema ids. */
const SAMPLED_OFFSETS = 32
const SAMPLED_BYTES = 64 * 1024

/**
 * The result of looking for the last mirrored batch in the source:
 *
 *   same        The source has that batch.
 *   plausible   We cannot confirm that the source has that batch, but nothing shows a divergence.
 *   diverged    The source's log is shorter than the mirrored log, or has other records.
 */
export type HistoryVerdict = 'same' | 'plausible' | 'diverged'

export async function checkHistory({ job, target }: MirrorSession, log: SourceLog): Promise<HistoryVerdict> {
  const source = job.source.client
  const { endOffset } = log
  const led = positionAt(log, endOffset - 1)
  if (endOffset === 0) return 'same'
  const sourceEnd = (await listAll(source, [led], LATEST))[0]!
  if (sourceEnd < endOffset) return 'diverged'

  if (log.lastBatch === undefined) await readLastBatch(target, log)
  const last = log.lastBatch
  const found = await readSourceBatch(source, log, led)
  // The tail begins with a batch that we have copied, so transactions cannot explain it.
  const tail = { startOffset: led.offset, endOffset: sourceEnd, cause: 'unknown' } as const
  if (found === undefined && !(await isTailEmpty(source, led, tail, job.settings))) throw silence(led)
  if (last === null) return 'plausible'
  if (found != null && found.baseOffset < endOffset) {
    const isOtherEpoch = log.lastEpoch >= 0 && found.leaderEpoch !== log.lastEpoch
    if (found.endOffset !== endOffset || isOtherEpoch) return 'diverged'
    return last === undefined ? 'plausible' : compareBatches(last, found)
  }

  if (log.lastEpoch < 0 || log.leaderEpoch < 0) return 'plausible'
  if (log.leaderEpoch < log.lastEpoch) return 'diverged'
  const epochEnd = await findEpochEnd(source, led, log.lastEpoch)
  return epochEnd >= 0 && epochEnd < endOffset ? 'diverged' : 'plausible'
}

function compareBatches(last: LastBatch, found: LastBatch): HistoryVerdict {
  if (found.crc === last.crc) return 'same'
  if (found.lastRecord !== null && last.lastRecord !== null)
    return found.lastRecord === last.lastRecord ? 'same' : 'diverged'
  return last.isRewritten || found.isRewritten ? 'plausible' : 'diverged'
}

async function readLastBatch({ client, signal }: MirrorTarget, log: SourceLog): Promise<void> {
  const { copy } = log
  if (copy.startOffset >= copy.endOffset) return
  const reading = batchFetcher(client, copy, 1, signal)(copy.endOffset - 1)
  const bytes = await reading.catch(fallback(null, ErrorCode.OFFSET_OUT_OF_RANGE))
  if (bytes !== null) log.setLastBatch(bytes, 0)
  if (log.history.schemaIds !== undefined) return

  // The state lists no schema ids, but that does not prove that the copied records have none.
  const from = Math.max(copy.startOffset, copy.endOffset - SAMPLED_OFFSETS)
  const tail = await batchFetcher(client, copy, SAMPLED_BYTES, signal)(from).catch(nullIfFailure)
  if (tail !== null) log.sampleSchemaIds(tail)
}

/**
 * Reads the source's batch at or after `led.offset`. Resolves with null if that offset is below the log start offset,
 * and with undefined if the fetch returns no batch.
 */
async function readSourceBatch(source: Client, log: SourceLog, led: FetchPosition) {
  const fetched = await fetchOne(source, led, led.offset, log.history.stopped === null ? 1 : STOPPED_FETCH_BYTES)
  const isOutOfRange = fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
  if (isOutOfRange && (await listAll(source, [led], EARLIEST))[0]! > led.offset) return null
  const trusted = await trustBatches(source, led, checked(fetched, log.name))
  const records = upgradeLegacyBatches(trusted.records)
  const positions = [...batchPositions(records)].filter(at => lastOffset(records, at) >= led.offset)
  if (trusted.damage !== null && positions.every(at => lastOffset(records, at) === led.offset)) {
    throw new InvalidRecordError('CORRUPT_MESSAGE', trusted.damage.message)
  }
  const [at] = positions
  if (at === undefined) return undefined
  return identifyBatch(records, at, partitionLeaderEpoch(records, at))
}

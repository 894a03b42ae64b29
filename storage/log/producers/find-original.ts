import * as batch from '#protocol/records/batch.js'
import { identityOf, type Original, type SearchRange } from '../../producers/evicted-batches.js'
import { scanHeaders, type Visit } from '../../segment/header-scan.js'
import type { Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'

/** A batch is appended soon after its timestamp, so a search from there gives up after this many batches. */
const SEARCHED_BATCHES_MAX = 100_000

/**
 * Searches the log for the original of a batch whose producer may have been evicted, so that the append recognizes a
 * retry. Returns null if the batch needs no search. Otherwise call this again when the promise has resolved, because
 * only one search of a log runs at a time. Rejects with LogError.
 */
export function findOriginal(log: LogState, buffer: Buffer, at: number, nowMs: number): Promise<void> | null {
  const evicted = log.areProducersLoaded ? log.producers.evicted : null
  if (evicted === null || log.isClosed || log.environment.failure !== null) return null
  if (batch.magic(buffer, at) !== batch.CURRENT_MAGIC || batch.isTransactional(buffer, at)) return null
  const ranges = log.producers.beginsProducer(buffer, at) ? evicted.rangesToSearch(buffer, at, nowMs) : []
  if (ranges.length === 0) return null

  // Read the batch now. Its buffer is not valid during the search.
  const wanted = { identity: identityOf(buffer, at), producerId: batch.producerId(buffer, at) }
  return log.scanOnce(async () => {
    let original: Original | null = null
    for (const range of ranges) {
      original ??= await log.environment.readingAsync(log.place.path, () => search(log, wanted, range))
    }
    evicted.noteResult(wanted.identity, original)
  })
}

async function search(
  log: LogState,
  { identity, producerId }: { identity: string; producerId: number },
  range: SearchRange,
): Promise<Original | null> {
  const { timestamp } = range
  let original: Original | null = null
  let left = SEARCHED_BATCHES_MAX
  const visit: Visit = ({ buffer, at }) => {
    if (batch.baseOffset(buffer, at) > range.lastOffset) left = 0
    const isOfProducer = batch.magic(buffer, at) === batch.CURRENT_MAGIC && batch.producerId(buffer, at) === producerId
    if (!isOfProducer || identityOf(buffer, at) !== identity) return --left > 0
    const [baseOffset, lastOffset] = [batch.baseOffset(buffer, at), batch.lastOffset(buffer, at)]
    original = { baseOffset, lastOffset, timestamp: batch.maxTimestamp(buffer, at) }
    return false
  }

  const isCut = log.watchCuts()
  const startIn = (segment: Segment): number => {
    if (isCut() || segment.isRemoved || segment.needsRewrite || segment.largestTimestamp < timestamp) return -1
    return segment.indexes.positionForTime(timestamp, log.logStartOffset)
  }
  for (const segment of [...log.segments]) {
    if ((segment.indexes.knownMaxTimestamp ?? Infinity) < timestamp) continue
    const position = await log.environment.io.read(() => startIn(segment))
    if (position >= 0) await scanHeaders(segment, position, visit, isCut)
    if (original !== null || left <= 0) break
  }
  return original
}

import type { PartitionLog } from '../log/log.js'
import { baseOffsetAt, lastOffsetAt } from '../segment/any-batch.js'
import { SCAN_BYTES } from './batch-scan.js'
import { SegmentReading } from './segment-reading.js'

/** The answer of a replica that was asked for the batches from some offset on. */
export type IntactBatches =
  /** `batches` contains everything that the replica has from the requested offset up to `nextOffset`. */
  | { readonly kind: 'intact'; readonly batches: Buffer; readonly nextOffset: number }
  /** The replica cannot supply the batches from the requested offset up to `nextOffset`. */
  | { readonly kind: 'damaged' | 'absent'; readonly nextOffset: number }

/**
 * Reads and checks about one MiB of the batches in [fromOffset, toOffset). Stops at the first damage, and reports the
 * segment as suspect if that damage is new. Rejects with LogError if the log changes meanwhile.
 */
export async function readIntact(
  log: PartitionLog,
  fromOffset: number,
  toOffset: number,
  ignoresEpochs = false,
): Promise<IntactBatches> {
  const { state } = log
  const segment = state.segments[state.segmentIndexOf(fromOffset)]
  if (segment === undefined) return { kind: 'absent', nextOffset: state.segments[0]!.baseOffset }
  if (fromOffset >= state.logEndOffset) return { kind: 'absent', nextOffset: toOffset }
  const before = segment.damage.findLast(damage => damage.toOffset <= fromOffset)
  const next = segment.damage.find(damage => damage.toOffset > fromOffset)
  if (next !== undefined && next.fromOffset <= fromOffset) return { kind: 'damaged', nextOffset: next.toOffset }

  const reading = new SegmentReading(state, segment)
  const endPosition = next?.position ?? reading.size
  const indexed = (await reading.lookUp(() => segment.positionBefore(fromOffset))) ?? 0
  const position = Math.max(before?.endPosition ?? 0, indexed < endPosition ? indexed : 0)
  const scan = await reading.scan(
    position,
    endPosition,
    before?.toOffset ?? segment.baseOffset,
    ignoresEpochs ? 'epochs' : 'nothing',
  )
  const batches: Buffer[] = []
  let bytes = 0
  let nextOffset = fromOffset
  const isWhole = await scan.run(({ buffer, at, size }) => {
    if (scan.damage.length > 0 || bytes >= SCAN_BYTES) return false
    if (lastOffsetAt(buffer, at) < fromOffset) return true
    nextOffset = baseOffsetAt(buffer, at) >= toOffset ? toOffset : lastOffsetAt(buffer, at) + 1
    if (baseOffsetAt(buffer, at) >= toOffset) return false
    batches.push(Buffer.from(buffer.subarray(at, at + size)))
    bytes += size
    return nextOffset < toOffset
  })

  const [found] = scan.damage
  if (found !== undefined) state.environment.suspect(state.pathOf(reading.name))
  else if (isWhole) nextOffset = Math.max(nextOffset, Math.min(next?.fromOffset ?? reading.toOffset, toOffset))
  if (nextOffset > fromOffset) return { kind: 'intact', batches: Buffer.concat(batches), nextOffset }
  return { kind: 'damaged', nextOffset: Math.max(fromOffset + 1, found?.toOffset ?? 0) }
}

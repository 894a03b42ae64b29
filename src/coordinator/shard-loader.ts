import {
  batchSizeAt,
  CURRENT_MAGIC,
  isControl,
  lastOffset,
  magic,
  NO_PRODUCER_ID,
  producerId,
} from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { legacyLastOffset } from '#protocol/records/legacy.js'
import { readRecords } from '#protocol/records/reader.js'
import type { Clock } from '../runtime/ports.js'
import type { ShardLog } from './shard-log.js'
import type { ShardMachine, ShardRecord } from './shard-machine.js'

/** The log cannot be replayed, and retrying does not help. */
export class ShardLoadError extends Error {
  override readonly name = 'ShardLoadError'
}

export interface ShardLoad<Rec extends ShardRecord> {
  readonly log: ShardLog
  /** The state machine that receives the records. */
  readonly target: Pick<ShardMachine<unknown, unknown, Rec>, 'replay' | 'replayMarker'>
  /** Decodes a record. Returns null for an unknown type; throws for invalid bytes. */
  readonly decode: (key: Uint8Array | null, value: Uint8Array | null) => Rec | null
  readonly bytesMax: number
  readonly clock: Clock
  /** Returns true if the load should stop because its result is no longer needed. It is called between batches. */
  readonly isAbandoned: () => boolean
}

/** The number of records that were replayed, and of those that were ignored because their type is unknown. */
export interface LoadSummary {
  readonly records: number
  readonly unknown: number
}

/**
 * Replays the log of a shard. Throws ShardLoadError with the offset if a record cannot be read, and any error of
 * `log.read`. Yields to the event loop after every read.
 */
export async function loadShard<Rec extends ShardRecord>(load: ShardLoad<Rec>): Promise<LoadSummary> {
  const summary = { records: 0, unknown: 0 }
  let offset = load.log.startOffset
  if (load.log.mayStartEarlier === true) throw new Error(`the segments before offset ${offset} may be missing`)
  while (offset < load.log.endOffset && !load.isAbandoned()) {
    const chunk = await load.log.read(offset, load.bytesMax)
    const next = replayChunk(load, chunk, offset, summary)
    // Stop if the read made no progress: compaction may have removed the last records of the log.
    if (next === offset) break
    offset = next
    await new Promise<void>(resolve => load.clock.soon(resolve))
  }
  return summary
}

/** Replays the batches of a chunk from `offset` on. Returns the offset after them. */
function replayChunk<Rec extends ShardRecord>(
  load: ShardLoad<Rec>,
  chunk: Uint8Array,
  offset: number,
  summary: { records: number; unknown: number },
): number {
  let position = 0
  try {
    for (;;) {
      const size = batchSizeAt(chunk, position, chunk.length)
      if (size === 0 || load.isAbandoned()) return offset
      const isLegacy = magic(chunk, position) < CURRENT_MAGIC
      const last = isLegacy ? legacyLastOffset(chunk, position) : lastOffset(chunk, position)
      if (last >= offset) {
        if (isLegacy) replayRecords(load, chunk, position, NO_PRODUCER_ID, summary)
        else replayBatch(load, chunk, position, summary)
        offset = last + 1
      }
      position += size
    }
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error
    throw new ShardLoadError(`cannot read the batch at or after offset ${offset}: ${error.message}`)
  }
}

function replayBatch<Rec extends ShardRecord>(
  load: ShardLoad<Rec>,
  chunk: Uint8Array,
  position: number,
  summary: { records: number; unknown: number },
): void {
  const producer = producerId(chunk, position)
  if (isControl(chunk, position)) {
    const type = readControlMarker(chunk, position)?.type
    if (type === 'COMMIT' || type === 'ABORT') load.target.replayMarker(producer, type === 'COMMIT')
    return
  }
  replayRecords(load, chunk, position, producer, summary)
}

function replayRecords<Rec extends ShardRecord>(
  load: ShardLoad<Rec>,
  chunk: Uint8Array,
  position: number,
  producer: number,
  summary: { records: number; unknown: number },
): void {
  for (const { offset, key, value } of readRecords(chunk, position)) {
    try {
      const record = load.decode(key, value)
      if (record === null) {
        summary.unknown++
      } else {
        load.target.replay(record, { offset, producerId: producer })
        summary.records++
      }
    } catch (error) {
      throw new ShardLoadError(`cannot replay the record at offset ${offset}: ${(error as Error).message}`)
    }
  }
}

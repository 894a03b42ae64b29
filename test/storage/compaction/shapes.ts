/** The shapes of logs that the cleaner leaves, for tests of their readers. The real cleaner makes each of them. */
import { compact } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import type { PartitionLog } from '#storage/log/log.js'
import { append, type BatchSpec, batchOf, marker, startMs } from '../support.js'

/** Appends one batch of records such as `key=value`. An empty value is a tombstone. */
export function write(log: PartitionLog, pairs: readonly string[], spec: BatchSpec = {}): void {
  const keys = pairs.map(pair => pair.split('=')[0]!)
  const values = pairs.map(pair => pair.split('=')[1] || null)
  append(log, batchOf({ ...spec, keys, values }))
}

/** Overwrites one key from many producers. The cleaner keeps an empty batch with the last sequence of each. */
function writeFromProducers(log: PartitionLog, count: number, pair = 'a=old'): void {
  for (let left = count; left > 0; left--)
    write(log, [pair], { producerId: log.logEndOffset, producerEpoch: 0, baseSequence: 0 })
}

function writeTransaction(log: PartitionLog, pair: string, type: 'ABORT' | 'COMMIT', producerId = 7): void {
  write(log, [pair], { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  marker(log, type, producerId)
}

export interface Shape {
  /** The values that consumers get after compaction, with either isolation level. */
  readonly values: readonly string[]
  readonly fill: (log: PartitionLog) => void
}

export const SHAPES = {
  'an expired tombstone at the end of a segment': {
    values: ['kept'],
    fill(log) {
      for (const pair of ['a=kept', 'b=old', 'b=']) write(log, [pair])
    },
  },
  'nothing but an expired tombstone': { values: [], fill: log => write(log, ['a=']) },
  'empty batches before a record': {
    values: ['kept'],
    fill(log) {
      writeFromProducers(log, 3)
      write(log, ['a=kept'])
    },
  },
  'empty batches between records': {
    values: ['first', 'second', 'third'],
    fill(log) {
      write(log, ['b=first'])
      writeFromProducers(log, 2)
      write(log, ['c=second'])
      writeFromProducers(log, 2)
      write(log, ['a=third'])
    },
  },
  'several segments of empty batches': {
    values: [],
    fill(log) {
      for (let segment = 0; segment < 3; segment++) {
        writeFromProducers(log, 2)
        log.roll(startMs)
      }
      write(log, ['a='])
    },
  },
  'more empty batches than one read takes': {
    values: [],
    fill: log => writeFromProducers(log, 600, 'a='),
  },
  'empty segments': {
    values: ['kept'],
    fill(log) {
      for (const pair of ['a=old', 'a=old', 'a=kept', 'b=old', 'b=']) {
        write(log, [pair])
        log.roll(startMs)
      }
    },
  },
  'a batch without its last records': { values: ['kept'], fill: log => write(log, ['a=kept', 'b=old', 'b=']) },
  'a compressed batch without records': { values: [], fill: log => write(log, ['a=', 'b='], { compression: 'gzip' }) },
  'an empty committed transaction': {
    values: ['kept'],
    fill(log) {
      writeTransaction(log, 'a=old', 'COMMIT')
      write(log, ['a=kept'])
    },
  },
  'nothing but an aborted transaction': { values: [], fill: log => writeTransaction(log, 'a=aborted', 'ABORT') },
  'an aborted transaction whose marker is in the next segment': {
    values: [],
    fill(log) {
      write(log, ['a=aborted'], { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true })
      log.roll(startMs)
      marker(log, 'ABORT', 7)
    },
  },
  'an expired marker at the end of a segment': {
    values: [],
    fill(log) {
      writeTransaction(log, 'a=aborted', 'ABORT')
      log.expireAllProducers()
    },
  },
  'an expired marker between records': {
    values: ['kept', 'committed'],
    fill(log) {
      write(log, ['a=kept'])
      marker(log, 'ABORT', 8)
      writeTransaction(log, 'b=committed', 'COMMIT')
    },
  },
} satisfies Record<string, Shape>

/** Rolls the log, and compacts it until its tombstones and markers have expired. That takes three rounds. */
export async function compactFully(log: PartitionLog, rounds = 3): Promise<number> {
  const { config } = log
  log.roll(startMs)
  // Keep the cleaner from merging segments, as it does if they are full.
  log.updateConfig({ ...config, segmentBytes: 1, deleteRetentionMs: 1 })
  await log.sync()
  let cleanedOffset = 0
  for (let nowMs = startMs; nowMs < startMs + rounds; nowMs++) {
    const plan = planCompaction(log, cleanedOffset, log.logEndOffset, nowMs)
    cleanedOffset = (await compact(log, plan, { nowMs, map: new OffsetMap(1 << 16, 0.9) })).endOffset
  }
  log.updateConfig(config)
  return cleanedOffset
}

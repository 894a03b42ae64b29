/** Logs and sessions for tests of the reading side of a mirror. */
import { lastOffset } from '#protocol/records/batch.js'
import { foreignProducerIdAt } from '#protocol/records/foreign-producers.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { MirrorSession } from '#src/tools/mirror/session.js'
import { SourceLog } from '#src/tools/mirror/source/source-log.js'
import type { HistoryRow } from '#src/tools/mirror/target/state.js'
import { ModelCluster, type ModelLog } from '../../backup/model-cluster.js'
import { batchesOf, batchList } from '../../transfer/batches.js'

export interface Start {
  readonly topic?: string
  readonly leader?: number
  /** Null means that the target has stored no history for the partition. */
  readonly history?: Partial<HistoryRow> | null
  readonly isCompacted?: boolean
  readonly wasComplete?: boolean
  /** The producers with open transactions. */
  readonly open?: readonly number[]
}

/** Returns a log that is ready to fetch at time 0, by default t-0 from broker 1. Tombstones last 1000 ms. */
export function logAt(endOffset: number, start: Start = {}): SourceLog {
  const open = (start.open ?? []).map(id => {
    return { producerId: foreignProducerIdAt(batchesOf(`0p${id}`), 0), producerEpoch: 0, firstOffset: 0 }
  })
  const id = { topic: start.topic ?? 't', partition: 0 }
  const copy = { ...id, topicId: 'id', name: `${id.topic}-0`, startOffset: 0, endOffset, open }
  const history = { ...id, epochs: [], firstLeader: 1, stopped: null, mayLackTombstones: false, ...start.history }
  const log = new SourceLog(
    copy,
    ZERO_UUID,
    start.history === null ? undefined : history,
    0,
    start.wasComplete ?? false,
  )
  log.compaction = { isOn: start.isCompacted ?? false, tombstoneMs: 1000 }
  log.setLeader(start.leader ?? 1, 0, 0)
  log.passCheck(false)
  return log
}

export function take(log: SourceLog, words: string, nowMs = 0) {
  const records = batchesOf(words)
  return log.take({ records, gaps: log.gaps.find(records, log.fetchOffset) }, nowMs, nowMs)
}

export function fill(model: ModelLog, words: string): ModelLog {
  model.batches = batchList(words).map(bytes => ({ bytes, end: lastOffset(bytes, 0) + 1 }))
  model.end = model.batches.at(-1)?.end ?? 0
  return model
}

/** Returns a session whose two clusters have an empty topic t. Its clock advances only when the code pauses. */
export function modelSession() {
  const [source, target] = [new ModelCluster(), new ModelCluster()]
  const world = { source, model: source.create('t')[0]!, copy: target.create('t')[0]!, now: 0, wakes: 0 }
  const settings = { allowGaps: [] as string[] }
  const session = {
    job: { source, settings, clock: { now: () => world.now, wallTime: () => world.now } },
    target,
    wake: () => world.wakes++,
    async pause(delayMs: number) {
      world.now += delayMs + 1
    },
  } as unknown as MirrorSession
  return Object.assign(world, { settings, session })
}

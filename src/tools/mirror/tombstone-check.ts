/*
 * Checks whether a copy has missed tombstones.
 *
 * Compaction removes a value only for a later record of its key. So if the copy has a value that the source lacks, and
 * neither log has a later record of that key, that record was a tombstone which the source has removed too.
 */
import { createHash } from 'node:crypto'
import type { StoredRecord } from '#protocol/records/reader.js'
import type { Client } from '../../kafka-client/client.js'
import { Consumer } from '../../kafka-client/consumer.js'
import { EARLIEST, LATEST, listOffsets } from '../../kafka-client/offsets.js'
import type { MirrorSession } from './session.js'
import type { SourceLog } from './source/source-log.js'

/** The most keys without a later record to remember. With more, the check assumes the worst. */
const KEYS_MAX = 500_000
const FIRST_REPETITION_MS = 2000

export class TombstoneChecks {
  readonly #session: MirrorSession
  readonly #plans = new WeakMap<SourceLog, { suspectGaps: number; endOffset: number; dueAt: number; pauseMs: number }>()

  constructor(session: MirrorSession) {
    this.#session = session
  }

  /** Checks the suspect partitions. A failed check is repeated ever more rarely, as new records may repair keys. */
  async step(): Promise<void> {
    const session = this.#session
    for (const log of session.logs) {
      if (!log.history.mayLackTombstones || !log.hasCaughtUp || log.stopped !== null) continue
      const { endOffset } = log
      const suspectGaps = log.gapCounts.suspect
      const known = this.#plans.get(log)
      const plan =
        known?.suspectGaps === suspectGaps
          ? known
          : { dueAt: 0, pauseMs: FIRST_REPETITION_MS, ...known, suspectGaps, endOffset }
      this.#plans.set(log, plan)
      if (session.job.clock.now() < plan.dueAt) continue
      const hasDeleted = await hasDeletedKeys(session, log, plan.endOffset)
      if (hasDeleted === null) continue
      session.withDeletedKeys[hasDeleted ? 'add' : 'delete'](log)
      plan.dueAt = session.job.clock.now() + plan.pauseMs
      if (hasDeleted) plan.pauseMs *= 8
      else if (log.gapCounts.suspect === suspectGaps) {
        log.remember({ mayLackTombstones: false })
        await session.storeHistories([log])
      }
    }
  }
}

/** Checks the copy's values before `endOffset`. Resolves with null while their transactions are undecided. */
async function hasDeletedKeys({ job, target, signal }: MirrorSession, log: SourceLog, endOffset: number) {
  const id = { topic: log.topic, partition: log.partition }
  const list = async (client: Client, at: number) =>
    (await listOffsets(client, [id], at, { isCommitted: true })).get(log.name)!
  const copyEnd = await list(target.client, LATEST)
  if (copyEnd < endOffset) return null
  const offset = Math.max(await list(target.client, EARLIEST), await list(job.source.client, EARLIEST))
  async function* read(client: Client, end: number): AsyncGenerator<StoredRecord, null> {
    const options = { isCommitted: true, takesNewPartitions: false, signal, warn: () => {} }
    for await (const batches of new Consumer(client, [{ ...id, offset, end }], options).responses()) {
      for await (const { records } of batches) yield* records
    }
    signal.throwIfAborted()
    return null
  }
  const sourceEnd = await list(job.source.client, LATEST)
  const originals = read(job.source.client, sourceEnd === log.reachedOffset ? log.endOffset : sourceEnd)
  const orphans = new Set<number>()
  const adopt = (record: StoredRecord) => orphans.size > 0 && orphans.delete(hashKey(record))
  let original = (await originals.next()).value
  for await (const copied of read(target.client, copyEnd)) {
    while (original !== null && original.offset < copied.offset) original = (await originals.next()).value
    const isShared = original?.offset === copied.offset && original.timestamp === copied.timestamp
    const isOrphan = !isShared && copied.offset < endOffset
    if (!isOrphan || copied.key === null || copied.value === null) adopt(copied)
    else if (orphans.add(hashKey(copied)).size > KEYS_MAX) return true
  }
  for (; original !== null; original = (await originals.next()).value) if (original.offset >= copyEnd) adopt(original)
  return orphans.size > 0
}

function hashKey({ key }: StoredRecord): number {
  return key === null ? -1 : createHash('sha256').update(key).digest().readUIntBE(0, 6)
}

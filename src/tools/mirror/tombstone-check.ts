/*
 * Checks whether the mirror has missed tombstones, which leaves keys in the target that the source has deleted.
 *
 * Compaction removes a value only if its key has a later record. Suppose that the target has a value that the source
 * lacks, and neither log has a later record for that key. Then the later record was a tombstone, and the source removed
 * it before we could mirror it.
 *
 * If the source has no topic ids, its topic may also have been recreated without our noticing. So in that case we also
 * look for keys whose latest value is in the source but not in the target.
 */

import { createHash } from 'node:crypto'
import type { StoredRecord } from '#protocol/records/reader.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { BackOff } from '../../base/back-off.js'
import { entryOf } from '../../base/lists.js'
import type { Client } from '../../kafka-client/client.js'
import { Consumer } from '../../kafka-client/consumer.js'
import { EARLIEST, LATEST, listOffsets } from '../../kafka-client/offsets.js'
import type { MirrorSession } from './session.js'
import type { SourceLog } from './source/source-log.js'

/**
 * The check remembers each key whose value exists in only one cluster, until it finds a later record for that key. If
 * it has to remember more than this many keys, it assumes that tombstones were missed.
 */
const KEYS_MAX = 500_000
/**
 * If the target has keys that the source has deleted, we repeat the check with this growing back-off. A new record for
 * such a key makes both clusters agree again.
 */
const REPETITIONS = { firstMs: 2000, factor: 8, maxMs: Infinity }

interface Plan {
  /** How many offset gaps that may have held tombstones we had found when we planned this check. */
  suspectGaps: number
  /** The log's end offset when we planned this check. Only values below this offset are checked. */
  endOffset: number
  dueAt: number
  readonly backOff: BackOff
}

export class TombstoneChecks {
  readonly #session: MirrorSession
  readonly #plans = new Map<SourceLog, Plan>()

  constructor(session: MirrorSession) {
    this.#session = session
  }

  /** Checks the partitions that may lack tombstones. */
  async step(): Promise<void> {
    const session = this.#session
    const { clock } = session.job
    for (const log of session.logs) {
      if (!log.history.mayLackTombstones || !log.hasCaughtUp || log.stopped !== null) continue
      const gaps = { suspectGaps: log.gapCounts.suspect, endOffset: log.endOffset }
      const plan = entryOf(this.#plans, log, () => ({ ...gaps, dueAt: 0, backOff: new BackOff(REPETITIONS) }))
      if (plan.suspectGaps !== gaps.suspectGaps) Object.assign(plan, gaps)
      if (clock.now() < plan.dueAt) continue

      const hasDeleted = await hasDeletedKeys(session, log, plan.endOffset)
      if (hasDeleted === null) continue
      plan.dueAt = clock.now() + (hasDeleted ? plan.backOff.next() : REPETITIONS.firstMs)
      if (hasDeleted) session.withDeletedKeys.add(log)
      else session.withDeletedKeys.delete(log)
      if (hasDeleted || log.gapCounts.suspect !== plan.suspectGaps) continue
      log.remember({ mayLackTombstones: false })
      await session.storeHistories([log])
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
  const uncopied = new Set<number>()
  let sharedOffset = -1
  let original = (await originals.next()).value
  const skip = (record: StoredRecord) => {
    const isUncopied = record.offset !== sharedOffset && record.offset < endOffset && record.value !== null
    if (isUncopied && log.topicId === ZERO_UUID && uncopied.size <= KEYS_MAX) uncopied.add(hashKey(record))
    else if (uncopied.size > 0) uncopied.delete(hashKey(record))
    return originals.next()
  }
  for await (const copied of read(target.client, copyEnd)) {
    while (original !== null && original.offset < copied.offset) original = (await skip(original)).value
    const isShared = original?.offset === copied.offset && original.timestamp === copied.timestamp
    if (isShared) sharedOffset = copied.offset
    const isOrphan = !isShared && copied.offset < endOffset
    if (!isOrphan || copied.key === null || copied.value === null) adopt(copied)
    else if (orphans.add(hashKey(copied)).size > KEYS_MAX) return true
  }
  for (; original !== null; original = (await skip(original)).value) if (original.offset >= copyEnd) adopt(original)
  return orphans.size + uncopied.size > 0
}

function hashKey({ key }: StoredRecord): number {
  return key === null ? -1 : createHash('sha256').update(key).digest().readUIntBE(0, 6)
}

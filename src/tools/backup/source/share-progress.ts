/**
 * Finds the records that share groups have finished.
 *
 * DescribeShareGroupOffsets returns the stored start offset. A leader, in Kafka as in Ottla, stores an acknowledgement
 * before it moves its start offset, so the stored one is always behind, even if the group has finished everything:
 *
 *   stored start offset                  saved offset                                 end
 *   | acknowledged by the last request   | in delivery | acknowledged | not delivered |
 *
 * We read the ranges from `__share_group_state`. If that fails, we use the lag, which helps only if all records or none
 * are finished. In other cases we save the stored start offset, which may redeliver records but never skips any,
 * and report a problem.
 */

import { ErrorCode, ProtocolError } from '#protocol/errors.js'
import { mapConcurrently } from '../../../base/concurrency.js'
import { partitionOf } from '../../../base/java-order.js'
import { sum, unique } from '../../../base/lists.js'
import { SHARE_TOPIC } from '../../../controller/internal-topics.js'
import { decodeShareRecord, type ShareSnapshot } from '../../../coordinator/share/records.js'
import { coordinatorKeyOf } from '../../../coordinator/share/share-state.js'
import { mergeBatches } from '../../../coordinator/share/state-batches.js'
import { updated } from '../../../coordinator/share/stored-states.js'
import { groupOffsets } from '../../../kafka-client/admin/group-offsets.js'
import type { Client } from '../../../kafka-client/client.js'
import { Consumer } from '../../../kafka-client/consumer.js'
import { Failure, fallback, isTemporary, refusal } from '../../../kafka-client/failure.js'
import { LATEST, listRanges } from '../../../kafka-client/offsets.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { InFlight } from '../../../share-delivery/partition/in-flight.js'
import { describeRedelivery, type Report } from '../../transfer/report.js'
import { mayRedeliver, type SavedGroup, type SavedOffset } from '../../transfer/saved.js'
import type { Partitions } from './partitions.js'

/** The most records to read from `__share_group_state`. More would delay the snapshot too much. */
const STATE_RECORDS_MAX = 500_000
/** The maximum attempts to read the lag. Brokers omit it for leaderless partitions, and before Kafka 4.2. */
const LAG_READINGS_MAX = 3
const REMEDY = `Allow Read on ${SHARE_TOPIC}, or let the group finish its records before the backup.`

/** Adds the delivery states to the offsets of share groups, as far as they can be read. */
export async function addShareProgress(
  partitions: Partitions,
  groups: readonly SavedGroup[],
  report: Report,
): Promise<readonly SavedGroup[]> {
  const { client, signal } = partitions
  let shared: readonly SavedGroup[] = groups.filter(({ type, offsets }) => type === 'share' && offsets.length > 0)
  if (shared.length === 0) return groups
  let outage: string | null = null
  for (const apply of [
    () => client.retrying(() => applyStoredStates(client, shared, signal)),
    () => applyLags(partitions, shared),
  ]) {
    try {
      shared = await apply()
    } catch (error) {
      if (signal.aborted || !(error instanceof Failure || error instanceof ProtocolError)) throw error
      if (isTemporary(error)) outage = error.message
    }
  }
  const saved = new Set(partitions.logs.map(({ name }) => name))
  const remedy = outage === null ? REMEDY : `Its acknowledgements cannot be read: ${outage}`
  for (const { id, offsets } of shared) {
    if (offsets.some(one => !one.deliveries && saved.has(nameOf(one))))
      report.add([{ ...describeRedelivery(id), remedy }])
  }
  const byId = new Map(shared.map(group => [group.id, group]))
  return groups.map(group => byId.get(group.id) ?? group)
}

async function applyStoredStates(client: Client, groups: readonly SavedGroup[], signal: AbortSignal) {
  const names = unique(groups.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)))
  const topics = new Map((await client.metadata([SHARE_TOPIC, ...names])).topics.map(topic => [topic.name, topic]))
  const stateTopic = topics.get(SHARE_TOPIC)
  if (stateTopic?.errorCode !== ErrorCode.NONE) return groups
  const stateKey = (groupId: string, { topic, partition }: SavedOffset): string =>
    coordinatorKeyOf({ groupId, topicId: topics.get(topic)?.topicId ?? '', partition })
  const keys = new Set(groups.flatMap(({ id, offsets }) => offsets.map(one => stateKey(id, one))))
  const states = await readStates(client, keys, stateTopic.partitions.length, signal)
  return groups.map(group => ({
    ...group,
    offsets: group.offsets.map(one => {
      const state = states.get(stateKey(group.id, one))
      if (state === undefined || state.startOffset < 0) return one
      const offset = new InFlight(state.startOffset, state.stateBatches).startOffset
      return { ...one, offset, deliveries: mergeBatches(state.stateBatches, [], offset) }
    }),
  }))
}

/** Replays `__share_group_state` to get the given share partitions' states. Omits any it cannot rebuild. */
async function readStates(client: Client, keys: ReadonlySet<string>, partitionCount: number, signal: AbortSignal) {
  const states = new Map<string, ShareSnapshot>()
  const numbers = unique([...keys].map(key => partitionOf(key, partitionCount)))
  const ranges = await listRanges(
    client,
    numbers.map(partition => ({ topic: SHARE_TOPIC, partition })),
  )
  if (sum(ranges.map(({ start, end }) => end - start)) > STATE_RECORDS_MAX) return states
  const cursors = ranges.map(({ start, ...range }) => ({ ...range, offset: start }))
  // A warning means that records were deleted before we read them, so the replayed states may be wrong.
  let wasPruned = false
  const options = {
    isCommitted: false,
    takesNewPartitions: false,
    signal,
    warn: () => {
      wasPruned = true
    },
  }
  for await (const portions of new Consumer(client, cursors, options).responses()) {
    for await (const { records } of portions) {
      for (const { key, value } of records) {
        const record = decodeShareRecord(key, value)
        if (record === null) throw new ProtocolError(`${SHARE_TOPIC} has a record of an unknown type or version`)
        const id = coordinatorKeyOf(record.shareKey)
        const before = states.get(id)
        const state = record.type === 'snapshot' ? record.snapshot : before && updated(before, record.update)
        if (state && keys.has(id)) states.set(id, state)
        else states.delete(id)
      }
    }
  }
  signal.throwIfAborted()
  if (wasPruned) throw refusal({ errorCode: ErrorCode.OFFSET_NOT_AVAILABLE }, SHARE_TOPIC)
  return states
}

/**
 * Uses the lag to detect share groups that have finished all of their records, or none. The broker does not say which
 * end offset it used for the lag, so we read the end offsets both before and after the lag.
 */
async function applyLags(partitions: Partitions, all: readonly SavedGroup[]): Promise<readonly SavedGroup[]> {
  let groups = all
  for (let count = 0, lacksLag = true; lacksLag && count < LAG_READINGS_MAX; count++) {
    const unknown = new Set(groups.flatMap(({ offsets }) => offsets.filter(one => !one.deliveries).map(nameOf)))
    const logs = partitions.logs.filter(({ name }) => unknown.has(name))
    if (logs.length === 0) break
    const readEnds = async () =>
      new Map([...(await partitions.offsets(logs, LATEST))].map(([log, end]) => [log.name, end]))
    const endsBefore = await readEnds()
    const positions = await mapConcurrently(groups, group => readPositions(partitions.client, group))
    const endsAfter = await readEnds()
    lacksLag = false
    groups = groups.map((group, at) => {
      const offsets = group.offsets.map(one => {
        const [before, after] = [endsBefore.get(nameOf(one)), endsAfter.get(nameOf(one))]
        const position = positions[at]!.get(nameOf(one))
        if (one.deliveries || position === undefined || before === undefined || after === undefined) return one
        const { offset, lag = 0 } = position
        if (after >= before && position.lag === 0) return { ...one, offset: Math.max(offset, before), deliveries: [] }
        const hasFinishedNone = after >= before && offset + lag >= after
        if (hasFinishedNone) return { ...one, offset, deliveries: [] }
        lacksLag ||= position.lag === undefined || after < before
        return one
      })
      return { ...group, offsets }
    })
  }
  return groups
}

/** Reads a share group's start offsets and lags by partition, unless its delivery states are already known. */
async function readPositions(client: Client, group: SavedGroup) {
  const reading = mayRedeliver(group) ? groupOffsets(client, group.id, 'share').read() : Promise.resolve([])
  const positions = await reading.catch(fallback([], ErrorCode.GROUP_ID_NOT_FOUND))
  return new Map(positions.map(one => [nameOf(one), one]))
}

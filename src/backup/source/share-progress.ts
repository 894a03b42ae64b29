/**
 * Finds the records that share groups have finished.
 *
 * DescribeShareGroupOffsets returns the stored start offset. A leader, in Kafka as in Ottla, stores an acknowledgement
 * before it moves its start offset, so the stored one is always behind, even if the group has finished everything:
 *
 *   stored start offset                  saved offset                                 end
 *   | acknowledged by the last request   | in delivery | acknowledged | not delivered |
 *
 * `__share_group_state` has the ranges. If it cannot be read, the lag tells how many records are finished, but not
 * which, so it settles only the cases of all and none. Otherwise the stored start offset stays, and skips no record.
 */
import { ErrorCode } from '#protocol/errors.js'
import { ProtocolError } from '#protocol/protocol-error.js'
import { mapConcurrently } from '../../base/concurrency.js'
import { partitionOf } from '../../base/java-order.js'
import { sum, unique } from '../../base/lists.js'
import { SHARE_TOPIC } from '../../controller/internal-topics.js'
import { coordinatorKeyOf } from '../../coordinator/share/coordinator-key.js'
import { decodeShareRecord, type ShareSnapshot } from '../../coordinator/share/records.js'
import { mergeBatches } from '../../coordinator/share/state-batches.js'
import { updated } from '../../coordinator/share/stored-states.js'
import type { Client } from '../../kafka-client/client.js'
import { Consumer } from '../../kafka-client/consumer.js'
import { Failure } from '../../kafka-client/failure.js'
import { groupOffsets } from '../../kafka-client/group-offsets.js'
import { LATEST, listOffsets, rangesOf } from '../../kafka-client/offsets.js'
import { nameOf } from '../../kafka-client/partitions.js'
import { InFlight } from '../../share-delivery/partition/in-flight.js'
import type { SavedGroup, SavedOffset } from '../format/manifest.js'

/** Coordinators prune their topic every few minutes. Reading more records than this would delay the cut too much. */
const STATE_RECORDS_MAX = 500_000
const ONLINE = { skipsOffline: true }

/** Gives the offsets of share groups their `deliveries`, where the cluster tells them. */
export async function addShareProgress(
  client: Client,
  groups: readonly SavedGroup[],
  signal: AbortSignal,
): Promise<readonly SavedGroup[]> {
  const shared = groups.filter(({ type, offsets }) => type === 'share' && offsets.length > 0)
  if (shared.length === 0) return groups
  const keepOnFailure =
    <T>(known: T) =>
    (error: unknown): T => {
      if (signal.aborted || !(error instanceof Failure || error instanceof ProtocolError)) throw error
      return known
    }
  const stored = await applyStoredStates(client, shared, signal).catch(keepOnFailure(shared))
  const completed = await mapConcurrently(stored, group => applyLag(client, group).catch(keepOnFailure(group)))
  const byId = new Map(completed.map(group => [group.id, group]))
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

/** Replays the partitions of `__share_group_state` that have these keys. A state that is not certain is left out. */
async function readStates(client: Client, keys: ReadonlySet<string>, partitionCount: number, signal: AbortSignal) {
  const states = new Map<string, ShareSnapshot>()
  const numbers = unique([...keys].map(key => partitionOf(key, partitionCount)))
  const ranges = await rangesOf(
    client,
    numbers.map(partition => ({ topic: SHARE_TOPIC, partition })),
    ONLINE,
  )
  if (sum(ranges.map(({ start, end }) => end - start)) > STATE_RECORDS_MAX) return states
  const cursors = ranges.map(({ start, ...range }) => ({ ...range, offset: start }))
  // The consumer warns if records were pruned before it read them. Those may have reset a group to an earlier offset.
  const options = { isCommitted: false, takesNewPartitions: false, signal, warn: () => states.clear() }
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
  return states
}

/** The broker computes the lag from an end offset that it does not tell, so this reads the ends before and after. */
async function applyLag(client: Client, group: SavedGroup): Promise<SavedGroup> {
  const unknown = group.offsets.filter(({ deliveries }) => deliveries === undefined)
  if (unknown.length === 0) return group
  const endsBefore = await listOffsets(client, unknown, LATEST, ONLINE)
  const positions = new Map((await groupOffsets(client, group.id, 'share').read()).map(one => [nameOf(one), one]))
  const endsAfter = await listOffsets(client, unknown, LATEST, ONLINE)
  const offsets = group.offsets.map(one => {
    const [before, after] = [endsBefore.get(nameOf(one)), endsAfter.get(nameOf(one))]
    const position = positions.get(nameOf(one))
    if (position === undefined || before === undefined || after === undefined || after < before) return one
    const { offset, lag = 0 } = position
    if (position.lag === 0) return { ...one, offset: Math.max(offset, before), deliveries: [] }
    const hasFinishedNone = offset + lag >= after
    return hasFinishedNone ? { ...one, offset, deliveries: [] } : one
  })
  return { ...group, offsets }
}

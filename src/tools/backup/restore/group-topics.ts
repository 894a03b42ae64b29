/** Builds the internal topics that hold the offsets of groups, as their coordinators would write them. */

import { buildBatch } from '#protocol/records/build.js'
import { partitionOf } from '../../../base/java-order.js'
import { groupBy, sum } from '../../../base/lists.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { defaultFactorFor } from '../../../config/replica-defaults.js'
import { internalTopic, OFFSETS_TOPIC, SHARE_TOPIC } from '../../../controller/internal-topics.js'
import { offsetRecord } from '../../../coordinator/group/records.js'
import { shareRecords } from '../../../coordinator/group/share/records.js'
import type { ShardRecord } from '../../../coordinator/shard-machine.js'
import { snapshotRecord } from '../../../coordinator/share/records.js'
import { coordinatorKeyOf } from '../../../coordinator/share/share-state.js'
import type { Random } from '../../../runtime/ports.js'
import { InFlight } from '../../../share-delivery/partition/in-flight.js'
import type { SavedGroup } from '../../transfer/saved.js'
import type { RestoredPartition, UnplacedTopic } from './plan-types.js'

const INT32_MAX = 2 ** 31 - 1
const BATCH_BYTES = 64 * 1024
/** The initial group epoch and state epoch of a share group. */
const SHARE_EPOCH = 1
/**
 * The expiry time of restored offsets. An expiry based on the backup's time might have passed already, and one based on
 * the current time would differ between replicas.
 */
const NEVER = Number.MAX_SAFE_INTEGER

export interface GroupPlace {
  readonly broker: BrokerConfig
  readonly brokerCount: number
  readonly topicIds: ReadonlyMap<string, string>
  readonly timeMs: number
  readonly random: Random
}

/** A record, and the text whose hash selects its partition. */
type Routed = readonly [route: string, record: ShardRecord]

/** Builds `__consumer_offsets` and `__share_group_state`. A topic that would be empty is left out. */
export function buildGroupTopics(groups: readonly SavedGroup[], place: GroupPlace): UnplacedTopic[] {
  const withOffsets = groups.filter(({ offsets }) => offsets.length > 0)
  const records = {
    [OFFSETS_TOPIC]: withOffsets.flatMap(group =>
      (group.type === 'share' ? shareGroupRecords : offsetRecords)(group, place).map((one): Routed => [group.id, one]),
    ),
    [SHARE_TOPIC]: withOffsets.flatMap(group => (group.type === 'share' ? shareStateRecords(group, place) : [])),
  }
  return Object.entries(records).flatMap(([name, routed]) =>
    routed.length === 0 ? [] : buildTopic(name, routed, place),
  )
}

/** Builds a group's offset records. They create an empty group, which members of any protocol may join. */
function offsetRecords({ id, offsets }: SavedGroup, { topicIds, timeMs }: GroupPlace): ShardRecord[] {
  return offsets.map(({ topic, partition, offset, metadata }) => {
    // Drop the leader epoch, so that consumers do not validate their position against the old cluster's epochs.
    const value = { offset, leaderEpoch: -1, metadata, commitTimestampMs: timeMs, expireTimestampMs: NEVER }
    return offsetRecord(id, topic, partition, { ...value, topicId: topicIds.get(topic)! })
  })
}

function shareGroupRecords({ id: groupId, offsets }: SavedGroup, { topicIds }: GroupPlace): ShardRecord[] {
  const initializedTopics = [...groupBy(offsets, ({ topic }) => topic)].map(([topicName, ofTopic]) => ({
    topicId: topicIds.get(topicName)!,
    topicName,
    partitions: ofTopic.map(({ partition }) => partition),
  }))
  return [
    shareRecords.record('epoch', { groupId }, { epoch: SHARE_EPOCH, metadataHash: 0n }),
    shareRecords.record('partitions', { groupId }, { initializingTopics: [], initializedTopics, deletingTopics: [] }),
  ]
}

function shareStateRecords({ id: groupId, offsets }: SavedGroup, { topicIds, timeMs }: GroupPlace): Routed[] {
  return offsets.map(({ topic, partition, offset, deliveries = [] }) => {
    const key = { groupId, topicId: topicIds.get(topic)!, partition }
    const epochs = { snapshotEpoch: 0, stateEpoch: SHARE_EPOCH, leaderEpoch: 0 }
    const deliveryCompleteCount = Math.min(new InFlight(offset, deliveries).completeCount, INT32_MAX)
    const state = { startOffset: offset, deliveryCompleteCount, stateBatches: deliveries }
    const snapshot = { ...epochs, ...state, createTimestamp: timeMs, writeTimestamp: timeMs }
    return [coordinatorKeyOf(key), snapshotRecord(key, snapshot)]
  })
}

function buildTopic(
  name: string,
  routed: readonly Routed[],
  { broker, brokerCount, timeMs, random }: GroupPlace,
): UnplacedTopic {
  const { numPartitions, replicationFactor, configs } = internalTopic(name, broker, defaultFactorFor(brokerCount))
  const byPartition = groupBy(routed, ([route]) => partitionOf(route, numPartitions))
  const partitions = Array.from({ length: numPartitions }, (_, partition) =>
    partitionWith(byPartition.get(partition)?.map(([, record]) => record) ?? [], timeMs),
  )
  const options = new Map(configs.map(({ name, value }) => [name, value!]))
  return { name, id: random.uuid(), options, replicationFactor: Math.min(replicationFactor, brokerCount), partitions }
}

function partitionWith(records: readonly ShardRecord[], timestamp: number): RestoredPartition {
  const batches: Buffer[] = []
  for (let first = 0, end = 0; first < records.length; first = end) {
    for (let bytes = 0; end < records.length && bytes < BATCH_BYTES; end++) {
      bytes += (records[end]!.key?.length ?? 0) + (records[end]!.value?.length ?? 0)
    }
    const some = records.slice(first, end).map(({ key, value }) => ({ key, value, timestamp }))
    batches.push(buildBatch({ baseOffset: first, partitionLeaderEpoch: 0, records: some }))
  }
  const bytes = sum(batches.map(({ length }) => length))
  return { startOffset: 0, endOffset: records.length, leaderEpoch: 0, bytes, batches }
}

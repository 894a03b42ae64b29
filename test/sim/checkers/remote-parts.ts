import { ErrorCode } from '#protocol/errors.js'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { listed } from '../client/reader.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'
import type { PartitionHistory } from './history.js'

const MAX_TIMESTAMP = -3

/**
 * A replica that has copied only the local part must know the epochs and the producers of the remote part too, because
 * it may become the leader. Call when it is in sync. Returns what it lacks, or null. Rejects with PeerError.
 */
export async function findForgotten(
  { logs, damage }: World,
  client: ClusterClient,
  node: SimNode,
  { name, topic, partition, deletedEnd }: PartitionHistory,
): Promise<string | null> {
  const topics = [{ name: topic, partitionIndexes: [partition] }]
  const answer = await client.askAt({ host: node.hostName, port: 9092 }, DescribeProducers, 0, { topics })
  const { errorCode, activeProducers } = answer.topics[0]!.partitions[0]!
  const log = node.logOf(topic, partition)
  if (errorCode !== ErrorCode.NONE || log === undefined) return `node ${node.id} does not serve ${name}`
  await log.prepareEpochs()
  const epochs = log.epochEntries()
  const start = Math.max(deletedEnd, log.logStartOffset)
  const batches = (logs.log(node.id, name)?.history() ?? []).filter(({ baseOffset }) => baseOffset >= start)
  for (const { baseOffset, leaderEpoch, producerId } of batches) {
    const epoch = epochs.findLast(([, first]) => first <= baseOffset)?.[0]
    if (epoch !== leaderEpoch)
      return `node ${node.id} has epoch ${epoch} for ${baseOffset} of ${name}, not ${leaderEpoch}`
    // Skip the producer check if any replica has had a damaged producer snapshot. That replica forgets the producers of
    // tiered records, which only snapshots list. Other replicas may forget them too, because they download their
    // snapshots from tiered storage.
    if (damage.hasDamagedSnapshot(name)) continue
    if (producerId < 0 || activeProducers.some(each => each.producerId === producerId)) continue
    return `node ${node.id} does not know producer ${producerId}, who wrote offset ${baseOffset} of ${name}`
  }
  return null
}

/**
 * Looks up a time and the largest timestamp in a partition that nobody writes to. All records of a batch have the same
 * timestamp. Returns the first wrong answer, or null. Rejects with PeerError.
 */
export async function findWrongLookup(
  { logs, nodes }: World,
  client: ClusterClient,
  { name, topic, partition }: PartitionHistory,
): Promise<string | null> {
  await client.refresh([topic])
  const leader = client.place(topic, partition)?.leaderId ?? -1
  const start = nodes[leader - 1]?.logOf(topic, partition)?.logStartOffset
  if (start === undefined) return `${name} has no leader`
  const batches = (logs.log(leader, name)?.history() ?? []).filter(({ lastOffset }) => lastOffset >= start)
  if (batches.length === 0) return null
  const time = client.random.pick(batches).maxTimestamp
  const expected = Math.max(start, batches.find(({ maxTimestamp }) => maxTimestamp >= time)!.baseOffset)
  const found = await listed(client, topic, partition, leader, time)
  if (found !== expected) return `time ${time} of ${name} is found at offset ${found} instead of ${expected}`
  // As in Kafka, a segment keeps the largest timestamp of records that DeleteRecords has removed from it.
  if (start > 0) return null
  const largest = Math.max(...batches.map(({ maxTimestamp }) => maxTimestamp))
  const offset = await listed(client, topic, partition, leader, MAX_TIMESTAMP)
  if (batches.some(each => each.baseOffset === offset && each.maxTimestamp === largest)) return null
  return `the largest timestamp of ${name} is found at offset ${offset}, which does not have ${largest}`
}

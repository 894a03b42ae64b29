/** The requests of a mirror to the leaders of its source. None is retried: the callers begin again. */
import { ErrorCode } from '#protocol/errors.js'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { OffsetForLeaderEpoch } from '#protocol/messages/offset-for-leader-epoch.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { allFinished } from '../../../base/concurrency.js'
import type { Client } from '../../../kafka-client/client.js'
import { checked, isTemporary, nullIfFailure } from '../../../kafka-client/failure.js'
import {
  type FetchLimits,
  type FetchPosition,
  fetchFromLeader,
  type LeaderTransport,
  listFromLeader,
} from '../../../kafka-client/leader-requests.js'
import { byLeader, nameOf } from '../../../kafka-client/partitions.js'
import type { PartitionWithLeader } from '../../../kafka-client/transport.js'

type SourcePartition = Omit<FetchPosition, 'offset'>

export function positionAt({ topic, topicId, partition, leader, leaderEpoch = -1 }: SourcePartition, offset: number) {
  return { topic, topicId, partition, leader, leaderEpoch, offset }
}

/** Fetches on a connection that may wait, and by topic id, so that a re-created topic cannot answer. */
export function longPoll(client: Client, positions: readonly FetchPosition[], limits: FetchLimits) {
  const name = positions.some(({ topicId }) => topicId === ZERO_UUID) ? 'MirrorFetchByName' : 'MirrorFetch'
  const transport: LeaderTransport = {
    toLeader: (led, api, request) => client.toLeader(led, { ...api, name }, request),
  }
  return fetchFromLeader(transport, positions, limits)
}

/** Lists the offsets at EARLIEST or LATEST, in the order of `partitions`. Rejects unless all leaders answer. */
export async function listAll(
  client: Client,
  partitions: readonly PartitionWithLeader[],
  at: number,
  isStable = false,
) {
  const offsets = new Map<PartitionWithLeader, number>()
  const list = async (led: readonly PartitionWithLeader[]) => {
    for (const [index, { errorCode, offset }] of (await listFromLeader(client, led, at, isStable)).entries()) {
      if (offset < 0 || errorCode !== ErrorCode.NONE) {
        checked({ errorCode: errorCode || ErrorCode.OFFSET_NOT_AVAILABLE }, nameOf(led[index]!))
      }
      offsets.set(led[index]!, offset)
    }
  }
  await allFinished(byLeader(partitions).map(list))
  return partitions.map(one => offsets.get(one)!)
}

/** The offset at which a leader epoch ends, or -1 if the source does not tell. */
export async function findEpochEnd(client: Client, led: PartitionWithLeader, leaderEpoch: number): Promise<number> {
  const { topic, partition, leaderEpoch: currentLeaderEpoch = -1 } = led
  const request = { replicaId: -1, topics: [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch }] }] }
  try {
    const found = (await client.toLeader([led], OffsetForLeaderEpoch, request)).topics[0]?.partitions[0]
    return found === undefined ? -1 : checked(found, nameOf(led)).endOffset
  } catch (error) {
    return unlessTemporary(error) ?? -1
  }
}

/** When each producer last wrote to the partition. It is Infinity while the producer's transaction is open. */
export async function findIdleTimes(client: Client, led: PartitionWithLeader): Promise<Map<number, number>> {
  const request = { topics: [{ name: led.topic, partitionIndexes: [led.partition] }] }
  try {
    const found = (await client.toLeader([led], DescribeProducers, request)).topics[0]?.partitions[0]
    const producers = found === undefined ? [] : checked(found, nameOf(led)).activeProducers
    return new Map(producers.map(one => [one.producerId, one.currentTxnStartOffset < 0 ? one.lastTimestamp : Infinity]))
  } catch (error) {
    return unlessTemporary(error) ?? new Map()
  }
}

function unlessTemporary(error: unknown): null {
  if (isTemporary(error)) throw error
  return nullIfFailure(error)
}

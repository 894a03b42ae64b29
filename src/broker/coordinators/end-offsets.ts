import { ErrorCode } from '#protocol/errors.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import type { Assignment } from '../../coordinator/group/assignors/assignor.js'
import type { ByPartition, EndOffset } from '../../coordinator/group/share/share-groups.js'
import { type MetadataImage, NO_LEADER, type TopicImage } from '../../metadata/image.js'
import type { OwnRequests } from '../network/own-requests.js'

const LATEST = -1
const CONSUMER = -1

/** Fetches high watermarks or last stable offsets from the partition leaders, for a share group's lag or start. */
export async function fetchEndOffsets(
  partitions: Assignment,
  image: MetadataImage,
  requests: Pick<OwnRequests, 'call'>,
  isReadCommitted = false,
): Promise<ByPartition<EndOffset>> {
  const ends = new Map<string, Map<number, EndOffset>>()
  const byLeader = new Map<number, Map<TopicImage, Set<number>>>()

  for (const [topicId, indexes] of partitions) {
    const topic = image.topics.byId(topicId)
    ends.set(topicId, new Map())
    for (const index of indexes) {
      const leader = topic?.partitions[index]?.leader ?? NO_LEADER
      // Start with an error as the default. The leader's response overwrites it.
      const errorCode = leader === NO_LEADER ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.NETWORK_EXCEPTION
      ends.get(topicId)!.set(index, { errorCode, offset: -1 })
      if (leader === NO_LEADER) continue
      const led = byLeader.get(leader) ?? new Map<TopicImage, Set<number>>()
      byLeader.set(leader, led.set(topic!, (led.get(topic!) ?? new Set<number>()).add(index)))
    }
  }

  const calls = Array.from(byLeader, async ([leader, led]) => {
    const topics = Array.from(led, ([{ name }, indexes]) => ({
      name,
      partitions: Array.from(indexes, partitionIndex => ({ partitionIndex, timestamp: LATEST })),
    }))
    const byName = new Map(Array.from(led.keys(), ({ id, name }) => [name, ends.get(id)!]))
    const request = { replicaId: CONSUMER, isolationLevel: isReadCommitted ? 1 : 0, topics }
    for (const topic of (await requests.call(leader, ListOffsets, request)).topics) {
      for (const { partitionIndex, errorCode, offset } of topic.partitions) {
        byName.get(topic.name)?.set(partitionIndex, { errorCode: errorCode as ErrorCode, offset })
      }
    }
  })

  await Promise.allSettled(calls)
  return ends
}

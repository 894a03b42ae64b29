import { mapConcurrently } from '../../../base/concurrency.js'
import { unique } from '../../../base/lists.js'
import type { GroupView } from '../../../kafka-client/admin/described-group.js'
import { InFlight } from '../../../share-delivery/partition/in-flight.js'
import type { GroupOffset } from './data-types.js'
import { committedOffsets, describeGroup, shareLags } from './group-requests.js'
import type { Operation } from './operation.js'
import { type PartitionRequests, partitionsOf } from './partition-requests.js'

/** Returns a group's offset and lag in each partition of its topics. The list is empty if the group does not exist. */
export function groupOffsets(operation: Operation, groupId: string): Promise<GroupOffset[]> {
  return operation.retry(async () => {
    const group = await describeGroup(operation, groupId)
    return group === null ? [] : await readOffsets(operation, groupId, group)
  })
}

/**
 * Returns a group's offset and lag in each partition of the topics that it subscribes to or has offsets for. May throw
 * NotYet.
 */
export async function readOffsets(operation: Operation, groupId: string, group: GroupView): Promise<GroupOffset[]> {
  const isShare = group.type === 'share'
  const known = await (isShare ? shareLags : committedOffsets)(operation, groupId)
  const names = unique([...group.subscribed, ...known.keys()]).sort()
  const topics = names.flatMap(name => operation.image.topics.byName(name) ?? [])
  const partitions = topics.flatMap(topic => partitionsOf(operation, topic))
  return await mapConcurrently(partitions, async each => {
    const [topic, partition] = [each.topic.name, each.index]
    const stored = known.get(topic)?.get(partition) ?? null
    const share = isShare && stored !== null ? await readShareState(each, groupId) : null
    const offset = share?.startOffset ?? stored
    const [start, end] = [await each.offset('start'), await each.offset('end')]
    const lag = Math.max(0, end - Math.max(offset ?? 0, start) - (share?.completeCount ?? 0))
    return { topic, partition, offset, end, lag }
  })
}

/**
 * Loads a share partition's state from the share coordinator, as a partition leader does. We need the whole state,
 * because the stored start offset does not reflect the latest acknowledgements.
 */
async function readShareState({ operation, topic, index, name }: PartitionRequests, groupId: string) {
  const broker = operation.nodes.flatMap(({ parts }) => parts!.broker ?? [])[0]
  if (broker === undefined) throw operation.error('only a node with the role broker can read a share group')
  const key = { groupId, topicId: topic.id, partition: index }
  const reading = broker.shareState.client.read(key, topic.partitions[index]!.leaderEpoch)
  const state = await operation.response(reading, 'the share coordinator')
  operation.expect(state, name)
  return new InFlight(state.startOffset, state.stateBatches)
}

/* What an operator can ask the coordinator of a group. All functions reject with Unavailable. */
import { ErrorCode } from '#protocol/errors.js'
import { DescribeShareGroupOffsets } from '#protocol/messages/describe-share-group-offsets.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import type { OwnershipChecker } from '../../checkers/ownership.js'
import { QUEUE_TOPIC } from '../../group-plan.js'
import type { CoordinatorLink } from './coordinator-link.js'

/** The type and state of the group, if the coordinator has it. */
export async function listGroup(link: CoordinatorLink) {
  const { errorCode, groups } = await link.ask(ListGroups, 5, { statesFilter: [], typesFilter: [] })
  link.expectNoError('ListGroups', link.isCurrent ? errorCode : ErrorCode.NOT_COORDINATOR)
  return groups.find(({ groupId }) => groupId === link.groupId)
}

/** Compares the offsets of the group with the commits of its members. */
export async function checkOffsets(link: CoordinatorLink, checker: OwnershipChecker): Promise<void> {
  const floors = checker.floors()
  const { isCurrent, groupId } = link
  const { groups } = await link.ask(OffsetFetch, 9, { groups: [{ groupId, topics: null }] })
  link.expectNoError('OffsetFetch', groups[0]!.errorCode)
  if (!isCurrent) return
  const offsets = new Map([...floors.keys()].map(partition => [partition, -1]))
  for (const { name, partitions } of groups[0]!.topics) {
    for (const { partitionIndex, committedOffset, errorCode } of partitions) {
      link.expectNoError('OffsetFetch', errorCode)
      offsets.set(`${name}-${partitionIndex}`, committedOffset)
    }
  }
  for (const [partition, offset] of offsets) checker.fetched(partition, offset, floors.get(partition))
}

/** The start offset and lag of a share group in the partitions of the queue, without those that have an error. */
export async function shareOffsets(link: CoordinatorLink, partitions: number[]) {
  const topics = [{ topicName: QUEUE_TOPIC, partitions }]
  const { groups } = await link.ask(DescribeShareGroupOffsets, 1, { groups: [{ groupId: link.groupId, topics }] })
  link.expectNoError('DescribeShareGroupOffsets', groups[0]!.errorCode)
  return groups[0]!.topics.flatMap(topic => topic.partitions).filter(({ errorCode }) => errorCode === ErrorCode.NONE)
}

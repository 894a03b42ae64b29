/** Reads and changes the offsets of groups: committed offsets, or the start offsets of a share group. */

import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { DeleteShareGroupOffsets } from '#protocol/messages/delete-share-group-offsets.js'
import { DescribeShareGroupOffsets } from '#protocol/messages/describe-share-group-offsets.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetDelete } from '#protocol/messages/offset-delete.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import type { ResponseOutputOf } from '#protocol/schema.js'
import { unique } from '../../base/lists.js'
import type { Client } from '../client.js'
import type { ApiOutcome } from '../failure.js'
import { byTopic, inOrder, type TopicPartition } from '../partitions.js'

export interface Committed extends TopicPartition {
  readonly offset: number
  /** For share groups only: the number of unacknowledged records, as the broker counts them. */
  readonly lag?: number
}

export interface GroupOffsetStore {
  read(): Promise<Committed[]>
  /** Sets the offsets. The coordinator refuses while the group has members. */
  write(offsets: readonly Committed[]): Promise<void>
  /** Deletes offsets. Pass all partitions of each topic, because a share group deletes only by topic. */
  remove(partitions: readonly TopicPartition[]): Promise<void>
}

const partitionsOf = (topics: readonly { readonly partitions: readonly ApiOutcome[] }[]) =>
  topics.flatMap(({ partitions }) => partitions)

export function groupOffsets(client: Client, groupId: string, type = 'classic'): GroupOffsetStore {
  return type === 'share' ? startOffsets(client, groupId) : committedOffsets(client, groupId)
}

/** Reads all committed offsets of a group from its coordinator, with their metadata. */
export async function fetchOffsets(client: Client, groupId: string) {
  const request = buildOffsetFetch([groupId])
  const response = await client.toCoordinator(groupId, OffsetFetch, request, all => outcomesOf(all.groups[0] ?? all))
  return response.groups[0] ?? response
}

/** Commits offsets for a group that has no members. Rejects if a partition has an error that is not in `ignored`. */
export async function commitOffsets<T extends Committed>(
  client: Client,
  groupId: string,
  offsets: readonly T[],
  metadataOf?: (offset: T) => string,
  ignored: readonly number[] = [],
): Promise<void> {
  await client.toCoordinator(groupId, OffsetCommit, buildOffsetCommit(groupId, offsets, metadataOf), response =>
    partitionsOf(response.topics).filter(({ errorCode }) => !ignored.includes(errorCode)),
  )
}

function committedOffsets(client: Client, groupId: string): GroupOffsetStore {
  return {
    read: async () => committedOf(await fetchOffsets(client, groupId)),
    write: offsets => commitOffsets(client, groupId, offsets),
    async remove(partitions) {
      const topics = byTopic(partitions, ({ partition }) => ({ partitionIndex: partition }))
      await client.toCoordinator(groupId, OffsetDelete, { groupId, topics }, response => [
        response,
        ...partitionsOf(response.topics),
      ])
    },
  }
}

function startOffsets(client: Client, groupId: string): GroupOffsetStore {
  return {
    async read() {
      const request = { groups: [{ groupId, topics: null }] }
      const { groups } = await client.toCoordinator(groupId, DescribeShareGroupOffsets, request, response =>
        response.groups.flatMap(outcomesOf),
      )
      return startOffsetsOf(groups[0]!)
    },
    async write(offsets) {
      const request = buildAlterStartOffsets(groupId, offsets)
      await client.toCoordinator(groupId, AlterShareGroupOffsets, request, response => [
        response,
        ...partitionsOf(response.responses),
      ])
    },
    async remove(partitions) {
      const topics = unique(partitions.map(({ topic }) => topic)).map(topicName => ({ topicName }))
      await client.toCoordinator(groupId, DeleteShareGroupOffsets, { groupId, topics }, response => [
        response,
        ...response.responses,
      ])
    },
  }
}

/** Builds an OffsetFetch request for any version. Versions before 8 send only the first group. */
export function buildOffsetFetch(names: readonly string[]) {
  return { groupId: names[0]!, topics: null, groups: names.map(groupId => ({ groupId, topics: null })) }
}

/** Builds an OffsetCommit request for a client that is not a group member. The offsets carry no leader epochs. */
export function buildOffsetCommit<T extends Committed>(
  groupId: string,
  offsets: readonly T[],
  metadataOf: (offset: T) => string = () => '',
) {
  const topics = byTopic(offsets, one => ({
    partitionIndex: one.partition,
    committedOffset: one.offset,
    committedMetadata: metadataOf(one),
  }))
  return { groupId, memberId: '', topics }
}

export function buildAlterStartOffsets(groupId: string, offsets: readonly Committed[]) {
  const named = byTopic(offsets, ({ partition, offset }) => ({ partitionIndex: partition, startOffset: offset }))
  return { groupId, topics: named.map(({ name, partitions }) => ({ topicName: name, partitions })) }
}

export function outcomesOf(group: ApiOutcome & { readonly topics: Parameters<typeof partitionsOf>[0] }): ApiOutcome[] {
  return [group, ...partitionsOf(group.topics)]
}

export function committedOf({ topics }: Pick<ResponseOutputOf<typeof OffsetFetch>, 'topics'>): Committed[] {
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.map(one => ({ topic: name, partition: one.partitionIndex, offset: one.committedOffset })),
  )
  return inOrder(all.filter(({ offset }) => offset >= 0))
}

export function startOffsetsOf(
  group: ResponseOutputOf<typeof DescribeShareGroupOffsets>['groups'][number],
): Committed[] {
  const all = group.topics.flatMap(({ topicName, partitions }) =>
    partitions.map(({ partitionIndex, startOffset, lag }) => ({
      topic: topicName,
      partition: partitionIndex,
      offset: startOffset,
      ...(lag < 0 ? {} : { lag }),
    })),
  )
  return inOrder(all.filter(({ offset }) => offset >= 0))
}

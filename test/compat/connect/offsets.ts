import assert from 'node:assert/strict'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { askAddress } from '../../support/cluster-client.js'
import { eventually } from '../../support/wait.js'

/** Returns host:port of the coordinator of a group. */
function coordinatorOf(bootstrap: string, group: string): Promise<string> {
  return eventually(async () => {
    const [address = ''] = bootstrap.split(',')
    const { errorCode, host, port } = await askAddress(address, FindCoordinator, { key: group, coordinatorKeys: [] }, 3)
    assert.equal(errorCode, 0)
    return `${host}:${port}`
  })
}

/** Commits an offset for each partition of a topic, for a group without members. */
export async function commitOffsets(
  bootstrap: string,
  group: string,
  topic: string,
  offsets: readonly number[],
): Promise<void> {
  const address = await coordinatorOf(bootstrap, group)
  const partitions = offsets.map((committedOffset, partitionIndex) => ({
    partitionIndex,
    committedOffset,
    committedMetadata: null,
  }))
  const topics = [{ name: topic, topicId: '', partitions }]
  const request = { groupId: group, generationIdOrMemberEpoch: -1, memberId: '', topics }
  const response = await askAddress(address, OffsetCommit, request, 8)
  const errors = response.topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  assert.deepEqual(new Set(errors), new Set([0]))
}

/** Returns the committed offset of each partition, -1 if there is none. */
export async function committedOffsets(
  bootstrap: string,
  group: string,
  topic: string,
  partitions: number,
): Promise<number[]> {
  const address = await coordinatorOf(bootstrap, group)
  const partitionIndexes = Array.from({ length: partitions }, (_, partition) => partition)
  const request = { groupId: group, topics: [{ name: topic, partitionIndexes }], groups: [] }
  const response = await askAddress(address, OffsetFetch, request, 7)
  const offsets = new Map(
    response.topics[0]?.partitions.map(({ partitionIndex, committedOffset }) => [partitionIndex, committedOffset]),
  )
  return partitionIndexes.map(partition => offsets.get(partition) ?? -1)
}

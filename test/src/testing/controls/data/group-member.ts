import assert from 'node:assert/strict'
import { messageCodec } from '#protocol/codec.js'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '#protocol/consumer-protocol.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { SyncGroup } from '#protocol/messages/sync-group.js'
import { Writer } from '#protocol/writer.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { until } from '../../../../support/wait.js'

/** Becomes the only member of a group, with partition 0 of a topic. A static member needs no open connection. */
export async function joinAlone(address: string, groupId: string, topic: string) {
  const metadata = encodeVersion0(writer =>
    messageCodec(ConsumerProtocolSubscription, 0).write(writer, { topics: [topic] }),
  )
  const assignedPartitions = [{ topic, partitions: [0] }]
  const assignment = encodeVersion0(writer =>
    messageCodec(ConsumerProtocolAssignment, 0).write(writer, { assignedPartitions }),
  )
  await askAddress(address, FindCoordinator, { coordinatorKeys: [groupId] })
  const group = { groupId, groupInstanceId: 'only', protocolType: 'consumer' }
  const join = {
    ...group,
    memberId: '',
    sessionTimeoutMs: 300_000,
    rebalanceTimeoutMs: 300_000,
    protocols: [{ name: 'range', metadata }],
  }
  const { memberId, generationId } = await until(
    () => askAddress(address, JoinGroup, join),
    ({ errorCode }) => errorCode === 0,
  )
  const sync = { ...group, memberId, generationId, protocolName: 'range', assignments: [{ memberId, assignment }] }
  assert.equal((await askAddress(address, SyncGroup, sync)).errorCode, 0)
  const commit = async (committedOffset: number): Promise<void> => {
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }]
    const response = await askAddress(
      address,
      OffsetCommit,
      { ...group, memberId, generationIdOrMemberEpoch: generationId, topics },
      8,
    )
    assert.equal(response.topics[0]!.partitions[0]!.errorCode, 0)
  }
  return { memberId, commit }
}

export function encodeVersion0(write: (writer: Writer) => void): Buffer {
  const writer = new Writer()
  writer.int16(0)
  write(writer)
  return Buffer.concat(writer.finish())
}

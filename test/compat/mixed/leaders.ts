import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { askAddress } from '../../support/cluster-client.js'
import { eventually } from '../../support/wait.js'
import { type MixedCluster, SETTLE_MS } from './mixed-cluster.js'

const PREFERRED = 0

/** Rotates the replicas of each partition until the chosen one is first, elects it, and waits until all brokers know. */
export async function moveLeaders(
  cluster: MixedCluster,
  names: readonly string[],
  choose: (topic: string, replicas: readonly number[]) => number,
): Promise<void> {
  const moved = await Promise.all(
    names.map(async name => {
      const partitions = (await cluster.partitions(name)).map(({ partition: partitionIndex, replicas }) => {
        const first = replicas.indexOf(choose(name, replicas))
        assert.ok(first >= 0, `the replicas of ${name}-${partitionIndex} are ${replicas}`)
        return { partitionIndex, replicas: [...replicas.slice(first), ...replicas.slice(0, first)] }
      })
      return { name, partitions }
    }),
  )
  const through = cluster.brokers[0]!.address
  const reassigned = await askAddress(through, AlterPartitionReassignments, { topics: moved })
  const codes = reassigned.responses.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  assert.deepEqual(new Set([reassigned.errorCode, ...codes]), new Set([ErrorCode.NONE]), JSON.stringify(reassigned))
  const topicPartitions = moved.map(({ name: topic, partitions }) => {
    return { topic, partitions: partitions.map(({ partitionIndex }) => partitionIndex) }
  })
  await eventually(async () => {
    await askAddress(through, ElectLeaders, { electionType: PREFERRED, topicPartitions })
    for (const { address } of cluster.brokers) {
      for (const { name, partitions } of moved) {
        const leaders = (await cluster.partitions(name, address)).map(({ leader }) => leader)
        const expected = partitions.map(({ replicas }) => replicas[0])
        assert.deepEqual(leaders, expected, `leaders of ${name} through ${address}`)
      }
    }
  }, SETTLE_MS)
}

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NO_PARTITION_CHANGE } from '#src/metadata/state/partition-state.js'
import { restartCause, truncationCause } from '#src/repair/set-aside/causes.js'
import { batchOf, produceTo, settingWithTopic } from '../../handlers/replica-support.js'
import { pretendHighWatermark } from '../../replication/partition/support.js'

/** Broker 1 has four records, and knows that two are committed. */
async function withRecords() {
  const { broker, client, partition } = await settingWithTopic(1, { replicas: [1, 2], isr: [1] })
  for (const value of 'abcd') produceTo(client, batchOf([value]))
  pretendHighWatermark(partition, 2)
  /** The broker sees the election and the recovery of the leader in one step, with the next change. */
  const missUncleanElection = (): void => {
    for (const change of [{ leader: 2, isr: [2], leaderRecoveryState: 1 }, { leaderRecoveryState: 0 }]) {
      const value = { ...NO_PARTITION_CHANGE, topicId: partition.topic.id, partitionId: 0, ...change }
      broker.metadata.replay({ type: 'PartitionChangeRecord', version: 2, value: value as never })
    }
  }
  const kindsAt = (...offsets: number[]) => offsets.map(offset => truncationCause(partition, 1, offset, 0)?.kind)
  return { broker, partition, missUncleanElection, kindsAt }
}

test('an ordinary failover raises no alarm, unless committed records go', async () => {
  const { broker, partition, kindsAt } = await withRecords()
  broker.changePartition('t', 0, { leader: 2, isr: [1, 2] })
  assert.deepEqual(kindsAt(1, 2), ['loss', undefined])
  broker.changePartition('t', 0, { isr: [2] })
  assert.deepEqual(kindsAt(1, 2), ['loss', 'precaution'])
  assert.equal(restartCause(partition, 0), null)
})

test('a log that drops everything is kept, but raises no alarm if nothing was known to be committed', async () => {
  const { broker, partition, kindsAt } = await withRecords()
  broker.changePartition('t', 0, { leader: 2, isr: [1, 2] })
  pretendHighWatermark(partition, 0)
  assert.deepEqual(kindsAt(0), ['precaution'])
  broker.changePartition('t', 0, { isr: [2] })
  assert.deepEqual(kindsAt(0), ['precaution'])
  pretendHighWatermark(partition, 1)
  assert.deepEqual(kindsAt(0), ['loss'])
})

test('after an unclean election each truncation is a loss, until the replica is in sync again', async () => {
  const { broker, partition, missUncleanElection, kindsAt } = await withRecords()
  missUncleanElection()
  broker.changePartition('t', 0, { leader: 2 })
  assert.deepEqual(kindsAt(3, 2), ['loss', 'loss'])
  assert.equal(restartCause(partition, 0)?.kind, 'precaution')
  assert.ok(broker.metadata.copy().topics.isPassedOver(partition.topic.id, 0, 1))
  broker.changePartition('t', 0, { isr: [1, 2] })
  broker.changePartition('t', 0, { isr: [2] })
  assert.deepEqual(kindsAt(3), ['precaution'])
})

test('a reassigned replica is kept only after an unclean election', async () => {
  for (const isUnclean of [false, true]) {
    const { broker, partition, missUncleanElection } = await withRecords()
    if (isUnclean) missUncleanElection()
    broker.changePartition('t', 0, { leader: 2, isr: [2], replicas: [2] })
    const kept = partition.directory.setAside.entries.map(({ kind, endOffset }) => [kind, endOffset])
    assert.deepEqual(kept, isUnclean ? [['loss', 4]] : [])
  }
})

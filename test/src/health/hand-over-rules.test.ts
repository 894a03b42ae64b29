import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasEnoughOthers, mayLeave, mustReturn, type ReplicaMetadata } from '#src/health/hand-over-rules.js'
import { DirectoryId } from '#src/metadata/directory-id.js'
import type { ClusterImage, PartitionImage } from '#src/metadata/image.js'

const { LOST } = DirectoryId

/** The replica on broker 1 of three. */
function viewOf(image: Partial<PartitionImage>, { isUnclean = false, stopping = -1 } = {}): ReplicaMetadata {
  const broker = (id: number) => ({ fenced: false, inControlledShutdown: id === stopping, directories: ['d'] })
  const usual = { replicas: [1, 2, 3], directories: ['d', 'd', 'd'], leader: 1, isr: [1, 2], elr: [], lastKnownElr: [] }
  return {
    nodeId: 1,
    cluster: { broker } as unknown as ClusterImage,
    image: { ...usual, ...image } as PartitionImage,
    config: { minInsyncReplicas: 2, uncleanLeaderElectionEnable: isUnclean },
  }
}

test('a replica leaves only if another in-sync replica can lead', () => {
  assert.equal(mayLeave(viewOf({})), true)
  const last = [
    viewOf({ isr: [1] }),
    viewOf({}, { stopping: 2 }),
    viewOf({ directories: ['d', LOST, 'd'] }),
    viewOf({ leader: -1, isr: [], elr: [1] }),
  ]
  for (const view of last) assert.equal(mayLeave(view), false)
})

test('a replica stays where an unclean election could follow', () => {
  assert.equal(mayLeave(viewOf({}, { isUnclean: true })), false)
  assert.equal(mayLeave(viewOf({ isr: [1, 2, 3] }, { isUnclean: true })), true)
})

test('a follower stays in an ISR of the minimum size', () => {
  assert.equal(mayLeave(viewOf({ leader: 2 })), false)
  assert.equal(mayLeave(viewOf({ leader: 2, isr: [1, 2, 3] })), true)
})

test('a sick leader needs two replicas on other active brokers', () => {
  assert.equal(hasEnoughOthers(viewOf({})), true)
  assert.equal(hasEnoughOthers(viewOf({ replicas: [1, 2] })), false)
  assert.equal(hasEnoughOthers(viewOf({}, { stopping: 3 })), false)
})

test('a replica returns early if its partition needs it', () => {
  const when = (image: Partial<PartitionImage>) =>
    (['out', 'held', 'in'] as const).filter(servingState => mustReturn(viewOf(image), servingState))
  assert.deepEqual(when({ leader: 2, isr: [2, 3] }), ['in'])
  assert.deepEqual(when({ leader: 2, isr: [2] }), ['held', 'in'])
  assert.deepEqual(when({ leader: -1, isr: [1] }), ['out', 'held', 'in'])
})

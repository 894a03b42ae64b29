import assert from 'node:assert/strict'
import { heapTest, liveMemory } from '../../../../support/heap.js'
import { TestShard } from './support.js'

for (const [groups, members, topics, partitions] of [
  [2000, 1, 1, 1],
  [5, 1000, 1, 1],
  [10, 1, 1000, 1],
  [10, 1, 1, 10_000],
] as const) {
  heapTest(
    `the estimate for ${groups} groups of ${members} with ${topics} x ${partitions} partitions is near the heap`,
    () => {
      const source = new TestShard({
        'group.consumer.assignment.interval.ms': 1000,
        'group.consumer.assignor.offload.enable': 'false',
      })
      const subscribedTopicNames = Array.from({ length: topics }, (_, index) => `orders-${index}`)
      for (const name of subscribedTopicNames) source.cluster.setTopic(name, partitions)
      for (let index = 0; index < groups * members; index++) {
        source.send(`member-${index}`, 0, { groupId: `group-${index % groups}`, subscribedTopicNames })
      }
      const loaded = new TestShard()
      const before = liveMemory().heapUsed
      loaded.reload(source.batches)
      const usedBytes = liveMemory().heapUsed - before
      const ratio = loaded.budget.bytes / usedBytes
      assert.equal(loaded.budget.bytes, source.budget.bytes)
      assert(ratio > 0.8 && ratio < 2.5, `the estimate is ${ratio} times the heap`)
    },
  )
}

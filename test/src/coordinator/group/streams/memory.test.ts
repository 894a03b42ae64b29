import assert from 'node:assert/strict'
import { heapTest, liveMemory } from '../../../../support/heap.js'
import { internal, joining, subtopology } from '../../../../support/streams-topologies.js'
import { StreamsShard, streamsCluster } from './streams-shard.js'

for (const [groups, members, subtopologies, partitions] of [
  [1000, 1, 1, 1],
  [200, 10, 1, 20],
  [40, 1, 100, 2],
  [20, 1, 2, 2000],
] as const) {
  heapTest(
    `the estimate is near the heap: ${members} members, ${subtopologies} subtopologies of ${partitions} tasks`,
    () => {
      const shard = new StreamsShard(streamsCluster({ 'assignor.offload.enable': 'false' }))
      for (const name of ['in', 'log']) shard.cluster.setTopic(name, partitions)
      const part = (_: unknown, n: number) =>
        subtopology(String(n), ['in'], { stateChangelogTopics: [internal('log')] })
      const before = liveMemory().heapUsed
      for (let group = 0; group < groups; group++) {
        const fields = { groupId: `app-${group}`, ...joining(Array.from({ length: subtopologies }, part)) }
        for (let n = 0; n < 2 * members; n++) shard.join(`member-${n % members}`, fields)
        shard.batches.length = 0
      }
      const ratio = (liveMemory().heapUsed - before) / shard.budget.bytes
      assert.ok(ratio > 0.3 && ratio < 1.3, `the heap has ${ratio} times the estimate`)
    },
  )
}

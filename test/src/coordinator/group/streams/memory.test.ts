import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { internal, joining, subtopology } from '../../../../support/streams-topologies.js'
import { StreamsShard } from './streams-shard.js'

setFlagsFromString('--expose_gc')
const collectGarbage = runInNewContext('gc') as () => void

function heapBytes(): number {
  collectGarbage()
  collectGarbage()
  return process.memoryUsage().heapUsed
}

/** An earlier shard that is collected during a measurement would be subtracted from it. */
const measured: StreamsShard[] = []

for (const [groups, members, subtopologies, partitions] of [
  [1000, 1, 1, 1],
  [200, 10, 1, 20],
  [40, 1, 100, 2],
  [20, 1, 2, 2000],
] as const) {
  test(`the estimate is near the heap: ${members} members, ${subtopologies} subtopologies of ${partitions} tasks`, () => {
    const shard = new StreamsShard()
    measured.push(shard)
    for (const name of ['in', 'log']) shard.cluster.setTopic(name, partitions)
    const part = (_: unknown, n: number) => subtopology(String(n), ['in'], { stateChangelogTopics: [internal('log')] })
    const before = heapBytes()
    for (let group = 0; group < groups; group++) {
      const fields = { groupId: `app-${group}`, ...joining(Array.from({ length: subtopologies }, part)) }
      for (let n = 0; n < 2 * members; n++) shard.join(`member-${n % members}`, fields)
      shard.batches.length = 0
    }
    const ratio = (heapBytes() - before) / shard.budget.bytes
    assert.ok(ratio > 0.3 && ratio < 1.3, `the heap has ${ratio} times the estimate`)
  })
}

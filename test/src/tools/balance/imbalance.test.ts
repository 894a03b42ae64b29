import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Client } from '#src/kafka-client/client.js'
import type { NodeLayout } from '#src/planner/layout.js'
import { balancing } from '#src/tools/balance/balance.js'
import type { ClusterLayout } from '#src/tools/balance/read-layout.js'
import { directory, MIB, node, partition } from '../../planner/clusters.js'

const disk = (usedMib: number) => [
  directory('/d', { space: { totalBytes: 100 * MIB, freeBytes: (100 - usedMib) * MIB } }),
]

async function reasons(nodes: NodeLayout[], replicas: number[], leaders = false): Promise<string> {
  const more = { bytes: MIB, directories: replicas.map(() => '/d') }
  const partitions = Array.from({ length: 12 }, (_, at) => ({ ...partition(at, replicas, more), stored: [] }))
  const layout = { nodes, partitions, unlistedLogs: [] } as unknown as ClusterLayout
  const { planOf, explainImbalance } = balancing({ leaders })
  return (await explainImbalance({} as Client, layout, await planOf(layout))).join(' ')
}

test('what the plan repairs is no shortfall', async () => {
  assert.equal(await reasons([node(1, null, disk(20)), node(2, null, disk(0))], [1]), '')
  assert.doesNotMatch(await reasons([node(1, null, disk(91)), node(2, null, disk(0))], [1]), /No move/)
})

test('a disk that stays full is named, unless only leaders are balanced', async () => {
  const nodes = [node(1, null, disk(95)), node(2, null, disk(20))]
  assert.match(await reasons(nodes, [1, 2]), /^No move can bring these disks below 90 %: \/d on node 1 \(95 %\)\. Add/)
  assert.equal(await reasons(nodes, [1, 2], true), '')
})

test('a node without room for its share is named', async () => {
  for (const used of [78, 85]) {
    assert.match(
      await reasons([node(1, null, disk(20)), node(2, null, disk(used))], [1]),
      /^There is no room .* node 2,/,
    )
  }
})

test('nodes that get less because of their rack are named', async () => {
  const nodes = [node(1, 'a', disk(20)), node(2, 'b', disk(20)), node(3, 'b', disk(0))]
  assert.match(await reasons(nodes, [1, 2]), /^Replicas stay on different racks.* nodes 2 and 3\.$/)
})

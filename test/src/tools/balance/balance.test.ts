import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Layout } from '#src/planner/layout.js'
import { applied } from '#src/planner/outcome.js'
import { balancing } from '#src/tools/balance/balance.js'
import type { ClusterLayout } from '#src/tools/balance/read-layout.js'
import { directory, MIB, node, partition } from '../../planner/clusters.js'

/** The layout as the nodes report it, with this many MiB used on their disks of 100 MiB. */
function reported(partitions: Layout['partitions'], used: readonly number[]): ClusterLayout {
  const spaceOf = (mib: number) => ({ totalBytes: 100 * MIB, freeBytes: (100 - mib) * MIB })
  return {
    nodes: used.map((mib, at) => node(at + 1, null, [directory('/d', { space: spaceOf(mib) })])),
    partitions: partitions.map(one => {
      const stored = one.replicas.map(id => ({ node: id, directory: '/d', bytes: one.bytes, isFuture: false }))
      return { ...one, topicId: '', adding: [], removing: [], stored }
    }),
    unlistedLogs: [],
  }
}

test('a relieved disk gets no further moves, neither before nor after its node has deleted the files', async () => {
  const more = { bytes: MIB, directories: ['/d'] }
  const before = reported(
    Array.from({ length: 60 }, (_, at) => partition(at, [1 + (at % 2)], more)),
    [92, 30],
  )
  const { planOf } = balancing({})
  const { moves } = await planOf(before)
  assert.equal(moves.length, 12)
  const { partitions } = applied(before, moves)
  assert.deepEqual((await planOf(reported(partitions, [92, 42]))).moves, [])
  assert.deepEqual((await planOf(reported(partitions, [80, 42]))).moves, [])
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Goal } from '#src/planner/goal.js'
import type { Layout, PartitionLayout } from '#src/planner/layout.js'
import { applied, computeLoads, copiedBytes } from '#src/planner/outcome.js'
import { plan } from '#src/planner/plan.js'
import { directory, MIB, node, partition, spread } from './clusters.js'

const BALANCE: Goal = { evens: 'all', relieves: true }
const times = <T>(count: number, make: (at: number) => T) => Array.from({ length: count }, (_, at) => make(at))
const nodes = (...ids: number[]) => ids.map(id => node(id))
const after = (layout: Layout, goal: Goal) => applied(layout, plan(layout, goal).moves)
const replicasAfter = (layout: Layout, goal: Goal) => computeLoads(after(layout, goal)).map(({ replicas }) => replicas)
const reasons = (layout: Layout, goal: Goal) => plan(layout, goal).blockers.map(({ reason }) => reason)
/** A directory of 100 MiB. */
const disk = (path: string, usedMib: number) =>
  directory(path, { space: { totalBytes: 100 * MIB, freeBytes: (100 - usedMib) * MIB } })
const onDisk = (path: string, mib: number) => ({ directories: [path], bytes: mib * MIB })

test('an empty goal, an empty cluster and a balanced cluster give empty plans', () => {
  const empty = { moves: [], blockers: [] }
  const lopsided = { nodes: nodes(1, 2, 3), partitions: times(6, at => partition(at, [1])) }
  assert.deepEqual(plan(lopsided, {}), empty)
  assert.deepEqual(plan({ nodes: [], partitions: [] }, BALANCE), empty)
  assert.deepEqual(plan({ nodes: nodes(1, 2), partitions: [] }, BALANCE), empty)
  const partitions = times(9, at => partition(at, [1 + (at % 3), 1 + ((at + 1) % 3)], { bytes: MIB * (100 + at) }))
  assert.deepEqual(plan({ nodes: nodes(1, 2, 3), partitions }, BALANCE), empty)
})

test('leaders are evened out without copying', () => {
  const layout = { nodes: nodes(1, 2, 3, 4), partitions: times(6, at => partition(at, [1, 2, 3], { bytes: MIB })) }
  const { moves } = plan(layout, { evens: 'leaders' })
  assert.deepEqual(moves.map(copiedBytes), [0, 0, 0, 0])
  assert.deepEqual(
    computeLoads(applied(layout, moves)).map(({ leaders }) => leaders),
    [2, 2, 2, 0],
  )
})

test('a leadership is passed along a chain where no direct way exists', () => {
  const lists = [
    [1, 2],
    [1, 2],
    [2, 3],
    [3, 4],
  ]
  const layout = { nodes: nodes(1, 2, 3, 4), partitions: lists.map((replicas, at) => partition(at, replicas)) }
  assert.equal(spread(computeLoads(after(layout, { evens: 'leaders' })).map(({ leaders }) => leaders)), 0)
})

test('a replica that is not in sync does not become the preferred leader', () => {
  const layout = { nodes: nodes(1, 2), partitions: times(4, at => partition(at, [1, 2], { isr: [1] })) }
  assert.deepEqual(plan(layout, BALANCE).moves, [])
})

test('a new node gets a share of each topic, and of its leaders', () => {
  const topicOf = (topic: string, bytes: number) =>
    times(24, at => partition(at, [1 + (at % 3), 1 + ((at + 1) % 3)], { topic, bytes }))
  const partitions = ['a', 'b', 'c', 'd'].flatMap((topic, at) => topicOf(topic, (at + 1) * 100 * MIB))
  const result = after({ nodes: nodes(1, 2, 3, 4), partitions }, BALANCE)
  for (const topic of ['a', 'b', 'c', 'd']) {
    const load = computeLoads({ ...result, partitions: result.partitions.filter(one => one.topic === topic) })[3]!
    assert.ok(Math.abs(load.replicas - 12) <= 3 && Math.abs(load.leaders - 6) <= 3, JSON.stringify(load))
  }
})

test('only the chosen topics count and move', () => {
  const partitions = ['a', 'b'].flatMap(topic => times(4, at => partition(at, [1], { topic })))
  const { moves } = plan({ nodes: nodes(1, 2), partitions }, { ...BALANCE, topics: ['b'] })
  assert.deepEqual(
    moves.map(({ topic }) => topic),
    ['b', 'b'],
  )
})

test('`onto` fills a node, and moves nothing between the others', () => {
  const layout = { nodes: nodes(1, 2, 3), partitions: times(12, at => partition(at, [1])) }
  assert.deepEqual(replicasAfter(layout, { evens: 'all', onto: [3] }), [6, 0, 6])
})

test('nodes that are down or cordoned keep their replicas and get none', () => {
  const cordoned = node(3, null, [directory('/a', { isCordoned: true })])
  const all = [...nodes(1, 2), cordoned, { ...node(4), isUp: false }]
  const partitions = [...times(8, at => partition(at, [1])), partition(8, [3]), partition(9, [1, 4], { isr: [1] })]
  const [first, second, ...rest] = replicasAfter({ nodes: all, partitions }, BALANCE)
  assert.deepEqual([first! + second!, Math.abs(first! - second!), rest], [9, 1, [1, 1]])
})

test('partitions that are moving or offline stay, and are obstacles to a drain', () => {
  const partitions = [partition(0, [1], { isMoving: true }), partition(1, [1], { leader: null, isr: [] })]
  const layout = { nodes: nodes(1, 2), partitions }
  assert.deepEqual(plan(layout, BALANCE).moves, [])
  assert.deepEqual(reasons(layout, { leaving: [{ node: 1 }] }).sort(), ['moving', 'offline'])
})

test('a drain moves only the replicas of the node, also of one that is gone', () => {
  const partitions = times(8, at => partition(at, [1, at < 4 ? 9 : 2], { isr: at < 4 ? [1] : [1, 2] }))
  const layout = { nodes: nodes(1, 2, 3, 4), partitions }
  assert.deepEqual(replicasAfter(layout, { leaving: [{ node: 9 }] }), [8, 4, 2, 2])
})

test('a drain is refused where too few nodes or too little space remain', () => {
  const leaving = [{ node: 1 }]
  assert.deepEqual(plan({ nodes: nodes(1, 2), partitions: [partition(0, [1, 2])] }, { leaving }), {
    moves: [],
    blockers: [{ topic: 't', partition: 0, reason: 'nodes' }],
  })
  const withUsed = (mib: number) => ({
    nodes: [node(1), node(2, null, [disk('/a', mib)])],
    partitions: [partition(0, [1], { bytes: 10 * MIB })],
  })
  assert.deepEqual(reasons(withUsed(81), { leaving }), ['space'])
  assert.deepEqual(reasons(withUsed(80), { leaving }), [])
  assert.deepEqual(reasons(withUsed(81), { leaving, fullPercent: 95 }), [])
})

test('a drain keeps a replica in its rack, and shares a rack only if that has no other node', () => {
  const racks = [node(1, 'a'), node(2, 'b'), node(3, 'b'), node(4, 'a')]
  const partitions = [partition(0, [2, 1]), ...times(5, at => partition(at + 1, [4]))]
  const targets = (layout: Layout) => plan(layout, { leaving: [{ node: 1 }] }).moves.map(({ to }) => to)
  assert.deepEqual(targets({ nodes: racks, partitions }), [[2, 4]])
  assert.deepEqual(targets({ nodes: racks.slice(0, 3), partitions: partitions.slice(0, 1) }), [[2, 3]])
})

test('a lower replication factor drops replicas that are behind, and stays at min.insync.replicas', () => {
  const partitions = times(6, at => partition(at, [1, 2, 3], { isr: [1, 2], minIsr: 2 }))
  const layout = { nodes: nodes(1, 2, 3), partitions }
  assert.deepEqual(replicasAfter(layout, { factors: new Map([['t', 2]]) }), [6, 6, 0])
  assert.deepEqual(reasons(layout, { factors: new Map([['t', 1]]) }), Array(6).fill('min-isr'))
  assert.deepEqual(reasons(layout, { factors: new Map([['t', 4]]) }), Array(6).fill('nodes'))
})

test('a leaving directory is emptied into the others of its node, and a failed one into other nodes', () => {
  const layoutWith = (first: ReturnType<typeof directory>) => ({
    nodes: [node(1, null, [first, directory('/b')]), ...nodes(2, 3)],
    partitions: [partition(0, [2, 1], { directories: [null, '/a'] })],
  })
  const changeOf = (layout: Layout) => {
    const { to, directories } = plan(layout, { leaving: [{ node: 1, directory: '/a' }] }).moves[0]!
    return { to, directories }
  }
  assert.deepEqual(changeOf(layoutWith(directory('/a'))), { to: [2, 1], directories: [null, '/b'] })
  assert.deepEqual(changeOf(layoutWith(directory('/a', { isOnline: false }))), {
    to: [2, 3],
    directories: [null, null],
  })
})

test('directories are filled by their size, and cordoned ones not at all', () => {
  const sized = (path: string, mib: number) =>
    directory(path, { space: { totalBytes: mib * MIB, freeBytes: mib * MIB } })
  const directories = [sized('/a', 1000), sized('/b', 3000), { ...sized('/c', 1000), isCordoned: true }]
  const layout = {
    nodes: [node(1, null, directories)],
    partitions: times(12, at => partition(at, [1], onDisk('/a', 1))),
  }
  assert.deepEqual(
    computeLoads(after(layout, BALANCE))[0]!.directories.map(({ replicas }) => replicas),
    [3, 9, 0],
  )
})

test('balancing leaves headroom on a disk', () => {
  const all = [node(1, null, [disk('/a', 60)]), node(2, null, [disk('/a', 65)])]
  const partitions = times(12, at => partition(at, [1], onDisk('/a', 5)))
  assert.deepEqual(replicasAfter({ nodes: all, partitions }, BALANCE), [9, 3])
})

test('a full directory is relieved with few moves, first within its node', () => {
  const sizes = [1, 1, 2, 13, 30, 45]
  const partitions: PartitionLayout[] = sizes.map((mib, at) => partition(at, [1], onDisk('/a', mib)))
  const movesWith = (...siblings: ReturnType<typeof disk>[]) =>
    plan({ nodes: [node(1, null, [disk('/a', 92), ...siblings]), node(2)], partitions }, { relieves: true }).moves.map(
      ({ bytes, to, directories }) => [bytes / MIB, ...to, ...directories],
    )
  assert.deepEqual(movesWith(), [[13, 2, null]])
  assert.deepEqual(movesWith(disk('/b', 0)), [[13, 1, '/b']])
})

test('nothing moves between directories that are all full, such as those on one file system', () => {
  const all = [1, 2].map(id => node(id, null, [disk('/a', 95)]))
  assert.deepEqual(
    plan({ nodes: all, partitions: times(4, at => partition(at, [1], onDisk('/a', 1))) }, BALANCE).moves,
    [],
  )
})

test('beside a partition that is too large to even out, the others are evened out with few moves', () => {
  const small = times(90, at => partition(at, [1 + (at % 3)], { bytes: MIB * (at % 3 === 1 ? 30 : 10) }))
  const layout = { nodes: nodes(1, 2, 3), partitions: [partition(90, [1], { bytes: 5000 * MIB }), ...small] }
  const { moves } = plan(layout, BALANCE)
  const [, second, third] = computeLoads(applied(layout, moves)).map(({ bytes }) => bytes)
  assert.ok(Math.max(second!, third!) <= 1.1 * Math.min(second!, third!), `${second} ${third}`)
  assert.ok(moves.length <= 32, `${moves.length} moves`)
})

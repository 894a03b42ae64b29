/** What holds for random clusters. ROUNDS=n in the environment tries more of them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { groupBy, sum, unique } from '#src/base/lists.js'
import type { Goal, Location, Move } from '#src/planner/goal.js'
import type { Layout, PartitionLayout } from '#src/planner/layout.js'
import { endsBelowMinIsr } from '#src/planner/layout.js'
import { applied, computeLoads } from '#src/planner/outcome.js'
import { plan, planning } from '#src/planner/plan.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { racksOf, randomCluster, type Shape, spread, withSpace } from './clusters.js'

const BALANCE: Goal = { evens: 'all', relieves: true }
const ROUNDS = Number(process.env.ROUNDS ?? 150)

/** Seeds of rare clusters. With this one, a new node needs leaders from nodes that have no replica to spare. */
const RARE_SEEDS = [350_652_739]

function property(name: string, check: (random: SeededRandom) => void): void {
  test(name, () => {
    const first = testSeed()
    for (const seed of [...Array.from({ length: ROUNDS }, (_, round) => first + round), ...RARE_SEEDS]) {
      try {
        check(new SeededRandom(seed))
      } catch (error) {
        throw new Error(`SEED=${seed}: ${(error as Error).message}`, { cause: error })
      }
    }
  })
}

/** All racks have the same number of nodes, so all nodes are equal. */
function equalNodes(random: SeededRandom): Shape {
  const racks = random.pick([0, 0, 2, 3, 4])
  const nodes = racks === 0 ? 2 + random.below(8) : racks * (1 + random.below(3))
  return {
    racks: racksOf(nodes, racks),
    filled: random.pick([nodes, nodes, 1 + random.below(nodes)]),
    partitions: nodes * random.pick([1, 2, 5, 16, 40]),
    factors: random.pick([[1], [2], [3], [3], [1, 3], [1, 2, 3, 4]]),
    sizes: random.pick(['empty', 'equal', 'uniform', 'skewed'] as const),
    directories: random.pick([1, 1, 2, 3]),
    placing: random.pick(['random', 'striped'] as const),
  }
}

function unequalNodes(random: SeededRandom): Shape {
  const names = [null, 'a', 'b', 'c', 'd'].slice(random.below(3))
  const racks = Array.from({ length: 2 + random.below(9) }, () => random.pick(names))
  const factors = random.pick([[2], [3], [1, 3], [2, 5, 7]])
  return { ...equalNodes(random), racks, filled: 1 + random.below(racks.length), factors }
}

/** Nodes that are down, cordoned and failed directories, tight disks, and partitions that lag or move. */
function troubled(random: SeededRandom): Layout {
  const whole = randomCluster(random, unequalNodes(random))
  const largest = Math.max(...computeLoads(whole).map(({ bytes }) => bytes), 1)
  const layout = withSpace(whole, used => Math.ceil(Math.max(used * 1.02, largest * random.pick([0.3, 0.6, 1, 3]))))
  const nodes = layout.nodes.map(node => ({
    ...node,
    isUp: random.next() > 0.1,
    directories: node.directories.map(one => ({
      ...one,
      isCordoned: random.next() < 0.1,
      isOnline: random.next() > 0.05,
    })),
  }))
  const partitions = layout.partitions.map(one => {
    const works = (id: number, at: number) =>
      nodes[id - 1]!.isUp &&
      nodes[id - 1]!.directories.some(({ path, isOnline }) => isOnline && path === one.directories[at])
    const isr = one.replicas.filter((id, at) => works(id, at) && random.next() > 0.05)
    return { ...one, isr, leader: isr[0] ?? null, isMoving: random.next() < 0.03 }
  })
  return { nodes, partitions }
}

function anyGoal(random: SeededRandom, { nodes, partitions }: Layout): Goal {
  const place = (): Location => ({ node: random.pick(nodes).id, directory: random.pick([undefined, '/disk-0']) })
  return {
    evens: random.pick([undefined, 'all', 'all', 'leaders'] as const),
    relieves: random.next() < 0.5,
    onto: random.next() < 0.15 ? [random.pick(nodes).id] : undefined,
    leaving: Array.from({ length: random.pick([0, 0, 1, 2]) }, place),
    factors: new Map(random.next() < 0.3 ? [[random.pick(partitions).topic, 1 + random.below(4)]] : []),
  }
}

/** The sum of the squares of the replicas in each rack. */
function crowding({ nodes }: Layout, replicas: readonly number[]): number {
  const racks = groupBy(replicas, id => nodes.find(node => node.id === id)!.rack)
  return sum([...racks.values()].map(({ length }) => length ** 2))
}

/** Takes one node of each rack, then a second one of each, and so on. */
function leastCrowding(layout: Layout, factor: number, ids = layout.nodes.map(({ id }) => id)): number {
  const racks = [...groupBy(ids, id => layout.nodes[id - 1]!.rack).values()]
  return crowding(layout, ids.flatMap((_, round) => racks.flatMap(rack => rack[round] ?? [])).slice(0, factor))
}

const copiesOf = (moves: readonly Move[]) =>
  moves.flatMap(({ from, to, bytes }) => to.flatMap(id => (from.includes(id) ? [] : bytes)))
const ratioOf = (all: readonly { bytes: number }[]) =>
  Math.max(...all.map(one => one.bytes)) / Math.min(...all.map(one => one.bytes))
const balanced = (layout: Layout) => applied(layout, plan(layout, BALANCE).moves)
/** Whether no partition has more than a tenth of the bytes that a holder should have. */
const areFine = (partitions: readonly PartitionLayout[], bytes: number) =>
  bytes > 0 && partitions.every(one => one.bytes <= bytes / 10)

property('replicas and leaders of equal nodes, and replicas of their directories, differ by at most one', random => {
  const loads = computeLoads(balanced(randomCluster(random, equalNodes(random))))
  assert.ok(spread(loads.map(({ replicas }) => replicas)) <= 1, 'replicas')
  assert.ok(spread(loads.map(({ leaders }) => leaders)) <= 1, 'leaders')
  for (const { directories } of loads)
    assert.ok(spread(directories.map(({ replicas }) => replicas)) <= 1, 'directories')
})

property(
  'bytes of equal nodes and of their directories differ by at most 10 %, unless partitions are large',
  random => {
    const shape = equalNodes(random)
    const partitions = shape.racks.length * random.pick([16, 40, 80])
    const layout = balanced(
      randomCluster(random, { ...shape, partitions, sizes: random.pick(['uniform', 'skewed'] as const) }),
    )
    const loads = computeLoads(layout)
    const share = sum(loads.map(({ bytes }) => bytes)) / loads.length
    if (areFine(layout.partitions, share)) assert.ok(ratioOf(loads) <= 1.1, `nodes: ${ratioOf(loads)}`)
    for (const { directories, bytes } of loads) {
      if (areFine(layout.partitions, bytes / directories.length)) assert.ok(ratioOf(directories) <= 1.1, 'directories')
    }
  },
)

property('replicas are spread over the racks as far as they can be, and the nodes of a rack are even', random => {
  const layout = balanced(randomCluster(random, unequalNodes(random)))
  for (const { replicas } of layout.partitions)
    assert.equal(crowding(layout, replicas), leastCrowding(layout, replicas.length))
  for (const rack of groupBy(computeLoads(layout), ({ node }) => layout.nodes[node - 1]!.rack).values()) {
    assert.ok(spread(rack.map(({ replicas }) => replicas)) <= 1)
  }
})

property('a drain and a new replication factor keep the rack rule, and copy only what they must', random => {
  const layout = balanced(randomCluster(random, unequalNodes(random)))
  const { id } = random.pick(layout.nodes)
  const staying = layout.nodes.map(node => node.id).filter(other => other !== id)
  const drain = plan(layout, { leaving: [{ node: id }] })
  const held = layout.partitions.filter(({ replicas }) => replicas.includes(id))
  assert.equal(drain.blockers.length, held.filter(({ replicas }) => replicas.length > staying.length).length)
  assert.equal(copiesOf(drain.moves).length, held.length - drain.blockers.length)
  for (const { to } of drain.moves) assert.equal(crowding(layout, to), leastCrowding(layout, to.length, staying))
  const factor = 2 + random.below(layout.nodes.length - 1)
  const { moves } = plan(layout, { factors: new Map(layout.partitions.map(({ topic }) => [topic, factor])) })
  assert.equal(
    copiesOf(moves).length,
    sum(layout.partitions.map(({ replicas }) => Math.max(factor - replicas.length, 0))),
  )
  for (const { replicas } of applied(layout, moves).partitions)
    assert.equal(crowding(layout, replicas), leastCrowding(layout, factor))
})

property('adding a node copies at most 1.2 times the replicas and bytes that it must get', random => {
  const racks = random.pick([0, 0, 3])
  const nodes = racks === 0 ? 3 + random.below(8) : 3 * (1 + random.below(3))
  const shape = {
    ...equalNodes(random),
    racks: racksOf(nodes, racks),
    filled: nodes,
    partitions: nodes * random.pick([12, 40, 80]),
  }
  const before = balanced(randomCluster(random, racks === 0 ? shape : { ...shape, factors: [3] }))
  const layout = { ...before, nodes: [...before.nodes, { ...before.nodes[0]!, id: nodes + 1 }] }
  // With as many racks as replicas, the new node can relieve only its own rack.
  const peers = computeLoads(layout).filter(({ node }) => layout.nodes[node - 1]!.rack === layout.nodes[0]!.rack)
  const replicas = Math.floor(sum(peers.map(load => load.replicas)) / peers.length)
  const bytes = sum(peers.map(load => load.bytes)) / peers.length
  if (shape.sizes !== 'empty' && shape.sizes !== 'equal' && !areFine(layout.partitions, bytes)) return
  const copies = copiesOf(plan(layout, BALANCE).moves)
  assert.ok(copies.length >= replicas && copies.length <= 1.2 * replicas, `${copies.length} copies for ${replicas}`)
  assert.ok(sum(copies) <= 1.2 * bytes, `${sum(copies)} bytes for ${bytes}`)
})

property('a second plan is empty, unless it renews a replica that was behind', random => {
  const layout = random.next() < 0.5 ? troubled(random) : randomCluster(random, equalNodes(random))
  const goal = anyGoal(random, layout)
  const { moves } = plan(layout, goal)
  const result = applied(layout, moves)
  const second = plan(result, goal).moves
  // The exception: a node whose replica was behind gets a new one. Only two reassignments can do that safely.
  const renews = ({ topic, partition, to }: Move) =>
    endsBelowMinIsr(layout.partitions.find(one => one.topic === topic && one.partition === partition)!, to)
  if (!second.some(renews)) assert.deepEqual(second, [])
})

property('no plan lowers a partition below min.insync.replicas, overfills a disk or uses a closed one', random => {
  const layout = troubled(random)
  const goal = anyGoal(random, layout)
  const { moves, blockers } = plan(layout, goal)
  const result = applied(layout, moves)
  const isLeaving = (id: number, path: string | null) =>
    goal.leaving!.some(({ node, directory }) => node === id && (directory === undefined || directory === path))
  for (const [at, after] of result.partitions.entries()) {
    const before = layout.partitions[at]!
    const isStuck = blockers.some(one => one.topic === before.topic && one.partition === before.partition)
    assert.equal(
      unique(after.replicas).length,
      isStuck ? after.replicas.length : (goal.factors!.get(before.topic) ?? before.replicas.length),
    )
    assert.ok(isStuck || after.replicas.every((id, index) => !isLeaving(id, after.directories[index]!)), 'still there')
    if (after === before) continue
    assert.ok(!before.isMoving && before.leader !== null, 'fixed')
    assert.ok(!endsBelowMinIsr(before, after.replicas), 'min.insync.replicas')
    for (const [index, id] of after.replicas.entries()) {
      const path = after.directories[index]!
      if (before.directories[before.replicas.indexOf(id)] === path) continue
      const node = layout.nodes[id - 1]!
      const { isCordoned, isOnline } = node.directories.find(one => one.path === path)!
      assert.ok(node.isUp && isOnline && !isCordoned && !isLeaving(id, path), 'closed')
      assert.ok(before.replicas.includes(id) || (goal.onto?.includes(id) ?? true), 'onto')
    }
  }
  const spaces = ({ nodes }: Layout) => nodes.flatMap(({ directories }) => directories.map(({ space }) => space!))
  for (const [at, { freeBytes, totalBytes }] of spaces(result).entries()) {
    assert.ok(freeBytes >= Math.min(spaces(layout)[at]!.freeBytes, 0.0999 * totalBytes), 'overfilled')
  }
})

test('planning pauses at least once for every few hundred partitions, and does not change its input', () => {
  const shape: Shape = { racks: racksOf(9, 3), partitions: 6000, factors: [3], sizes: 'skewed', directories: 2 }
  const whole = randomCluster(new SeededRandom(testSeed()), shape)
  let reads = 0
  const partitions = whole.partitions.map(one => ({
    ...one,
    replicas: Object.freeze(one.replicas),
    get topic() {
      reads++
      return one.topic
    },
  }))
  let most = 0
  for (const _ of planning({ ...whole, partitions }, BALANCE)) {
    most = Math.max(most, reads)
    reads = 0
  }
  assert.ok(most > 0 && most <= 1024, `${most} reads between two pauses`)
})

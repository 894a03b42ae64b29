import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DirectoryLayout, Layout, PartitionLayout } from '#src/planner/layout.js'
import { planAssignments, sharingRacks, type WantedReplicas } from '#src/tools/balance/assignments.js'

const directory = (path: string, other: Partial<DirectoryLayout> = {}): DirectoryLayout => ({
  path,
  isOnline: true,
  isCordoned: false,
  space: { totalBytes: 1000, freeBytes: 150 },
  ...other,
})
const nodes = [
  { id: 1, rack: 'a', isUp: true, directories: [directory('/a'), directory('/b')] },
  { id: 2, rack: 'b', isUp: true, directories: [directory('/a'), directory('/b', { isCordoned: true })] },
  { id: 3, rack: 'a', isUp: true, directories: [directory('/a'), directory('/b', { isOnline: false })] },
  { id: 4, rack: 'c', isUp: false, directories: [] },
  { id: 5, rack: 'b', isUp: true, directories: [directory('/a', { isCordoned: true })] },
]

/** Each partition has 100 bytes, and by default its replicas are in /a of the nodes 1 and 2. */
function layoutOf(...partitions: Partial<PartitionLayout>[]): Layout {
  const usual = { topic: 'orders', replicas: [1, 2], directories: ['/a', '/a'], leader: 1, isr: [1, 2], minIsr: 2 }
  return {
    nodes,
    partitions: partitions.map((one, partition) => ({ ...usual, partition, bytes: 100, isMoving: false, ...one })),
  }
}

function to(
  replicas: number[],
  directories: (string | null)[] = replicas.map(() => null),
  partition = 0,
): WantedReplicas {
  return { topic: 'orders', partition, replicas, directories }
}

test('the plan has only what changes', () => {
  const changes = (wanted: WantedReplicas, current: Partial<PartitionLayout> = {}) => {
    const { moves, blockers, refusals } = planAssignments(layoutOf(current), [wanted])
    assert.deepEqual(refusals, [])
    return [...moves.map(move => [move.to, move.directories]), ...blockers.map(({ reason }) => reason)]
  }
  assert.deepEqual(changes(to([1, 2], ['/a/', null])), [])
  assert.deepEqual(changes(to([1, 2], [null, '/b']), { directories: ['/a', '/b'] }), [])
  assert.deepEqual(changes(to([2, 1], ['/a', '/b/'])), [
    [
      [2, 1],
      [null, '/b'],
    ],
  ])
  assert.deepEqual(changes(to([1, 3], ['/a', '/a'])), [
    [
      [1, 3],
      [null, '/a'],
    ],
  ])
  assert.deepEqual(changes(to([1, 3, 4]), { replicas: [1, 2, 4] }), [
    [
      [1, 3, 4],
      [null, null, null],
    ],
  ])
  assert.deepEqual(changes(to([1, 2]), { isMoving: true }), [])
  assert.deepEqual(changes(to([1, 3]), { isMoving: true }), ['moving'])
})

test('what cannot be done safely is refused with its place, and is not moved', () => {
  const cases: [WantedReplicas, Partial<PartitionLayout>, string, RegExp][] = [
    [{ ...to([1]), topic: 'order' }, {}, '0,topic', /'order' does not exist; did you mean orders\?/],
    [to([1], [null], 7), {}, '0,partition', /has no partition 7/],
    [to([1, 9]), {}, '0,replicas,1', /node 9 is not a broker of this cluster; there are 1, 2, 3, 4, 5/],
    [to([4, 1], ['/a', null]), {}, '0,replicas,0', /node 4 is down/],
    [to([1, 5]), {}, '0,replicas,1', /node 5 is cordoned; `ottla cluster uncordon 5`/],
    [to([1, 2], [null, '/b']), {}, '0,log_dirs,1', /\/b of node 2 is cordoned/],
    [to([1, 3], [null, '/b']), {}, '0,log_dirs,1', /\/b of node 3 is offline/],
    [to([1, 2], ['/c', null]), {}, '0,log_dirs,0', /node 1 has no directory \/c; it has \/a, \/b/],
    [to([1, 2], ['/b', null]), { directories: [null, '/a'] }, '0,log_dirs,0', /in no directory that is online/],
    [to([1, 3]), { leader: null }, '0', /orders-0 has no leader/],
    [to([1]), {}, '0,replicas', /`ottla configs set --topic orders min.insync.replicas=1`/],
    [to([1, 4]), { replicas: [1, 2, 4] }, '0,replicas', /min.insync.replicas is 2; not in sync: node 4/],
    [to([1, 3]), { bytes: 151 }, '0,replicas,1', /node 3 has no room for orders-0/],
    [to([1, 2], ['/b', null]), { bytes: 151 }, '0,log_dirs,0', /\/b of node 1 has no room/],
  ]
  for (const [wanted, current, path, message] of cases) {
    const { moves, refusals } = planAssignments(layoutOf(current), [wanted])
    assert.deepEqual([moves, refusals.map(one => one.path.join())], [[], [path]], message.source)
    assert.match(refusals[0]!.message, message)
  }
})

test('room counts all replicas that arrive and leave', () => {
  const layout = layoutOf({}, {}, { replicas: [1, 3], isr: [1, 3] })
  const arriving = [0, 1].map(partition => to([1, 3], [null, null], partition))
  assert.deepEqual(planAssignments(layout, arriving).blockers, [{ topic: 'orders', partition: 1, reason: 'space' }])
  assert.equal(planAssignments(layout, [...arriving, to([1, 2], [null, null], 2)]).moves.length, 3)
})

test('a move shares racks if it changes nodes and could use more racks', () => {
  const sharing = (replicas: number[], current: Partial<PartitionLayout> = {}) => {
    const layout = layoutOf(current)
    return sharingRacks(layout, planAssignments(layout, [to(replicas)]).moves).length
  }
  assert.deepEqual(
    [sharing([1, 3]), sharing([3, 2]), sharing([1, 2, 3]), sharing([3, 1], { replicas: [1, 3] })],
    [1, 0, 0, 0],
  )
})

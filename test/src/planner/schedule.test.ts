import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Move } from '#src/planner/goal.js'
import type { DirectoryLayout, NodeLayout, PartitionLayout } from '#src/planner/layout.js'
import { copiesOf, EMPTY_MOVES_MAX, INSTANT_MOVES_MAX, kindOfMove, schedule } from '#src/planner/schedule.js'

const disk = (path: string, more: Partial<DirectoryLayout> = {}): DirectoryLayout => ({
  path,
  isOnline: true,
  isCordoned: false,
  space: { totalBytes: 1000, freeBytes: 500 },
  ...more,
})
const node = (id: number, directories = [disk('/a')], isUp = true): NodeLayout => ({
  id,
  rack: null,
  isUp,
  directories,
})
const NODES = [1, 2, 3, 4].map(id => node(id))

function move(partition: number, from: number[], to: number[], bytes = 10, directory: string | null = null): Move {
  return { topic: 't', partition, bytes, from, to, directories: to.map(() => directory) }
}

function before({ topic, partition, from, bytes }: Move): PartitionLayout {
  const directories = from.map(() => '/a')
  const state = { leader: from[0]!, isr: from, minIsr: 2, isMoving: false }
  return { topic, partition, replicas: from, directories, bytes, ...state }
}

function started(waiting: Move[], running: Move[], parallel: number): number[] {
  const layout = { nodes: NODES, partitions: [...waiting, ...running].map(before) }
  return schedule(layout, waiting, running, parallel).start.map(({ partition }) => partition)
}

function blockReason(one: Move, change: Partial<PartitionLayout> = {}, nodes = NODES) {
  const { start, blocked } = schedule({ nodes, partitions: [{ ...before(one), ...change }] }, [one], [], 1)
  assert.equal(start.length + blocked.size, 1)
  return blocked.get(one) ?? null
}

test('parallel moves are limited, and spread over sources and targets', () => {
  const moves = [move(0, [1], [3]), move(1, [1], [4]), move(2, [2], [3]), move(3, [2], [4])]
  assert.deepEqual(started(moves, [], 2), [0, 3])
  assert.deepEqual(started(moves, [], 4), [0, 3, 1, 2])
  assert.deepEqual(started(moves.slice(1), moves.slice(0, 1), 2), [3])
  assert.deepEqual(started(moves.slice(1), moves.slice(0, 1), 1), [])
})

test('moves that copy nothing start in large batches', () => {
  const many = (to: number[], bytes: number) => Array.from({ length: 6000 }, (_, at) => move(at, [1, 2], to, bytes))
  assert.equal(started(many([1, 3], 0), [], 1).length, EMPTY_MOVES_MAX)
  assert.equal(started(many([2, 1], 10), [], 1).length, INSTANT_MOVES_MAX)
  assert.equal(kindOfMove(move(0, [1], [1], 10, '/b')), 'copying')
  assert.deepEqual(copiesOf(move(0, [1, 2], [2, 3])), [{ node: 3, directory: null }])
})

test('a move is held while it is not safe', () => {
  const one = move(0, [1, 2], [1, 3])
  assert.equal(blockReason(one), null)
  for (const change of [{ replicas: [2, 1] }, { isMoving: true }, { topic: 'other' }]) {
    assert.equal(blockReason(one, change), 'changed')
  }
  assert.equal(blockReason(one, { leader: null }), 'offline')
  assert.equal(blockReason(one, {}, [node(1), node(2), node(3, [], false)]), 'down')
  assert.equal(blockReason(move(0, [1, 2, 3], [1, 2]), {}, [node(1), node(3)]), 'down')
  assert.equal(blockReason(move(0, [1, 2, 3], [1, 2]), { isr: [1, 3] }), 'min-isr')
  assert.equal(blockReason(one, {}, [node(3, [disk('/a', { isCordoned: true })])]), 'closed')
  assert.equal(blockReason(move(0, [1], [3], 10, '/b')), 'closed')
  assert.equal(blockReason(move(0, [1, 2], [2, 1]), { leader: null, isr: [] }), null)
})

test('a move needs room now, next to those in progress', () => {
  assert.equal(blockReason(move(0, [1], [3]), { bytes: 480 }), null)
  assert.equal(blockReason(move(0, [1], [3]), { bytes: 481 }), 'space')
  const moves = [move(0, [1], [3], 300), move(1, [2], [3], 300), move(2, [2], [3], 100)]
  assert.deepEqual(started(moves, [], 3), [0, 2])
  assert.deepEqual(started(moves.slice(1), moves.slice(0, 1), 3), [2])
})

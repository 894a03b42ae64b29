import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { World } from '../world.js'
import { ReplicaChecker } from './replicas.js'

interface Replica {
  readonly logStartOffset: number
  /** One letter for the content of each batch, or `_` if the replica has no batch at that offset. */
  readonly batches: string
}

/** Compares two replicas of a partition whose first records may be deleted. */
function compare(...replicas: readonly [Replica, Replica]): string | null {
  const logOf = (nodeId: number) => {
    const { batches } = replicas[nodeId - 1]!
    const history = [...batches].flatMap((crc, baseOffset) => (crc === '_' ? [] : { baseOffset, leaderEpoch: 0, crc }))
    return { start: 0, end: batches.length, history: () => history }
  }
  return new ReplicaChecker({
    truth: {
      image: {
        topics: {
          all: () => [{ name: 't', partitions: [{ replicas: [1, 2], isr: [1, 2] }] }],
          partition: () => ({ replicas: [1, 2] }),
        },
      },
    },
    logs: { log: logOf, isCompacted: () => false },
    history: { partitions: new Map([['t-0', { deletedEnd: Infinity }]]) },
    nodes: replicas.map(replica => ({ logOf: () => replica })),
  } as unknown as World).expectSameLogs()
}

test('logs that differ at or above the highest log start fail at once', () => {
  const follower = { logStartOffset: 0, batches: 'abc' }
  assert.throws(() => compare({ logStartOffset: 2, batches: 'a_x' }, follower), /log matching/)
  assert.throws(() => compare({ logStartOffset: 1, batches: 'a_c' }, follower), /log matching/)
})

test('a difference below it stays a problem until the follower has learned that log start', () => {
  const leader = { logStartOffset: 2, batches: 'a_c' }
  assert.match(compare(leader, { logStartOffset: 0, batches: 'abc' }) ?? '', /log matching/)
  assert.equal(compare(leader, { logStartOffset: 2, batches: 'abc' }), null)
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { FencingChecker } from './fencing.js'
import type { LoggedBatch } from './logs.js'
import { LogWatcher, NodeLog } from './logs.js'

const PARTITION = 'output-0'

function found(baseOffset: number, leaderEpoch = 1): LoggedBatch {
  const rest = { crc: 0, size: 0, maxTimestamp: 0, producerId: -1, endsTransactionOf: -1, end: 0 }
  return { baseOffset, lastOffset: baseOffset, leaderEpoch, ...rest }
}

function data(producerId: number, producerEpoch: number): Buffer {
  const records = [{ timestamp: 0, key: null, value: Buffer.from('v') }]
  return buildBatch({ producerId, producerEpoch, baseSequence: 0, isTransactional: true, records })
}

/** Logs of node 1, which contain these batches at the end. */
function logsWith(...batches: readonly LoggedBatch[]): LogWatcher {
  const log = new NodeLog()
  log.files.set(0, {
    path: '',
    loss: null,
    baseOffset: 0,
    size: 0,
    synced: 0,
    batches: [...batches],
    rest: Buffer.alloc(0),
  })
  return Object.assign(new LogWatcher(), { log: () => log })
}

test('a batch of an earlier producer is found if it stays in the log', () => {
  const checker = new FencingChecker()
  checker.started('id', { producerId: 7, producerEpoch: 0 })
  checker.written(PARTITION, found(0), data(7, 0), 0)
  checker.started('id', { producerId: 7, producerEpoch: 1 })
  // A follower writes the first batch later than the leader.
  checker.written(PARTITION, found(0), data(7, 0), 0)
  checker.written(PARTITION, found(1), data(7, 1), 0)
  checker.checkAll(logsWith(found(0), found(1)), [1])
  checker.written(PARTITION, found(2), data(7, 0), 0)
  checker.checkAll(logsWith(found(0), found(1), found(2, 2)), [1])
  assert.throws(() => checker.checkAll(logsWith(found(2)), [1]), /fenced producers write nothing: output-0 has a batch/)
})

test('markers of earlier epochs and records of other producers are allowed', () => {
  const checker = new FencingChecker()
  checker.started('id', { producerId: 7, producerEpoch: 5 })
  const marker = { type: 'ABORT', coordinatorEpoch: 0, producerId: 7, producerEpoch: 4, timestamp: 0 } as const
  checker.written(PARTITION, found(0), buildEndTransactionMarker(marker), 0)
  checker.written(PARTITION, found(1), data(8, 0), 0)
  checker.checkAll(logsWith(found(0), found(1)), [1])
})

test('two producers with the same epoch are found', () => {
  const checker = new FencingChecker()
  checker.started('id', { producerId: 7, producerEpoch: 1 })
  assert.throws(() => checker.started('id', { producerId: 7, producerEpoch: 1 }), /fenced producers write nothing: two/)
  assert.throws(() => checker.started('other', { producerId: 7, producerEpoch: 2 }), /duplicate producer id 7/)
})

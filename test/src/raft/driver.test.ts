import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NotLeaderError, RecordBatchTooLargeError } from '#src/metadata/metadata-log.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { names } from '../../storage/support.js'
import {
  appendTopic,
  openNode,
  partitionPath,
  restart,
  snapshotsOf,
  startNode,
  stop,
  topicRecord,
} from './support/rig.js'

/** Records for a batch of about this many MiB. */
function megabytes(count: number): MetadataRecord[] {
  return Array.from({ length: count * 32 }, () => topicRecord('a'.repeat(32_700)))
}

test('the only voter is leader immediately and commits after one sync', async () => {
  const node = openNode()
  const release = node.disk.holdSyncs()
  node.driver.start()
  await node.clock.settle()
  assert.equal(node.log.logEndOffset, 1)
  assert.equal(node.driver.highWatermark, -1)
  assert.deepEqual(node.witness.events, [])
  release()
  await node.clock.settle()
  assert.equal(node.driver.highWatermark, 1)
  assert.deepEqual(node.witness.events, ['leader 1 of 1'])
  assert.deepEqual(node.driver.leader, { leaderId: 1, epoch: 1 })
  const state = node.disk.readFile(`${partitionPath}/quorum-state`).toString()
  assert.equal(
    state,
    '{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}',
  )
})

test('appends of one turn share a batch and a sync, then they are delivered', async () => {
  const node = await startNode()
  const release = node.disk.holdSyncs()
  const first = node.driver.append(1, [topicRecord('a'), topicRecord('b')])
  const second = node.driver.append(1, [topicRecord('c')])
  assert.deepEqual(
    [first, second],
    [
      { baseOffset: 1, lastOffset: 2 },
      { baseOffset: 3, lastOffset: 3 },
    ],
  )
  assert.equal(node.driver.endOffset, 4)
  assert.equal(node.log.logEndOffset, 1)
  let isCommitted = false
  const committed = node.driver.whenCommitted(1, 4).then(() => {
    isCommitted = true
  })
  await node.clock.settle()
  assert.equal(node.log.logEndOffset, 4)
  assert.equal(isCommitted, false)
  // Appended during a sync: a separate batch, covered by the next sync.
  await appendTopic(node, 'd')
  release()
  await committed
  await node.clock.settle()
  assert.deepEqual(node.witness.events.slice(1), ['batch 1..3/1', 'batch 4..4/1'])
  assert.deepEqual(node.witness.topics, ['a', 'b', 'c', 'd'])
  assert.equal(node.witness.batches[0]?.appendTimestamp, node.clock.wallTime())
})

test('with a linger, appends of several turns share a batch', async () => {
  const node = await startNode({ lingerMs: 25 })
  node.driver.append(1, [topicRecord('a')])
  await node.clock.advance(20)
  node.driver.append(1, [topicRecord('b')])
  assert.equal(node.log.logEndOffset, 1)
  await node.clock.advance(5)
  assert.deepEqual(node.witness.events.slice(1), ['batch 1..2/1'])
})

test('an append with a wrong epoch or too many bytes is rejected without an effect', async () => {
  const node = await startNode()
  assert.throws(() => node.driver.append(2, [topicRecord('a')]), NotLeaderError)
  assert.throws(() => node.driver.append(0, [topicRecord('a')]), NotLeaderError)
  assert.throws(() => node.driver.append(1, megabytes(9)), RecordBatchTooLargeError)
  await assert.rejects(node.driver.whenCommitted(2, 9), NotLeaderError)
  assert.equal(node.driver.endOffset, 1)
  node.driver.append(1, megabytes(5))
  node.driver.append(1, megabytes(5))
  await node.clock.settle()
  assert.deepEqual(node.witness.events.slice(1), ['batch 1..160/1', 'batch 161..320/1'])
})

test('resigning drops buffered records and starts a new epoch', async () => {
  const node = await startNode()
  node.driver.append(1, [topicRecord('kept')])
  const waiting = node.driver.whenCommitted(1, 2)
  node.driver.resign(1)
  await assert.rejects(waiting, NotLeaderError)
  await node.clock.settle()
  assert.throws(() => node.driver.append(1, [topicRecord('late')]), NotLeaderError)
  // The record was in the log before the epoch ended, so the next leader (the same node) commits it.
  assert.deepEqual(node.witness.events, ['leader 1 of 1', 'leader -1 of 1', 'batch 1..1/1', 'leader 1 of 2'])
  assert.deepEqual(node.witness.topics, ['kept'])
})

test('after a restart the log is replayed before the node leads a new epoch', async () => {
  const first = await startNode()
  for (const name of ['a', 'b', 'c']) await appendTopic(first, name)
  const second = await restart(first)
  assert.deepEqual(second.witness.events, ['batch 1..1/1', 'batch 2..2/1', 'batch 3..3/1', 'leader 1 of 2'])
  assert.equal(second.driver.endOffset, 5)
  assert.deepEqual(second.witness.topics, ['a', 'b', 'c'])
})

test('a late listener receives the complete log, then the leader', async () => {
  const node = await startNode()
  await appendTopic(node, 'a')
  const late = new (node.witness.constructor as new () => typeof node.witness)()
  node.driver.register(late)
  assert.deepEqual(late.events, ['batch 1..1/1', 'leader 1 of 1'])
})

test('a listener that fails stops the node', async () => {
  const node = openNode()
  node.driver.register({
    onSnapshot: () => {},
    onCommitted: () => {
      throw new Error('cannot replay')
    },
    onLeaderChange: () => {},
  })
  node.driver.start()
  await node.clock.settle()
  await appendTopic(node, 'a')
  assert.deepEqual(
    node.faults.map(fault => fault.message),
    ['cannot replay'],
  )
  assert.throws(() => node.driver.append(1, [topicRecord('b')]), NotLeaderError)
})

test('a disk failure stops the node, and unsynced records are not committed', async () => {
  const node = await startNode()
  node.disk.failAt(2, 'EIO')
  node.driver.append(1, [topicRecord('a')])
  const refused = assert.rejects(node.driver.whenCommitted(1, 2))
  await node.clock.settle()
  await refused
  assert.equal(node.faults.length, 1)
  assert.deepEqual(node.witness.topics, [])
})

test('closing commits appended records', async () => {
  const node = await startNode()
  node.driver.append(1, [topicRecord('last')])
  await stop(node)
  assert.deepEqual(node.witness.topics, ['last'])
  assert.equal(node.clock.timerCount, 0)
  const next = await startNode({ disk: node.disk, clock: node.clock })
  assert.deepEqual(next.witness.topics, ['last'])
})

test('closing completes even if the disk fails meanwhile', async () => {
  for (const io of [1, 2]) {
    const node = await startNode()
    node.driver.append(1, [topicRecord('last')])
    node.disk.failAt(io, 'EIO')
    let isClosed = false
    const closed = node.driver.close().then(() => {
      isClosed = true
    })
    await node.clock.advance(10_000)
    assert(isClosed, `I/O ${io} fails`)
    await closed
    assert.equal(node.faults.length, 1)
  }
})

test('a snapshot is taken after enough committed bytes, and the next start loads it', async () => {
  const limits = { recordBytesBetween: 1000 }
  const node = await startNode({ limits })
  snapshotsOf(node)
  for (let i = 0; i < 12; i++) await appendTopic(node, `topic-${i}`)
  const checkpoints = names(node.disk, partitionPath).filter(
    name => name.includes('checkpoint') && !name.startsWith('leader'),
  )
  assert.deepEqual(checkpoints, [
    '00000000000000000000-0000000000.checkpoint',
    '00000000000000000012-0000000001.checkpoint',
  ])
  const next = await restart(node, { limits })
  assert.deepEqual(next.witness.events, ['snapshot 12-1 of 11', 'batch 12..12/1', 'leader 1 of 2'])
  assert.deepEqual(
    next.witness.topics,
    Array.from({ length: 12 }, (_, i) => `topic-${i}`),
  )
})

test('a snapshot is taken after some time, but only if there are new records', async () => {
  const node = await startNode({ limits: { intervalMs: 3_600_000 } })
  snapshotsOf(node)
  await node.clock.advance(3_600_000)
  assert.equal(node.witness.events.length, 1)
  await appendTopic(node, 'a')
  await node.clock.advance(3_600_000)
  assert(node.disk.exists(`${partitionPath}/00000000000000000002-0000000001.checkpoint`))
  await node.clock.advance(7_200_000)
  const count = node.disk.list(partitionPath).filter(entry => entry.name.endsWith('.checkpoint')).length
  assert.equal(count, 2)
})

test('old snapshots and the log before them are deleted above the size limit, and their files a minute later', async () => {
  const limits = { recordBytesBetween: 1500, retentionBytes: 3000 }
  const node = await startNode({ limits, segmentBytes: 2000 })
  snapshotsOf(node)
  for (let i = 0; i < 40; i++) {
    node.driver.append(1, [topicRecord(`topic-${i}-${'x'.repeat(40)}`)])
    // Keeps the image small.
    node.witness.records.splice(0)
    await node.clock.settle()
  }
  assert(node.log.logStartOffset > 0)
  const files = (): string[] => node.disk.list(partitionPath).map(entry => entry.name)
  const first = files().find(name => name.endsWith('.checkpoint'))!
  assert.equal(Number(first.slice(0, 20)), node.log.logStartOffset)
  assert(files().some(name => name.endsWith('.checkpoint.deleted')))
  await node.clock.advance(60_000)
  assert.deepEqual(
    files().filter(name => name.endsWith('.deleted')),
    [],
  )
  const leftover = `${partitionPath}/${'0'.repeat(20)}.log.deleted`
  node.disk.replaceFile(leftover, Buffer.alloc(1))
  const next = await restart(node, { limits, segmentBytes: 2000 })
  await next.clock.advance(1)
  assert(!next.disk.exists(leftover))
  assert.equal(next.faults.length, 0)
  assert.equal(next.driver.leader.epoch, 2)
  assert(next.witness.events[0]?.startsWith('snapshot'))
})

test('DescribeQuorum returns the current state of the leader', async () => {
  const node = await startNode()
  await node.clock.advance(5000)
  const { driver } = node
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const describe = (request: object): Promise<object> => driver.describeQuorum(request as never)
  const now = node.clock.wallTime()
  assert.deepEqual(await describe({ topics }), {
    errorCode: 0,
    errorMessage: '',
    topics: [
      {
        topicName: '__cluster_metadata',
        partitions: [
          {
            partitionIndex: 0,
            errorCode: 0,
            errorMessage: '',
            leaderId: 1,
            leaderEpoch: 1,
            highWatermark: 1,
            currentVoters: [
              {
                replicaId: 1,
                replicaDirectoryId: 'AAAAAAAAAAAAAAAAAAAAAA',
                logEndOffset: 1,
                lastFetchTimestamp: now,
                lastCaughtUpTimestamp: now,
              },
            ],
            observers: [],
          },
        ],
      },
    ],
    nodes: [{ nodeId: 1, listeners: [{ name: 'CONTROLLER', host: 'localhost', port: 9001 }] }],
  })
  assert.deepEqual(await describe({ topics: [] }), { errorCode: 0, errorMessage: '', topics: [], nodes: [] })
})

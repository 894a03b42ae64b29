import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import { PauseWatch } from '#src/metadata/registration/pause-watch.js'
import type { IoMode } from '#storage/directory-io.js'
import { IO_MODES } from '../../../support/disks/io-modes.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { StallingDisk } from '../../../support/disks/stalling-disk.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import type { WireClient } from '../../../support/wire-client.js'
import { batchOf, replicaSetting } from '../../handlers/replica-support.js'
import { StallingCluster } from '../../health/stalling-cluster.js'

const PAUSE_MS = 11_000
const TIMEOUT_MS = 20_000

function send(client: WireClient, partitions = [0], acks = 1): void {
  const partitionData = partitions.map(index => ({ index, records: batchOf(['a']) }))
  client.send(Produce, 9, { acks, timeoutMs: TIMEOUT_MS, topicData: [{ name: 't', partitionData }] })
}

function answerOf(client: WireClient): string {
  if (!client.hasFrame) return 'waits'
  const { partitionResponses } = client.receive(Produce, 9).responses[0]!
  return partitionResponses.map(({ errorCode }) => errorName(errorCode)).join()
}

/** Broker 1 leads both partitions of `t`. The test plays the controller, and broker 2 never fetches. */
async function setting(ioMode: IoMode = 'inline', isr = [1, 2], replicas = [1, 2]) {
  const clock = new VirtualClock()
  const disk = new SimDisk()
  const stalling = new StallingDisk(disk)
  const caughtUp = Promise.withResolvers<void>()
  const pauses: PauseWatch = new PauseWatch({
    clock,
    logger: keepingLogger(),
    heartbeatIntervalMs: 2000,
    renewSession: async () => {},
    catchUp: () => caughtUp.promise,
    onConfirmed: () => broker.replicas.onConfirmed(),
  })
  const { broker, client } = await replicaSetting({ clock, disk, ioMode, pauses, logDirs: ['/a', '/b'] })
  broker.registerPeer(2)
  broker.createTopic('t', 2, { replicas, isr })
  pauses.start()
  await clock.settle()
  const partitionOf = (index: number) => broker.replicas.partitionOf('t', index)
  const pause = (): void => void (clock.epochMs += PAUSE_MS)
  const blockWrite = (t: TestContext, index: number): void => {
    const { appender } = partitionOf(index)
    const write = appender.write.bind(appender)
    const blocked = (): void => {
      pause()
      write()
    }
    t.mock.method(appender, 'write', blocked, { times: 1 })
  }
  const depose = () => broker.changePartition('t', 0, { leader: 2, isr: [2] })
  const answer = (of = client) => clock.settle().then(() => answerOf(of))
  const confirm = () => caughtUp.resolve()
  return { client, clock, pauses, stalling, partitionOf, pause, blockWrite, depose, confirm, answer }
}

for (const mode of IO_MODES) {
  test(`${mode}: after a blocked write, only the partitions that the broker still leads are acknowledged`, async t => {
    const { client, blockWrite, depose, confirm, answer } = await setting(mode)
    blockWrite(t, 1)
    send(client, [0, 1])
    assert.equal(await answer(), 'waits')
    depose()
    assert.equal(await answer(), 'waits')
    confirm()
    assert.equal(await answer(), 'REQUEST_TIMED_OUT,NONE')
    send(client, [0, 1])
    assert.equal(await answer(), 'NOT_LEADER_OR_FOLLOWER,NONE')
  })

  test(`${mode}: a request that waited in its socket times out without a confirmation`, async () => {
    const { client, clock, pause, answer } = await setting(mode)
    pause()
    send(client)
    await clock.advance(TIMEOUT_MS - 1)
    assert.equal(await answer(), 'waits')
    await clock.advance(1)
    assert.equal(await answer(), 'REQUEST_TIMED_OUT')
  })

  test(`${mode}: acks=all with an ISR of one waits for the confirmation`, async t => {
    const { client, blockWrite, depose, confirm, answer } = await setting(mode, [1])
    blockWrite(t, 1)
    send(client, [0, 1], -1)
    assert.equal(await answer(), 'waits')
    depose()
    confirm()
    assert.equal(await answer(), 'NOT_LEADER_OR_FOLLOWER,NONE')
  })

  test(`${mode}: a partition with one replica never waits`, async () => {
    const { client, clock, pause, answer } = await setting(mode, [1], [1])
    pause()
    await clock.advance(1000)
    for (const acks of [1, -1]) {
      send(client, [0], acks)
      assert.equal(await answer(), 'NONE')
    }
  })
}

test('a queued write that completes after a pause waits, and a result from before the pause is checked again', async () => {
  const { client, stalling, partitionOf, pause, depose, confirm, answer } = await setting('queued')
  stalling.stall(partitionOf(1).directory.path)
  send(client, [0, 1])
  assert.equal(await answer(), 'waits')
  pause()
  depose()
  stalling.release()
  assert.equal(await answer(), 'waits')
  confirm()
  assert.equal(await answer(), 'REQUEST_TIMED_OUT,NONE')
})

test('the write of a coordinator with an ISR of one is committed only after the confirmation', async () => {
  const { clock, partitionOf, pause, confirm } = await setting('inline', [1])
  pause()
  partitionOf(0).appender.appendFromCoordinator(batchOf(['offset']), clock.wallTime())
  assert.equal(partitionOf(0).highWatermark, 0)
  confirm()
  await clock.settle()
  assert.equal(partitionOf(0).highWatermark, 1)
})

test('a batch that the followers have copied needs no confirmation', async () => {
  const { client, clock, partitionOf, pause, answer } = await setting()
  pause()
  send(client)
  assert.equal(await answer(), 'waits')
  partitionOf(0).leader!.onFollowerFetch(2, { fetchOffset: 1, logStartOffset: 0, brokerEpoch: 1 }, 1, clock.now())
  partitionOf(0).advanceHighWatermark()
  assert.equal(await answer(), 'NONE')
})

test('a turn checks for a pause once', async t => {
  const { client, pauses } = await setting()
  const check = t.mock.method(pauses, 'check')
  send(client, [0, 1])
  assert.deepEqual([answerOf(client), check.mock.callCount()], ['NONE,NONE', 1])
})

/** Whole nodes, of which only the active controller is left. It leads the only partition of `t`. */
async function lastNode(t: TestContext) {
  const cluster = await StallingCluster.start(t)
  const id = cluster.nodes[0].broker.parts!.quorum.leader.leaderId!
  const node = cluster.nodes[id - 1]!
  await cluster.createTopic('t', [[id, ...[1, 2, 3].filter(other => other !== id)]])
  const others = cluster.nodes.filter(other => other !== node)
  for (const other of others) other.kill()
  return { cluster, clock: cluster.clock, node, others, client: node.connect() }
}

test('a leader that was not paused goes on without a quorum', async t => {
  const { clock, client } = await lastNode(t)
  await clock.advance(PAUSE_MS)
  send(client)
  await clock.advance(100)
  assert.equal(answerOf(client), 'NONE')
})

test('a paused node does not trust its own controller, but waits for the quorum', async t => {
  const { cluster, clock, others, client } = await lastNode(t)
  clock.epochMs += PAUSE_MS
  send(client)
  await clock.advance(1000)
  assert.equal(answerOf(client), 'waits')
  await cluster.finish(others[0]!.start())
  await clock.advance(500)
  assert.equal(answerOf(client), 'NONE')
})

test('a queued write is not acknowledged while the result of a hand-over is unknown', async t => {
  const { clock, node, client } = await lastNode(t)
  node.stall(node.pathOf('t'))
  send(client)
  await clock.advance(100)
  node.broker.parts!.broker!.additions.handOver.setAsked(true)
  await clock.advance(5000)
  node.recover()
  await clock.advance(500)
  assert.equal(answerOf(client), 'waits')
})

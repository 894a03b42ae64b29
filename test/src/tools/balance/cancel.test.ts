import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { reassign } from '#src/kafka-client/admin/reassignments.js'
import { carryOut } from '#src/tools/balance/carry-out.js'
import { releaseThrottlesOf } from '#src/tools/balance/claim.js'
import { eventually } from '../../../support/wait.js'
import { CRAWL, movingCluster, towards, WAIT_MS } from './support.js'

/** Leaves the moves of t-0 and t-1 from node 2 to node 1 throttled, as a killed command does. */
async function interrupted(context: TestContext) {
  const cluster = await movingCluster(context)
  const { client, create, fill, ok, throttles } = cluster
  await create(
    't',
    [
      [3, 2],
      [3, 2],
    ],
    '-c min.insync.replicas=1',
  )
  await fill('t')
  await ok('configs set --broker 2 follower.replication.throttled.rate=7MiB --yes')
  await ok('configs set --topic t leader.replication.throttled.replicas=0:9 --yes')
  const ofUser = await throttles()
  const stop = new AbortController()
  const onProgress = ({ runningMoves }: { runningMoves: number }) => runningMoves === 2 && stop.abort()
  await assert.rejects(carryOut(client, towards('t', [3, 1]), { throttle: CRAWL, signal: stop.signal, onProgress }))
  const cancel = async (topic: string, partition: number) => {
    assert.deepEqual([...(await reassign(client, [{ topic, partition, replicas: null }]))], [])
    await releaseThrottlesOf(client, [{ topic, partition }], () => {})
  }
  const expectOnlyUsers = () => eventually(async () => assert.deepEqual(await throttles(), ofUser), WAIT_MS)
  return { ...cluster, cancel, expectOnlyUsers }
}

test("a node that is down during a cancellation loses the command's throttle, and keeps the user's", async context => {
  const { kafka, ok, expectOnlyUsers } = await interrupted(context)
  await kafka.nodes[1]!.stop()
  await ok('cluster cancel --yes')
  await kafka.nodes[1]!.start()
  await expectOnlyUsers()
})

test('a node that restarts during its moves keeps its throttle', async context => {
  const { kafka, throttles } = await interrupted(context)
  const before = await throttles()
  await kafka.nodes[1]!.stop()
  await kafka.nodes[1]!.start()
  await eventually(async () => assert.deepEqual(await throttles(), before), WAIT_MS)
})

test('each cancelled move loses its own throttle, and the last one takes the rates with it', async context => {
  const { cancel, throttles, expectOnlyUsers } = await interrupted(context)
  await cancel('t', 0)
  await eventually(async () => {
    const left = await throttles()
    assert.ok(left.includes('t follower.replication.throttled.replicas=1:1,1000000001:1'), left.join('\n'))
    assert.ok(left.includes('1 follower.replication.throttled.rate=1773'), left.join('\n'))
  }, WAIT_MS)
  await cancel('t', 1)
  await expectOnlyUsers()
})

test('cancelling a move that no command has throttled changes no throttle', async context => {
  const { client, throttles } = await interrupted(context)
  const before = await throttles()
  await releaseThrottlesOf(client, [{ topic: 't', partition: 5 }], () => {})
  assert.deepEqual(await throttles(), before)
})

test('moves that cannot be cancelled without their leader keep their throttles until they can', async context => {
  const { kafka, client, create, fill, ok, run, throttles } = await movingCluster(context)
  await create('t', [[2]])
  await fill('t')
  const stop = new AbortController()
  const onProgress = () => stop.abort()
  await assert.rejects(carryOut(client, towards('t', [1]), { throttle: CRAWL, signal: stop.signal, onProgress }))
  await kafka.nodes[1]!.stop()
  assert.match((await run('cluster cancel --yes')).stderr, /t-0 continue: .* Start the brokers/)
  await kafka.nodes[1]!.start()
  await eventually(
    async () => assert.ok((await throttles()).includes('2 leader.replication.throttled.rate=1773')),
    WAIT_MS,
  )
  await eventually(() => ok('cluster cancel --yes'), WAIT_MS)
  await eventually(async () => assert.deepEqual(await throttles(), []), WAIT_MS)
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { reassign } from '#src/kafka-client/admin/reassignments.js'
import type { Client } from '#src/kafka-client/client.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import { cancelAll } from '#src/tools/balance/cancel.js'
import { type CarryOptions, carryOut, type MakePlan } from '#src/tools/balance/carry-out.js'
import { eventually } from '../../../support/wait.js'
import { CRAWL, intercept, movingCluster, towards, WAIT_MS } from './support.js'

const CHANGES = /^(Alter|Incremental|Elect)/
const onNode1 = (count: number) => Array.from({ length: count }, () => [1])

/** Starts slow moves, and resolves when they have copied something. `ended` has the message of a failure. */
async function crawling(client: Client, planOf: MakePlan, options: CarryOptions = {}) {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>()
  const notes: string[] = []
  const ended = carryOut(client, planOf, {
    throttle: CRAWL,
    parallel: 1,
    onNote: sentence => notes.push(sentence),
    onProgress: ({ copiedBytes }) => copiedBytes > 0 && open(),
    ...options,
  }).then(
    () => 'done',
    (error: Error) => error.message,
  )
  await Promise.race([opened, ended.then(assert.fail)])
  return { ended, notes }
}

test('a run continues one that crashed after any change, and leaves only the throttles of the user', async context => {
  const { client, connect, create, fill, ok, replicas, throttles } = await movingCluster(context)
  await create('t', onNode1(2), '-c follower.replication.throttled.replicas=*')
  await fill('t', 1)
  await ok('configs set --topic t leader.replication.throttled.replicas=0:1,9:9 --yes')
  await ok('configs set --broker 2 follower.replication.throttled.rate=7MiB --yes')
  await ok('configs set --cluster replica.alter.log.dirs.io.max.bytes.per.second=1GiB --yes')
  const before = await throttles()
  let crashes = 0
  for (let hasCrashed = true; hasCrashed; crashes++) {
    const planOf = towards('t', [((crashes + 1) % 2) + 1])
    const sent: Promise<unknown>[] = []
    const doomed = intercept(connect(), (api, send) => {
      if (sent.length > crashes) return Promise.reject(new Error('crash'))
      return CHANGES.test(api) ? sent[sent.push(send()) - 1]! : send()
    })
    hasCrashed = await carryOut(doomed, planOf, { parallel: 1 }).then(
      () => false,
      error => error.message === 'crash' || assert.fail(error),
    )
    await Promise.allSettled(sent)
    doomed.close()
    await carryOut(client, planOf)
    assert.deepEqual(await replicas('t'), Array(2).fill(`${((crashes + 1) % 2) + 1}`))
    await eventually(async () => assert.deepEqual(await throttles(), before, `after change ${crashes}`), WAIT_MS)
  }
  assert.ok(crashes > 10, `${crashes}`)
})

test('after an interruption the moves stay throttled, and the throttle of the next run applies', async context => {
  const { client, create, fill, replicas, throttles, ok } = await movingCluster(context)
  await create('t', onNode1(3))
  await fill('t')
  const stop = new AbortController()
  const { ended, notes } = await crawling(client, towards('t', [2]), { signal: stop.signal, parallel: 2 })
  stop.abort(new Error('interrupted'))
  assert.equal(await ended, 'interrupted')
  assert.match(notes.join(), /^2 moves continue in the cluster. Run this again/)
  assert.deepEqual(await replicas('t'), ['2 moving', '2 moving', '1'])
  assert.match(await ok('cluster reassignments'), /t +0 +2,1 +2 +1 +[\d.]+ K?i?B of 19\d.\d KiB\n/)
  assert.ok((await throttles()).includes('2 follower.replication.throttled.rate=1773'))
  const carried = await carryOut(client, towards('t', [2]), { throttle: null })
  assert.deepEqual([carried.moves, await replicas('t')], [3, ['2', '2', '2']])
  await eventually(async () => assert.deepEqual(await throttles(), []), WAIT_MS)
})

test('a running command stops when it is cancelled, replaced or overruled', async context => {
  const { client, connect, create, fill, replicas, throttles, ok } = await movingCluster(context)
  await create('t', onNode1(2))
  await fill('t')
  const isUntouched = () =>
    eventually(async () => assert.deepEqual([await replicas('t'), await throttles()], [['1', '1'], []]), WAIT_MS)
  const moving = () => eventually(async () => assert.match(`${await replicas('t')}`, /moving/), WAIT_MS)
  // The quota of the nodes is used up after the first run, so later ones copy nothing.
  const start = (options: CarryOptions = {}) =>
    carryOut(connect(), towards('t', [2]), { throttle: CRAWL, parallel: 1, ...options })

  const first = await crawling(connect(), towards('t', [2]))
  assert.equal(await ok('cluster cancel --yes'), 'Cancelled 1 move.\n')
  assert.match(await first.ended, /^cancelled by/)
  await isUntouched()

  // The cancellation comes between the check of the claim and the start of the move.
  const racing = intercept(connect(), async (api, send) => {
    if (api === 'AlterPartitionReassignments' && (await replicas('t'))[0] === '1') await cancelAll(client)
    return send()
  })
  await ok('configs set --broker 3 follower.replication.throttled.rate=1 --yes')
  await ok('configs set --topic t follower.replication.throttled.replicas=* --yes')
  await assert.rejects(carryOut(racing, towards('t', [3]), { throttle: CRAWL, parallel: 1 }), /cancelled by/)
  await ok('configs unset --broker 3 follower.replication.throttled.rate --yes')
  await ok('configs unset --topic t follower.replication.throttled.replicas --yes')
  await isUntouched()

  const overruled = assert.rejects(start({ graceMs: 200 }), /somebody else has cancelled or changed the move of t-0/)
  await moving()
  await reassign(client, [{ topic: 't', partition: 0, replicas: null }])
  await overruled
  await isUntouched()

  const replaced = assert.rejects(start(), /another command has taken over/)
  await moving()
  const successor = start()
  await replaced
  await Promise.all([assert.rejects(successor, /cancelled by/), cancelAll(client)])
  await isUntouched()
})

test('lost responses and a change of the controller only delay the moves', async context => {
  const { kafka, connect, create, fill, replicas, throttles } = await movingCluster(context)
  const controller = kafka.nodes[kafka.activeControllerId - 1]!
  const [from, to] = [1, 2, 3].filter(id => id !== controller.nodeId) as [number, number]
  await create('t', Array(4).fill([from]))
  await fill('t', 1)
  let requests = 0
  const unlucky = intercept(connect(), async (api, send) => {
    if (api !== 'AlterPartitionReassignments' || ++requests > 3) return send()
    if (requests > 1) await send()
    if (requests < 3) throw new Failure('may or may not have taken effect', Status.UNREACHABLE)
    controller.kill()
    await controller.start()
    return send()
  })
  await carryOut(unlucky, towards('t', [to]), { parallel: 1, graceMs: 500 })
  assert.deepEqual(await replicas('t'), Array(4).fill(`${to}`))
  await eventually(async () => assert.deepEqual(await throttles(), []), WAIT_MS)
})

test('a move to a node that stops is cancelled in the end, and the plan takes another node', async context => {
  const { kafka, client, create, fill, replicas, ok } = await movingCluster(context)
  await create('t', onNode1(1))
  await fill('t')
  const planOf: MakePlan = layout => towards('t', [layout.nodes[1]!.isUp ? 2 : 3])(layout)
  const { ended, notes } = await crawling(client, planOf, { patienceMs: 500 })
  await kafka.nodes[1]!.stop()
  for (const [id, side] of [
    [1, 'leader'],
    [3, 'follower'],
  ]) {
    await ok(`configs set --broker ${id} ${side}.replication.throttled.rate=1GiB --yes`)
  }
  assert.deepEqual([await ended, await replicas('t')], ['done', ['3']])
  assert.match(notes.join('\n'), /t-0 cannot move on, because node 2 is down.*\nCancelled the moves of t-0/)
  assert.match(notes.at(-1)!, /^Cannot reach node 2, so the controller removes any throttle there/)
})

test('a move waits while it would leave too few replicas in sync, and a deleted topic is skipped', async context => {
  const { kafka, client, create, fill, replicas, throttles, ok } = await movingCluster(context)
  await create('gone', onNode1(2))
  await fill('gone')
  const { ended } = await crawling(client, towards('gone', [2]))
  await ok('topics delete gone --yes')
  assert.equal(await ended, 'done')

  await create('t', [[1, 2]], '-c min.insync.replicas=2')
  await assert.rejects(carryOut(client, towards('t', [1]), { patienceMs: 0 }), /t-0 cannot move: fewer replicas than/)
  await kafka.nodes[2]!.stop()
  let restart: Promise<void> | undefined
  const onNote = () => {
    restart ??= kafka.nodes[2]!.start()
  }
  await carryOut(client, towards('t', [1, 3]), { onNote })
  await restart
  assert.deepEqual(await replicas('t'), ['1,3'])
  await eventually(async () => assert.deepEqual(await throttles(), []), WAIT_MS)
})

test('plans that never get empty, or that grow beyond the agreed one, end the run', async context => {
  const { client, create } = await movingCluster(context)
  await create('t', [[1]])
  await carryOut(client, towards('t', [1, 2]))
  const restless: MakePlan = layout => towards('t', layout.partitions[0]!.replicas.toReversed())(layout)
  const { moves, leftMoves, elections } = await carryOut(client, restless, { isOptional: true })
  assert.deepEqual({ moves, leftMoves, elections }, { moves: 3, leftMoves: 1, elections: 1 })
  await assert.rejects(carryOut(client, restless), /has changed a lot/)
  const huge: MakePlan = layout => {
    return { blockers: [], moves: towards('t', [1, 3])(layout).moves.map(move => ({ ...move, bytes: 2 ** 30 })) }
  }
  await assert.rejects(carryOut(client, huge, { agreed: { moves: [], blockers: [] } }), /has changed a lot/)
  assert.equal((await carryOut(client, huge)).moves, 1)
})

test('replicas arrive in their directories, and moves between directories are throttled', async context => {
  const { client, connect, create, fill, partitions, disk, ok, throttles } = await movingCluster(context, 2)
  const directories = async () => (await partitions('t')).map(one => `${one.directories}${one.isMoving ? '!' : ''}`)
  await create('t', onNode1(2))
  await fill('t', 6, 500_000)
  await carryOut(client, towards('t', [2], disk(2, 1)))
  assert.deepEqual(await directories(), [disk(2, 1), disk(2, 1)])
  const { ended } = await crawling(connect(), towards('t', [2], disk(2, 0)))
  assert.deepEqual(await directories(), [`${disk(2, 0)}!`, disk(2, 1)])
  await ok('cluster cancel --yes')
  assert.match(await ended, /^cancelled by/)
  assert.deepEqual(await directories(), [disk(2, 1), disk(2, 1)])
  await carryOut(client, towards('t', [2], disk(2, 0)))
  assert.deepEqual(await directories(), [disk(2, 0), disk(2, 0)])
  await eventually(async () => assert.deepEqual(await throttles(), []), WAIT_MS)
})

test('empty partitions move in batches, whatever the limit on parallel moves', async context => {
  const { connect, create, replicas } = await movingCluster(context)
  await create('t', onNode1(50))
  const requests: string[] = []
  const counting = intercept(connect(), (api, send) => {
    requests.push(api)
    return send()
  })
  await carryOut(counting, towards('t', [2]), { parallel: 1 })
  assert.deepEqual(await replicas('t'), Array(50).fill('2'))
  assert.equal(requests.filter(api => api === 'AlterPartitionReassignments').length, 1)
})

import assert from 'node:assert/strict'
import { renameSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { reassign } from '#src/kafka-client/admin/reassignments.js'
import { eventually } from '../../../../support/wait.js'
import { CRAWL, movingCluster, WAIT_MS } from '../../../tools/balance/support.js'
import { numbered } from '../run.js'

test('a node is drained, stays empty, and is filled again, and no record is lost', async context => {
  const { ok, fails, json, throttles, partitions } = await movingCluster(context)
  const loads = async () =>
    (await json('cluster describe')).brokers.map((one: Record<string, number>) => `${one.replicas}/${one.leaders}`)
  const input = numbered(1000).replaceAll('\n', ':x\n')
  await ok('topics create orders -p 18 -r 2')
  await ok('produce orders --key-separator :', { input })
  const shown = await ok('cluster drain 3 --dry-run --throttle 1KiB')
  assert.match(
    shown,
    /\nand 2 more; .*\n3 +12 -> 0 +6 -> 0 .*\n12 moves: .* about [\d.]+ seconds? at 1.0 KiB\/s.\nCordons node 3/s,
  )
  assert.equal((await json('cluster drain 3 --dry-run')).moves.length, 12)
  await fails('cluster drain 3', 2, /add --yes to drain node 3/)
  await fails('cluster drain 2 3 --yes', 1, /nothing was changed. orders-.* and 15 more cannot move: too few nodes/)
  await fails('cluster drain 7', 1, /node 7 is not a broker of this cluster, which has 1, 2, 3/)
  await fails('cluster drain 3 --throttle 5MB', 2, /MB may count in steps of 1000 or of 1024/)
  await fails('cluster balance order', 1, /Did you mean 'orders'/)
  assert.equal(await ok('cluster uncordon 2 3'), 'Nothing is cordoned there.\n')
  assert.deepEqual(await loads(), ['12/6', '12/6', '12/6'])

  assert.match(await ok('cluster drain 3 --yes'), /^Moved 12 partitions .* No replica is left on node 3.\n$/)
  assert.match(await ok('cluster drain 3'), /Nothing to do/)
  assert.match(await ok('cluster log-dirs'), /\n +2 +online +\d.*\n +3 +online, cordoned +0 /)
  await ok('topics create later -p 6 -r 1')
  assert.match(await ok('cluster balance'), /^Node 3 is cordoned.*Nothing to do/s)
  assert.deepEqual(await loads(), ['21/12', '21/12', '0/0'])

  await ok('cluster uncordon 3 --yes')
  assert.equal((await json('cluster balance --yes')).result.leftMoves, 0)
  await eventually(async () => assert.deepEqual(await loads(), ['14/8', '14/8', '14/8']), WAIT_MS)
  assert.ok((await partitions('orders')).every(({ leader, replicas }) => leader === replicas[0]))
  // A node that was down at the end of a run still has its rate.
  await ok('configs set --broker 2 leader.replication.throttled.rate=1773 --yes')
  assert.match(await ok('cluster balance'), /Nothing to do/)
  assert.deepEqual((await ok('consume orders --key-separator :')).split('\n').sort(), input.split('\n').sort())
  await eventually(async () => assert.deepEqual(await throttles(), []), WAIT_MS)
})

test('balance refuses while a node is down, and drain cancels the moves to it', async context => {
  const nodeOptions = (node: number) => ({ 'broker.rack': `r${node}` })
  const { kafka, client, run, ok, fails, create, fill, replicas } = await movingCluster(context, 1, { nodeOptions })
  await create('t', [
    [3, 1],
    [1, 2],
  ])
  await fill('t', 1)
  await kafka.nodes[2]!.stop()
  await reassign(client, [{ topic: 't', partition: 1, replicas: [1, 3] }])
  await fails('cluster balance --yes', 1, /node 3 is down.*`ottla cluster drain 3`/)
  await fails('cluster uncordon 3', 1, /node 3 is down/)
  const { status, stderr } = await run('cluster drain 3 --yes')
  assert.match(stderr, /Cannot cordon node 3, because it is down.*\nCancelled the moves of t-1 /)
  assert.deepEqual([status, (await replicas('t')).map(one => one.split(',').sort().join())], [0, ['1,2', '1,2']])
  await ok('cluster balance --yes')
})

test('a cordoned node keeps its replicas while the others move', async context => {
  const { ok, create, place, fails } = await movingCluster(context)
  await create('t', [[1, 3]])
  await ok('configs set --broker 3 cordoned.log.dirs=* --yes')
  let topics = 0
  await eventually(() => fails(`topics create all-${topics++} -r 3`, 1, /cordoned/), WAIT_MS)
  await place('t', [[2, 3]])
})

test('a disk is drained into the other one of its node, and a failed one into other nodes', async context => {
  const { ok, fails, create, fill, partitions, disk } = await movingCluster(context, 2)
  const count = async (topic: string, path: string) =>
    (await partitions(topic)).filter(({ directories }) => directories.includes(path)).length
  await create('t', Array(4).fill([1, 2]))
  await fill('t', 2)
  await fails(`cluster drain 1 --dir ${disk(1, 2)}`, 1, /node 1 has no directory/)
  assert.match(await ok(`cluster drain 1 --dir ${disk(1, 1)}/ --dry-run`), /1a +\d -> 4 .*\n.*1b +\d -> 0 /)
  await ok(`cluster drain 1 --dir ${disk(1, 1)} --yes`)
  await ok('topics create later -p 4 -r 3')
  await eventually(async () => assert.equal(await count('later', disk(1, 0)), 4), WAIT_MS)
  assert.equal(await count('t', disk(1, 0)), 4)
  await ok('topics delete later --yes')
  await ok(`cluster uncordon 1 --dir ${disk(1, 1)} --yes`)
  await ok('cluster balance --yes')
  assert.notEqual(await count('t', disk(1, 1)), 0)

  await ok('topics create wide -p 4 -r 3')
  await eventually(async () => assert.notEqual(await count('wide', disk(1, 1)), 0), WAIT_MS)
  renameSync(disk(1, 1), `${disk(1, 1)}-lost`)
  writeFileSync(disk(1, 1), '')
  await ok('topics create probe -p 4 -r 3')
  await eventually(async () => assert.match(await ok('cluster log-dirs'), /offline/), WAIT_MS)
  await fails(`cluster drain 1 --dir ${disk(1, 1)} --yes`, 1, /wide-.* cannot move: too few nodes/)
  await ok('topics delete probe wide --yes')
  assert.notEqual(await count('t', disk(1, 1)), 0)
  await ok(`cluster drain 1 --dir ${disk(1, 1)} --yes`)
  assert.equal(await count('t', disk(1, 1)), 0)
  await eventually(async () => assert.ok((await partitions('t')).every(({ isr }) => isr.length === 2)), WAIT_MS)
})

test('a user who may not see all topics cannot drain, and needs no AlterConfigs without a throttle', async context => {
  const security = { users: { admin: 'secret', ann: 'secret' }, superUsers: ['admin'] }
  const { kafka, ok, commandsOf, create, fill, replicas } = await movingCluster(context, 1, security)
  const ann = commandsOf('ann')
  await create('secret', [[3]])
  await create('t', [[1], [1], [1]])
  await fill('t', 1)
  await ok('acls create --principal ann --cluster --operation describe,alter')
  await ok('acls create --principal ann --topic t --operation describe')
  await eventually(() => ann.ok('topics describe t'), WAIT_MS)
  await ann.fails('cluster drain 3 --yes', 1, /node 3 has replicas of topics that this user may not see/)
  await ann.fails('cluster balance --yes', 1, /A throttle needs AlterConfigs/)
  assert.match(await ann.ok('cluster balance --yes --throttle none'), /may not describe are left out.*uneven\.\n$/)
  assert.deepEqual((await replicas('t')).sort(), ['1', '2', '3'])
  await kafka.nodes[2]!.stop()
  await ann.fails('cluster drain 3 --yes', 1, /node 3 may have replicas of topics that this user may not see/)
})

test('a drain overrules automatic balancing that fills the same node', async context => {
  const options = { 'auto.balance.throttle.bytes.per.second': CRAWL, 'auto.balance.check.interval.ms': 1000 }
  const { ok, create, fill, replicas, throttles } = await movingCluster(context, 1, { options })
  await create('t', [[1], [1], [2], [2]])
  await fill('t')
  await ok('configs set --cluster auto.balance.enable=true --yes')
  await eventually(async () => assert.ok((await replicas('t')).includes('3 moving')), WAIT_MS)
  await ok('cluster drain 3 --yes')
  await eventually(async () => assert.deepEqual(await throttles(), []), WAIT_MS)
  assert.deepEqual(await replicas('t'), ['1', '1', '2', '2'])
})

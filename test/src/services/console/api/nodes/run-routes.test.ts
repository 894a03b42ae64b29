import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { type TestContext, test } from 'node:test'
import type { startCluster } from '#src/index.js'
import type {
  BalanceRun,
  BalanceTask,
  BrokerListing,
  MoveListing,
  MovePlan,
  RunStatus,
  TaskPreview,
} from '#src/services/console/api/nodes/types.js'
import { CLIENT } from '#src/services/console/server.js'
import { startClusterFor } from '../../../../../support/system/started-nodes.js'
import { eventually } from '../../../../../support/wait.js'
import { commandsFor } from '../../../../cli/admin/run.js'
import { callerOf, logIn, startStandalone } from '../callers.js'

type Caller = ReturnType<typeof callerOf>
type Cluster = Awaited<ReturnType<typeof startCluster>>

const WAIT_MS = 60_000
const DRAIN: BalanceTask = { kind: 'drain', broker: 2 }
const BALANCE: BalanceTask = { kind: 'balance' }
/** At this rate, a run with `fill` takes minutes. */
const SLOW = 1024

const previewPath = (task: BalanceTask) => `nodes/run/preview?task=${encodeURIComponent(JSON.stringify(task))}`
const request = (task: BalanceTask, throttle: number | null) => ({ task, throttle, parallel: 1, previewedBytes: 0 })
const statusOf = ({ ok }: Caller) => ok<RunStatus>('nodes/run')
const movesOf = async ({ ok }: Caller) => (await ok<MoveListing>('nodes/reassignments')).moves

function untilRun(caller: Caller, isReached: (run: BalanceRun) => boolean): Promise<void> {
  return eventually(async () => {
    const { run } = await statusOf(caller)
    assert.ok(run !== null && isReached(run), JSON.stringify(run))
  }, WAIT_MS)
}
const isMoving = ({ progress }: BalanceRun) => (progress?.runningMoves ?? 0) > 0

/** Each partition needs several fetches, so that a throttle holds it back. */
async function fill(kafka: Cluster): Promise<void> {
  await kafka.createTopics({ jobs: { partitions: 4, replicationFactor: 1 } })
  for (let round = 0; round < 4; round++) {
    await kafka.produce(
      'jobs',
      [0, 1, 2, 3].map(partition => ({ partition, value: randomBytes(600_000) })),
    )
  }
}

/** A console outside the nodes, as `ottla console` starts it. */
function consoleOf(context: TestContext, kafka: Cluster, isReadOnly = false) {
  return startStandalone(context, kafka, { isReadOnly, client: CLIENT })
}

test('a drain is previewed, cancelled, interrupted with its console and continued, and a balance takes it back', async context => {
  const kafka = await startClusterFor(context, { brokers: 2 })
  await fill(kafka)
  const command = commandsFor(kafka)
  const throttles = async () => {
    const all = ['--cluster', '--broker 1', '--broker 2', '--topic jobs'].map(one => command.ok(`configs list ${one}`))
    return (await Promise.all(all)).join().match(/throttled|io\.max\.bytes/g)?.length ?? 0
  }
  const [first, second, reader] = [
    await consoleOf(context, kafka),
    await consoleOf(context, kafka),
    await consoleOf(context, kafka, true),
  ]
  const brokers = async () =>
    (await second.ok<BrokerListing>('nodes/brokers')).brokers.map(one => [one.replicas, one.disks![0]!.isCordoned])

  const { loads, moveCount, copiedBytes } = await reader.ok<TaskPreview>(previewPath(DRAIN))
  assert.deepEqual(
    loads.map(({ before, after }) => [before.replicas, after.replicas]),
    [
      [2, 4],
      [2, 0],
    ],
  )
  assert.deepEqual([moveCount, copiedBytes], [2, loads[1]!.before.bytes])
  for (const path of ['run', 'run/cancel', 'uncordon']) await reader.fails(403, /read-only/, `nodes/${path}`, {})
  await first.fails(400, /node 7 is not a broker/, previewPath({ kind: 'drain', broker: 7 }))
  await first.fails(400, /task: expected JSON/, 'nodes/run/preview?task=x')
  await first.fails(400, /throttle: expected an integer/, 'nodes/run', request(DRAIN, 0))

  await first.ok('nodes/run', request(DRAIN, SLOW))
  await untilRun(first, isMoving)
  assert.equal((await movesOf(first)).length, 1)
  await first.fails(409, /in progress/, 'nodes/run', request(BALANCE, null))
  await first.fails(409, /being drained/, 'nodes/uncordon', { broker: 2 })
  await first.ok('nodes/run/cancel', {})
  assert.deepEqual([(await statusOf(first)).run!.state, await movesOf(first)], ['cancelled', []])
  await eventually(async () => assert.equal(await throttles(), 0), WAIT_MS)

  await first.ok('nodes/run', request(DRAIN, SLOW))
  await untilRun(first, isMoving)
  await first.close()
  assert.deepEqual(await statusOf(second), { run: null, hasOtherRun: true })
  assert.ok((await second.ok<TaskPreview>(previewPath(DRAIN))).takesOver)
  await second.ok('nodes/run', request(DRAIN, null))
  await untilRun(second, ({ state }) => state === 'done')
  assert.deepEqual(
    [await brokers(), await throttles()],
    [
      [
        [4, false],
        [0, true],
      ],
      0,
    ],
  )
  await second.fails(409, /cannot move: too few nodes/, 'nodes/run', request({ kind: 'drain', broker: 1 }, null))

  await second.ok('nodes/uncordon', { broker: 2 })
  await second.ok('nodes/run', request(BALANCE, null))
  await untilRun(second, ({ task, state }) => task.kind === 'balance' && state === 'done')
  assert.deepEqual(await brokers(), [
    [2, false],
    [2, false],
  ])
  assert.equal((await command.ok('consume jobs --json')).trimEnd().split('\n').length, 16)
})

test('a run starts no move after its console has closed', async context => {
  const kafka = await startClusterFor(context, { brokers: 2 })
  await fill(kafka)
  const { ok, json } = commandsFor(kafka)
  const closing = await consoleOf(context, kafka)
  await closing.ok('nodes/run', request(DRAIN, SLOW))
  await untilRun(closing, isMoving)
  await closing.close()
  for (const id of [1, 2])
    await ok(`configs unset --broker ${id} leader.replication.throttled.rate follower.replication.throttled.rate --yes`)
  await ok('cluster reassignments --wait')
  // A run that was still alive would notice the end of its move within a second.
  await assert.rejects(
    eventually(async () => assert.equal((await json('cluster describe')).brokers[0].replicas, 4), 1500),
  )
})

test('a run needs permissions, and stops with the session that started it', async context => {
  const password = 'secret'
  const kafka = await startClusterFor(context, {
    brokers: 2,
    console: true,
    users: { admin: password, guest: password, viewer: password, mover: password },
    superUsers: ['admin'],
    acls: [
      { user: 'viewer', allow: 'describe', cluster: true },
      { user: 'mover', allow: 'alter', cluster: true },
    ],
  })
  await fill(kafka)
  const as = (user: string) => logIn(kafka.consoleUrl!, user, password)
  const [admin, guest, viewer, mover] = await Promise.all([as('admin'), as('guest'), as('viewer'), as('mover')])
  await callerOf(kafka.consoleUrl!).fails(401, /Sign in/, 'nodes/run', request(DRAIN, null))
  await guest.fails(403, /permission Describe/, 'nodes/run')
  await guest.fails(403, /permission Describe/, previewPath(BALANCE))
  await viewer.fails(403, /permission Alter /, 'nodes/run', request(BALANCE, null))
  await mover.fails(403, /Cordoning needs the permission AlterConfigs/, 'nodes/run', request(DRAIN, null))
  await mover.fails(403, /A throttle needs the permission AlterConfigs/, 'nodes/run', request(BALANCE, SLOW))

  const { key } = await callerOf(kafka.consoleUrl!).ok<{ key: string }>('session', { username: 'admin', password })
  await callerOf(kafka.consoleUrl!, key).ok('nodes/run', request(DRAIN, SLOW))
  await untilRun(viewer, isMoving)
  await viewer.fails(403, /permission Alter /, 'nodes/run/cancel', {})
  await viewer.fails(403, /permission AlterConfigs/, 'nodes/uncordon', { broker: 2 })
  await untilRun(viewer, ({ state, user }) => state === 'running' && user === 'admin')
  await fetch(`${kafka.consoleUrl}/api/session`, { method: 'DELETE', headers: { authorization: `Bearer ${key}` } })
  await untilRun(viewer, ({ state, reason }) => state === 'stopped' && /session/.test(reason!))
  await admin.ok('nodes/run/cancel', {})
  assert.deepEqual([(await statusOf(admin)).hasOtherRun, await movesOf(admin)], [false, []])
})

test('the dialog for one topic spreads it over the chosen brokers, and keeps min.insync.replicas', async context => {
  const kafka = await startClusterFor(context, { brokers: 3, console: true })
  await kafka.createTopics({
    jobs: { partitions: 4, replicationFactor: 2, config: { 'min.insync.replicas': 2 } },
    single: { partitions: 6, replicationFactor: 1 },
  })
  const { ok, fails } = callerOf(kafka.consoleUrl!)
  const path = 'nodes/reassignments/preview'
  const { partitions } = await ok<MovePlan>(path, { topic: 'single', brokers: [1, 3] })
  assert.equal(
    partitions
      .flatMap(({ replicas }) => replicas)
      .sort()
      .join(''),
    '111333',
  )
  assert.equal(partitions.filter(one => one.previous[0] !== one.replicas[0]).length, 2)
  const some = await ok<MovePlan>(path, { topic: 'jobs', partitions: [1, 2], brokers: [2, 3] })
  assert.deepEqual(some.partitions.map(({ replicas }) => replicas.join()).sort(), ['2,3', '3,2'])
  await fails(409, /min.insync.replicas/, path, { topic: 'jobs', brokers: [1, 2], replicationFactor: 1 })
  const edited = some.partitions.map(one => ({ ...one, replicas: [one.previous[0]] }))
  await fails(409, /Nothing was started: jobs-1 would have 1 replica in sync/, 'nodes/reassignments', {
    partitions: edited,
  })
})

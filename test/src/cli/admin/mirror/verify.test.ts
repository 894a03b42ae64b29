import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchWithTimes, HARD_TIMES, LONG_MAX, NANOS } from '../../../../support/long-values.js'
import { startProducer } from '../../../../support/transactional-producer.js'
import { until } from '../../../../support/wait.js'
import { produce } from '../../../services/metrics/requests.js'
import { startPair } from '../../../tools/mirror/mirroring.js'
import { commandsFor } from '../run.js'

const options = {
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'log.cleaner.backoff.ms': 20,
}

test('a right copy has no difference under load, with compaction and transactions', async context => {
  const config = { 'cleanup.policy': 'compact', 'segment.ms': '50', 'min.cleanable.dirty.ratio': '0' }
  const topics = { table: { config, partitions: 2 }, events: {} }
  const { source, target, start } = await startPair(context, { options, topics }, { options })
  const { json } = commandsFor(target)
  const producer = await startProducer(() => source.brokers, 'load', 2)
  let [isLoaded, round] = [true, 0]
  const load = async () => {
    for (; isLoaded; round++) {
      await source.produce(
        'table',
        [0, 1, 2].map(at => ({ key: `k${(round + at) % 7}`, value: round % 5 ? `${round}` : null })),
      )
      await producer.send('events', 0, [`${round}`])
      await producer.sendOffset('reader', 'events', 0, round)
      await producer.end(round % 3 > 0)
    }
  }
  const loading = load()
  try {
    await (await start()).reaches(({ state }) => state === 'following')
    const hasCompacted = async () => (await target.records('table')).length < round
    for (let count = 0; count < 3 || !(await hasCompacted()); count++) {
      const { wrong, unchecked, changed, partitions, records } = await json('mirror verify')
      assert.deepEqual([wrong, unchecked, changed, partitions, records > 0], [[], [], [], 3, true])
    }
  } finally {
    isLoaded = false
    await loading
  }
})

test('a stopped mirror and a promoted one are compared with what the source has got since', async context => {
  const schemas = { 'a-value': { type: 'string' } } as const
  const { source, target, start, promote } = await startPair(context, {
    topics: { a: {}, b: {} },
    registry: true,
    schemas,
  })
  const { ok, fails, run } = commandsFor(target)
  const differs = async (flags: string) => (await fails(`mirror verify${flags}`, 4, /differs from the source/)).stdout
  await source.produce('b', 'first')
  const mirror = await start()
  await mirror.settled()
  await mirror.stop()
  assert.match(
    await ok('mirror verify'),
    /^Compared mirror 'default' \(not running\) .*: 1 equal record in 2 partitions\.\n$/,
  )

  await source.produce('b', 'second')
  assert.match(await differs(''), /^Wrong: b-0: the target lacks offset 1\. The mirror has not copied them\.$/m)
  await ok(`mirror verify ${source.bootstrapServers} --name default --topics a --throttle 1MiB`)
  await ok('mirror verify --exclude b')
  assert.match((await fails('mirror verify --topics c*', 1, /incomplete/)).stdout, /No selected topic matches 'c\*'/)
  await fails(`mirror verify ${target.bootstrapServers}`, 2, /the same cluster/)
  await fails('mirror verify --acls', 2, /--acls is for running a mirror/)

  await promote()
  await target.produce('b', 'in the target')
  await ok('mirror verify')
  await ok('configs set --topic a retention.ms=30d')
  assert.match(await differs(''), /Topic 'a': retention.ms is 604800000 in the source, and 2592000000 in the target/)
  const body = JSON.stringify({ schema: '"long"' })
  await fetch(`${source.registryUrl}/subjects/late/versions`, {
    method: 'POST',
    body,
    headers: { 'content-type': 'application/json' },
  })
  assert.match(await differs(' --no-configs'), /The target lacks schema 2 \(version 1 of subject 'late'\)/)
  await ok('mirror verify --no-configs --without schemas')
  assert.match(await ok('mirror verify --no-configs --topics b'), /Note: The target lacks schema 2/)

  await source.produce('b', 'forgotten')
  const { status, stdout } = await run('mirror verify --no-configs --without schemas --json')
  const { wrong, isComplete, state } = JSON.parse(stdout)
  assert.deepEqual([status, isComplete, state], [4, true, 'promoted'])
  assert.deepEqual(wrong, ['b-0: the target lacks offset 2. The source has them beyond the end of the promotion.'])
})

test('an id that means another schema in the target is a difference', async context => {
  const { target, start } = await startPair(
    context,
    { registry: true, schemas: { 'a-value': { type: 'string' } } },
    { registry: true, schemas: { 'b-value': { type: 'long' } } },
  )
  await (await start()).reaches(({ problems }) => problems.length > 0)
  const { stdout } = await commandsFor(target).fails('mirror verify --wait 0s', 4, /differs/)
  assert.match(stdout, /^Reported by the mirror: The schema 1 .* is left out/m)
  assert.match(stdout, /^Wrong: The target has a different schema 1 \(version 1 of subject 'a-value'\)\.$/m)
})

test("schemas are read through the source's registry if it has no _schemas", async context => {
  const hosted = {
    options: { 'registry.topic': 'hosted' },
    registry: true,
    schemas: { 'a-value': { type: 'string' } },
  } as const
  const { source, target, start } = await startPair(context, hosted)
  const { ok, fails } = commandsFor(target)
  const mirror = await start()
  await mirror.settled()
  await mirror.stop()
  await ok('mirror verify')
  assert.match(
    (await fails(`mirror verify --source-registry ${source.registryUrl}`, 4, /differs/)).stdout,
    /lacks schema 1/,
  )
})

test('records that the source has deleted before they were copied are not checked, unless that is accepted', async context => {
  const { source, target, start, promote } = await startPair(context, { topics: { a: {}, b: {} } })
  const { ok, fails } = commandsFor(target)
  const follow = async (settings = {}) => {
    const mirror = await start(settings)
    await mirror.settled()
    await mirror.stop()
  }
  await source.produce('a', 'copied')
  await follow()
  await source.produce('a', ['deleted', 'kept'])
  await commandsFor(source).ok('topics truncate a --before 2 --yes')
  await follow()
  for (const step of [async () => {}, promote]) {
    await step()
    assert.match((await fails('mirror verify', 1, /incomplete/)).stdout, /^Not checked: a-0 lacks .* deleted/m)
    await ok('mirror verify --topics b')
    await ok('mirror verify --allow-gaps a')
  }
})

test('what the source hides from the user is not checked', async context => {
  const secured = {
    ...options,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
  }
  const { source, target, start } = await startPair(context, { options: secured, topics: { a: {}, secret: {} } })
  const { ok, fails } = commandsFor(target)
  const mirror = await start()
  await mirror.settled()
  await mirror.stop()
  await ok('mirror verify')
  for (const resource of ['--topic secret', '--topic 0- --prefixed', '--topic _schemas', '--group *', '--cluster']) {
    await commandsFor(source).ok(
      `acls create --principal other ${resource} --operation ${resource === '--cluster' ? 'describe --force' : 'read'}`,
    )
  }
  const { stdout } = await fails('mirror verify', 1, /incomplete/)
  for (const text of [
    /topic 'secret': TOPIC_AUTH/,
    /Topics may be missing/,
    /groups may be missing/,
    /The schemas cannot be read/,
  ]) {
    assert.match(stdout, text)
  }
  await ok('mirror verify --exclude secret --without hidden')
  await ok('mirror verify --topics a --without groups,schemas')
})

test('records with timestamps and producer ids beyond 2^53 are copied and compared', async context => {
  const config = { 'message.timestamp.after.max.ms': `${LONG_MAX}` }
  const { source, target, start } = await startPair(context, { options, topics: { far: { config } } }, { options })
  for (const [index, times] of Object.values(HARD_TIMES).entries()) {
    assert.equal(
      await produce(source.bootstrapServers, 'far', batchWithTimes(times, 'abc', NANOS + BigInt(1001 * index))),
      0,
    )
  }
  await (await start()).reaches(({ state }) => state === 'following')
  await until(
    () => target.records('far'),
    records => records.length === 15,
  )

  const { wrong, unchecked, records } = await commandsFor(target).json('mirror verify')
  assert.deepEqual([wrong, unchecked, records], [[], [], 15])
  assert.equal(await commandsFor(target).ok('consume far --json'), await commandsFor(source).ok('consume far --json'))
})

import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { commandsFor } from './run.js'

const kafka = await startBrokerFor({ after })
const { run, ok, fails, json } = commandsFor(kafka)

await ok('topics create orders')

test('options of each kind of resource are set and unset', async () => {
  for (const [resource, name, source] of [
    ['--topic orders', 'segment.ms', 'topic'],
    ['--broker 1', 'log.cleaner.backoff.ms', 'broker'],
    ['--cluster', 'log.cleaner.backoff.ms', 'cluster'],
    ['--group jobs', 'consumer.session.timeout.ms', 'group'],
    ['--user <default> --client app', 'consumer_byte_rate', 'quota'],
  ]) {
    const before = await ok(`configs list ${resource}`)
    await ok(`configs set ${resource} ${name}=50000 --dry-run`)
    assert.equal(await ok(`configs list ${resource}`), before)
    await ok(`configs set ${resource} ${name}=50000`)
    assert.deepEqual(await json(`configs list ${resource} ${name}`), [
      { name, value: '50000', source, sensitive: false },
    ])
    await ok(`configs unset ${resource} ${name}`)
    assert.equal(await ok(`configs list ${resource}`), before)
  }
})

test('only changes that may delete records need consent', async () => {
  await ok('configs set --topic orders retention.ms=-1 cleanup.policy=delete')
  for (const change of [
    'set retention.ms=5',
    'set retention.bytes=5',
    'set cleanup.policy=compact',
    'unset retention.ms',
  ]) {
    await fails(`configs ${change} --topic orders`, 2, /may delete records/)
  }
  await fails('configs set --cluster log.retention.ms=5', 2, /may delete records/)
  assert.equal((await json('configs set --topic orders retention.ms=5 -y'))[0].previous, '-1')
})

test('an option that the brokers know but do not list gets no warning', async () => {
  assert.equal((await run('configs set --cluster auto.balance.enable=true --dry-run')).stderr, '')
  assert.match((await run('configs set --cluster auto.balance.enabled=true --dry-run')).stderr, /know no config/)
})

test('an option gets only one warning', async () => {
  assert.match((await run('configs set --cluster log.retension.ms=5 --dry-run')).stderr, /^.*did you mean.*\n$/i)
})

test('an option without effect is stored, and each form of the commands says so', async () => {
  for (const [resource, name, value] of [
    ['--cluster', 'background.threads', '12'],
    ['--broker 1', 'listener.name.plaintext.num.network.threads', '4'],
    ['--topic orders', 'preallocate', 'true'],
    ['--group jobs', 'streams.num.warmup.replicas', '1'],
  ]) {
    const warning = new RegExp(`${name} has no effect on Ottla nodes`)
    const set = `configs set ${resource} ${name}=${value}`
    assert.match((await run(`${set} --dry-run`)).stderr, warning)
    assert.match((await json(`${set} --dry-run`))[0].warning, warning)
    assert.match(await ok(set), new RegExp(`Changed 1 config of .*, but ${name} has no effect`))
    assert.match((await json(set))[0].warning, warning)
    assert.match(await ok(`configs list ${resource}`), new RegExp(`^${name} .* no effect$`, 'm'))
    assert.match((await json(`configs list ${resource} ${name}`))[0].warning, warning)
    assert.equal((await run(`configs unset ${resource} ${name}`)).stderr, '')
  }
  assert.match((await run('configs set --cluster super.users=User:bob --dry-run')).stderr, /only at start/)
  assert.match((await run('topics create reserved -c preallocate=true')).stderr, /preallocate has no effect/)
  assert.equal((await run('configs set --topic reserved errors.deadletterqueue.group.enable=true')).stderr, '')
})

test('a cluster default that a per-broker value overrides gets a warning', async () => {
  await ok('configs set --broker 1 log.cleaner.backoff.ms=7')
  const warning = /does not apply to broker 1.*ottla configs unset --broker 1 log.cleaner.backoff.ms$/m
  assert.equal((await run('configs set --cluster log.cleaner.backoff.ms=7')).stderr, '')
  assert.match((await run('configs set --cluster log.cleaner.backoff.ms=8')).stderr, warning)
  assert.match((await json('configs list --cluster log.cleaner.backoff.ms'))[0].warning, warning)
  await ok('configs unset --broker 1 log.cleaner.backoff.ms')
  assert.equal((await run('configs list --cluster')).stderr, '')
  await ok('configs unset --cluster log.cleaner.backoff.ms')
})

test('mistakes are explained', async () => {
  for (const words of ['set retention.sm=1', 'unset retention.sm', 'list retention.sm']) {
    await fails(`configs ${words} --topic orders`, 1, /Did you mean 'retention.ms'/)
  }
  await fails('configs set --topic orders segment.ms=soon --dry-run', 1, /INVALID_CONFIG/)
  await fails('configs set --user a producer_bytes_rate=1', 2, /Did you mean 'producer_byte_rate'/)
  await fails('configs list', 2, /choose one of/)
  await fails('configs list --topic a --topic b', 2, /only once/)
  await fails('configs list --broker 7', 1, /broker 7 is not running; these are: 1/)
  assert.match(
    (await run('configs set --cluster log.retention.sm=1 --dry-run')).stderr,
    /Did you mean 'log.retention.ms'/,
  )
})

test('passwords are not printed', async () => {
  const name = 'listener.name.other.ssl.key.password'
  const warning = `${name} has no effect on Ottla nodes: node 1 has no such listener, only plaintext, controller.`
  assert.deepEqual(await json(`configs set --broker 1 ${name}=hush --dry-run`), [
    { name, previous: null, value: '(hidden)', warning },
  ])
})

test('times and sizes may have units, and the question about a shorter retention knows them', async () => {
  await kafka.createTopics({ seeded: { config: { 'retention.ms': '2d' } } })
  await ok('topics create units -c retention.ms=7d -c segment.bytes=2MiB')
  const valuesOf = async (resource: string) =>
    (await json(`configs list ${resource}`)).map(({ value }: { value: string }) => value)
  assert.deepEqual(await valuesOf('--topic seeded retention.ms'), ['172800000'])
  assert.deepEqual(await valuesOf('--topic units retention.ms segment.bytes'), ['604800000', '2097152'])
  await fails('configs set --topic units retention.ms=6d', 2, /518400000\n.*may delete records/)
  await ok('configs set --topic units retention.ms=2w')
  await ok('configs set --user units producer_byte_rate=1MiB/s')
  assert.deepEqual(await valuesOf('--user units'), ['1048576'])
  await fails('topics create doubtful -c retention.bytes=1GB', 2, /retention.bytes=1GB: .* write 1GiB/)
})

test('an option that brokers do not list can be set, but a misspelt one cannot be set or unset', async () => {
  await ok('topics create checked')
  await ok('configs set --topic checked confluent.value.schema.validation=true')
  await assert.rejects(kafka.produce('checked', 'text'), /INVALID_RECORD/)
  for (const resource of ['--topic checked', '--group g']) {
    await fails(`configs set ${resource} retention.sm=1`, 1, /retention.sm/)
    await fails(`configs unset ${resource} retention.sm`, 1, /retention.sm/)
  }
})

import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { after, test } from 'node:test'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { startProducer } from '../../../support/transactional-producer.js'
import { commandsFor, numbered } from './run.js'

const kafka = await startBrokerFor({ after })
const { ok, fails, json } = commandsFor(kafka)

test('create names what it made before a failure, and suggests options', async () => {
  await ok('topics create old')
  assert.equal((await fails('topics create new old last', 1, /TOPIC_ALREADY_EXISTS/)).stdout, 'Created topic new.\n')
  assert.deepEqual(await json('topics create old --if-not-exists'), [{ topic: 'old', created: false }])
  await fails('topics create x -c retention.sm=1', 1, /Did you mean 'retention.ms'\?/)
  await fails('topics create x -p 0', 2, /whole numbers from 1/)
  await fails('topics craete x', 2, /Did you mean 'create'\?/)
  assert.deepEqual((await json('topics'))[0], { topic: 'new', partitions: 1, replicationFactor: 1, health: 'ok' })
})

test('nothing is deleted or added without consent', async () => {
  await ok('topics create kept')
  await ok('produce kept', { input: numbered(5) })
  for (const line of [
    'topics delete kept',
    'topics empty kept',
    'topics truncate kept --before latest',
    'topics alter kept -p 2',
  ]) {
    await fails(line, 2, /nothing was changed: add --yes/, { input: 'y\n' })
    for (const input of ['n\n', '\n', '']) await fails(line, 1, /\[y\/N\] ottla: nothing was/, { input, isTTY: true })
    assert.match(await ok(`${line} --dry-run --yes`), /Dry run/)
  }
  await fails('topics truncate kept --before 6min', 2, /^PARTITION/)
  await fails('topics delete kept kpet --yes', 1, /'kpet' does not exist/)
  await fails('topics truncate kept --before 1700000000000 --yes', 1, /ends at offset 5/)
  const partition = { partition: 0, leader: 1, replicas: [1], isr: [1], start: 0, end: 5, health: 'ok' }
  assert.deepEqual((await json('topics describe kept'))[0].partitions, [partition])
  assert.equal(await ok('topics delete kept', { input: 'y\n', isTTY: true }), 'Deleted topic kept.\n')
  assert.deepEqual(await json('topics delete kept --if-exists'), [])
})

test('a topic that was replaced during the question is not deleted', async () => {
  await ok('topics create replaced')
  const input = new PassThrough()
  const onOutput = async (text: string) => {
    if (!text.includes('[y/N]')) return
    await ok('topics delete replaced --yes')
    await ok('topics create replaced')
    input.end('y\n')
  }
  await fails('topics delete replaced', 1, /UNKNOWN_TOPIC_ID/, { input, isTTY: true, onOutput })
  assert.match(await ok('topics list'), /replaced/)
})

test('a topic that was replaced during the question loses no records', async () => {
  for (const line of ['topics empty reused', 'topics truncate reused --before latest']) {
    await kafka.produce('reused', ['old'])
    const input = new PassThrough()
    const onOutput = async (text: string) => {
      if (!text.includes('[y/N]')) return
      await ok('topics delete reused --yes')
      await kafka.produce('reused', ['a', 'b', 'c'])
      input.end('y\n')
    }
    await fails(line, 1, /deleted and created again/, { input, isTTY: true, onOutput })
    assert.equal((await kafka.records('reused')).length, 3)
  }
})

test('empty deletes all records but those of open transactions, and explains compacted topics', async () => {
  await kafka.createTopics({ full: 2, table: { config: { 'cleanup.policy': 'compact' } } })
  await kafka.produce('full', ['a', 'b', { value: 'c', partition: 1 }])
  const producer = await startProducer(() => [kafka.bootstrapServers], 'open', 2)
  await producer.send('full', 1, ['open'])
  assert.match(await ok('topics empty full --yes'), /Open transactions keep 1 record.*\nDeleted 3 records of full\.\n$/)
  await producer.end(true)
  assert.deepEqual(await kafka.records('full', { count: 1 }), [{ key: null, value: 'open' }])
  await fails('topics empty table --yes', 1, /set cleanup.policy=compact,delete/)
})

test('internal topics are hidden and protected', async () => {
  await ok('topics create read')
  await ok('consume read --group reader')
  assert.doesNotMatch(await ok('topics list'), /__consumer_offsets/)
  assert.match(await ok('topics list --internal'), /__consumer_offsets/)
  await fails('topics delete __consumer_offsets --yes', 1, /is internal/)
  await fails('topics truncate __consumer_offsets --before latest --yes', 1, /is internal/)
  await fails('topics empty __consumer_offsets --yes', 1, /is internal/)
  await fails('topics alter __consumer_offsets -p 60 --yes', 1, /is internal/)
})

import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { clientOf } from '../../../../support/clients/kafka-client.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { commandsFor, numbered } from '../run.js'

const kafka = await startBrokerFor({ after })
const { run, ok, fails, json } = commandsFor(kafka)

async function lettersIn(topic: string, input: string, flags = ''): Promise<void> {
  await ok(`topics create ${topic}`)
  await ok(`produce ${topic}${flags}`, { input })
}

const valuesOf = async (topic: string) => (await ok(`consume ${topic}`)).split('\n').filter(Boolean)
const offsetOf = async (group: string, topic: string) =>
  (await json(`consume ${topic} -g ${group} --no-commit -n 1`)).offset

test('a replay keeps keys, values and headers, gives a new time, and continues where it stopped', async () => {
  await ok('topics create old --config retention.ms=-1')
  const letter = { key: 'anna', valueBase64: '/wA=', headers: { cause: 'timeout' }, timestamp: Date.UTC(2020, 0) }
  await ok('produce old --json', { input: JSON.stringify(letter) })
  await ok('topics create fresh -p 3')
  assert.equal(await ok('replay old --to fresh -g again'), 'Replayed 1 record to fresh.\n')
  assert.deepEqual(await json('replay old --to fresh -g again'), { topic: 'fresh', records: 0 })
  const { key, valueBase64, headers, timestamp } = await json('consume fresh')
  assert.deepEqual({ key, valueBase64, headers }, { key: 'anna', valueBase64: '/wA=', headers: { cause: 'timeout' } })
  assert.ok(Date.now() - timestamp < 600_000)
})

for (const compression of ['none', 'gzip']) {
  test(`a poison record and all later ones are left for the next run, with compression ${compression}`, async () => {
    const [source, target] = [`dead-${compression}`, `small-${compression}`]
    const poison = Array.from({ length: 2000 }, (_, at) => (at * 7919) % 10_007).join('')
    await lettersIn(source, numbered(50).replace('\n10\n', `\n${poison}\n`))
    await ok(`topics create ${target} --config max.message.bytes=1000`)
    const line = `replay ${source} --to ${target} -g ${source} --compression ${compression}`
    await fails(line, 1, /cannot replay dead-\w+-0@10 to small/)
    const { stderr } = await fails(line, 1, /cannot replay dead-\w+-0@10 to small/)
    assert.equal((await valuesOf(target)).length, 10)

    await ok(`${/run: ottla (.*) -b /.exec(stderr)![1]} --yes`)
    await ok(line)
    assert.deepEqual(await valuesOf(target), numbered(50).replace('\n10\n', '\n').trim().split('\n'))
  })
}

test('nothing is committed that the target has not acknowledged', async () => {
  await lettersIn('waiting', numbered(5))
  await ok('topics create closed')
  await ok('replay waiting --to closed -g careful -n 2')
  kafka.fault({ api: 'Produce', topic: 'closed', error: 'TOPIC_AUTHORIZATION_FAILED', times: 1 })
  await fails('replay waiting --to closed -g careful', 1, /closed/)
  assert.equal(await offsetOf('careful', 'waiting'), 2)
  await ok('replay waiting --to closed -g careful')
  assert.equal(await ok('consume closed'), numbered(5))
})

test('with a filter, the user decides about the commit', async () => {
  await lettersIn('mixed', numbered(5))
  await ok('topics create chosen')
  await fails('replay mixed --to chosen -g some --grep 1', 2, /--commit.*--no-commit/)
  await ok('replay mixed --to chosen -g some --grep 1 --no-commit')
  assert.equal(await offsetOf('some', 'mixed'), 0)
  await ok('replay mixed --to chosen -g some --grep 3 --commit -n 1')
  assert.deepEqual([await offsetOf('some', 'mixed'), await valuesOf('chosen')], [4, ['1', '3']])
})

test('a dead letter without a copy of its record does not become a tombstone', async () => {
  await lettersIn('dlq.bare', '{"value":null,"headers":{"__dlq.errors.offset":"7"}}', ' --json')
  await ok('topics create jobs')
  await fails('replay dlq.bare --to jobs -g bare', 1, /no copy of its record/)
  assert.equal(await ok('consume jobs'), '')
})

test('header names that are not UTF-8 keep their bytes in a replay and in an export', async () => {
  const headers = { 'a\udcff': '1', 'a\udcfe': '2', 'ä💀\ufffd': '3' }
  await lettersIn('odd', JSON.stringify({ value: 'v', headers }), ' --json')
  await ok('topics create odd-replayed odd-json odd-csv')
  await ok('replay odd --to odd-replayed -g odd')
  await ok('produce odd-json --json', { input: await ok('consume odd --json') })
  await ok('produce odd-csv --format csv', { input: await ok('consume odd --csv') })
  for (const topic of ['odd-replayed', 'odd-json', 'odd-csv']) {
    assert.deepEqual((await json(`consume ${topic}`)).headers, headers, topic)
  }
})

test('an offset beyond the end stops a group, and the message has the remedy', async () => {
  await lettersIn('shorter', numbered(5))
  await ok('topics create after-reset')
  const client = await clientOf(kafka.bootstrapServers)
  await groupOffsets(client, 'ahead')
    .write([{ topic: 'shorter', partition: 0, offset: 100 }])
    .finally(() => client.close())
  await fails('consume shorter -g ahead', 1, /offset 100 in shorter-0, which ends at 5/)
  const { stderr } = await fails('replay shorter --to after-reset -g ahead', 1, /offset 100/)
  await ok(`${/run: ottla (.*) -b /.exec(stderr)![1]} --yes`)
  assert.equal(await ok('consume shorter -g ahead'), numbered(5))
  assert.equal(await ok('consume shorter -g ahead'), '')
})

test('--from latest does not skip the records of a partition that was added since the first run', async () => {
  await lettersIn('growing', 'old\n')
  assert.equal(await ok('consume growing -g grow --from latest'), '')
  await ok('topics alter growing --partitions 2 --yes')
  await ok('produce growing -p 1', { input: 'new\n' })
  assert.equal(await ok('consume growing -g grow --from latest -p 1 --no-commit'), '')
  assert.equal(await ok('consume growing -g grow --from latest'), 'new\n')
})

test('a replay stops before it exceeds retention.bytes', async () => {
  await lettersIn('much', `${'x'.repeat(400)}\n`.repeat(5))
  await ok('topics create tight --config retention.bytes=1000')
  await fails('replay much --to tight -g tight', 1, /much-0@2 .*retention.bytes=1000.*--allow-expiry/)
  assert.equal(await offsetOf('tight', 'much'), 2)
  assert.equal(await ok('replay much --to tight -g tight --allow-expiry'), 'Replayed 3 records to tight.\n')
})

const KEYED = [...'abcdef'].map(key => `${key}:1\n`).join('')

for (const partitioner of ['murmur2', 'crc32', 'fnv1a']) {
  test(`a replay puts keys where the target's producers do, with ${partitioner}`, async () => {
    await lettersIn(`${partitioner}-dead`, KEYED, ' --key-separator :')
    await ok(`topics create ${partitioner} -p 3`)
    await ok(`produce ${partitioner} --key-separator : --partitioner ${partitioner}`, { input: KEYED })
    await ok(`replay ${partitioner}-dead --to ${partitioner} -g keys`)
    const places = (await ok(`consume ${partitioner} --columns key,partition`)).trim().split('\n').slice(1)
    assert.deepEqual({ records: places.length, places: new Set(places).size }, { records: 12, places: 6 })
  })
}

test('if too few keys speak for another partitioner, the user chooses', async () => {
  await lettersIn('few-dead', KEYED, ' --key-separator :')
  await ok('topics create few -p 3')
  await ok('produce few --key-separator : --partitioner crc32', { input: 'a:1\nb:1\nc:1\n' })
  await fails('replay few-dead --to few -g few', 1, /fit crc32 of librdkafka.*too few.*--partitioner/)
  await ok('replay few-dead --to few -g few --partitioner crc32')
})

function letterOf(topic: string, offset: number, value: string): string {
  const headers = { '__dlq.errors.topic': topic, '__dlq.errors.partition': '0', '__dlq.errors.offset': `${offset}` }
  return `${JSON.stringify({ value, headers })}\n`
}

test('a dead letter gets the headers of its original back, or a warning', async () => {
  const originals = ['a', 'b', 'c'].map(value => JSON.stringify({ value, headers: { tenant: value } }))
  await lettersIn('work', originals.join('\n'), ' --json')
  await lettersIn(
    'dlq.work',
    letterOf('work', 1, 'b') + letterOf('work', 0, 'a') + letterOf('work', 2, 'other'),
    ' --json',
  )
  const { status, stderr } = await run('replay dlq.work --to work -g work')
  assert.match(stderr, /^Warning: dlq.work-0@2 is replayed without its original headers/)
  const lines = (await ok('consume work --from 3 --json')).trim().split('\n')
  const tenants = lines.map(line => JSON.parse(line).headers.tenant)
  assert.deepEqual({ status, tenants }, { status: 0, tenants: ['b', 'a', undefined] })
})

test('a replay stops at the dead letter of another topic', async () => {
  await ok('topics create first')
  await lettersIn('dlq.both', letterOf('first', 0, 'a') + letterOf('second', 0, 'b'), ' --json')
  await fails('replay dlq.both --to first -g both', 1, /dlq.both-0@1 .*comes from second.*--allow-other-topics/)
  assert.deepEqual(await valuesOf('first'), ['a'])
  await ok('replay dlq.both --to first -g both --allow-other-topics')
  assert.deepEqual(await valuesOf('first'), ['a', 'b'])
})

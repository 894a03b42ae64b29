import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { commandsFor, numbered } from '../run.js'

const kafka = await startBroker()
after(() => kafka.close())
const { ok, fails, json } = commandsFor(kafka)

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

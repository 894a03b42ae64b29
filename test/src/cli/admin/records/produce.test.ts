import assert from 'node:assert/strict'
import { PassThrough, Readable } from 'node:stream'
import { after, test } from 'node:test'
import { compressionTypes } from '#protocol/records/compression.js'
import { startBroker } from '#src/index.js'
import { codecOfFirstBatch } from '../../../../compat/wire.js'
import { SeededRandom } from '../../../../support/random.js'
import { commandsFor, numbered } from '../run.js'

const kafka = await startBroker()
after(() => kafka.close())
const { run, ok, fails } = commandsFor(kafka)

for (const type of compressionTypes) {
  test(`binary values keep their bytes with compression ${type}`, async () => {
    const input = Buffer.concat([Buffer.from('fffe', 'hex'), new SeededRandom(1).bytes(100_000)])
    await ok(`topics create ${type}`)
    await ok(`produce ${type} --raw --compression ${type}`, { input })
    assert.equal(await codecOfFirstBatch(kafka.bootstrapServers, type, 0), type)
    assert.deepEqual((await run(`consume ${type} --raw`)).bytes, input)
  })
}

test('records are written once and in order despite errors and lost responses', async () => {
  await ok('topics create once')
  const faults = [
    kafka.fault({ api: 'Produce', loseResponse: true, times: 2 }),
    kafka.fault({ api: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', times: 2 }),
    kafka.fault({ api: 'Fetch', disconnect: true, times: 2 }),
    kafka.fault({ api: 'Fetch', error: 'NOT_LEADER_OR_FOLLOWER', times: 2 }),
  ]
  const input = numbered(20_000)
  assert.equal(await ok('produce once', { input }), 'Wrote 20000 records to once.\n')
  assert.equal(await ok('consume once'), input)
  for (const fault of faults) assert.equal(fault.hits, 2)
})

test("batches shrink to the topic's limit, and a larger record ends the command while its input is open", async () => {
  await ok('topics create small -c max.message.bytes=1000')
  const input = new PassThrough()
  input.write(`${numbered(500)}${'x'.repeat(2000)}\nlater\n`)
  assert.equal(
    (await fails('produce small', 1, /max.message.bytes/, { input })).stdout,
    'Wrote 500 records to small.\n',
  )
  assert.equal(await ok('consume small'), numbered(500))
})

test('endless input is read only as fast as it is written', async () => {
  await ok('topics create stuck')
  kafka.fault({ api: 'Produce', topic: 'stuck', delay: 300, error: 'INVALID_RECORD', times: 1 })
  let bytes = 0
  const input = new Readable({
    read() {
      bytes += 65536
      this.push(`${'x'.repeat(65535)}\n`)
    },
  })
  await fails('produce stuck', 1, /INVALID_RECORD/, { input })
  assert.ok(bytes < 5 * 1024 * 1024, `${bytes} bytes were read`)
})

test('exactly the lines before an invalid one are written', async () => {
  await ok('topics create lines')
  await fails('produce lines --key-separator \\t', 1, /line 3: there is no '\\t'/, { input: 'a\t1\n\nb\nc\t3\n' })
  await fails('produce lines --json', 1, /line 2: vaule: .*value/, { input: '{"value":{"a":2}}\n{"vaule":3}' })
  await fails('produce lines --json', 1, /line 1: .*no partition 4/, { input: '{"value":"a","partition":4}' })
  await fails('produce lines --file dist/none.txt', 1, /no such file/)
  await fails('produce liens', 1, /Did you mean 'lines'/)
  assert.equal(await ok('consume lines --key-separator ='), 'a=1\nnull={"a":2}\n')
})

test('JSON values keep their digits, and blank lines are skipped', async () => {
  await ok('topics create digits')
  const value = '{"price":10.0,"wei":1234567890123456789012,"2":1}'
  await ok('produce digits --json', { input: ` \t\n{"value":${value}}\n\n` })
  assert.equal(await ok('consume digits'), `${value}\n`)
})

test('a second file or filter is refused instead of replacing the first', async () => {
  for (const command of ['produce t --file a --file b', 'consume t --key a --key b', 'consume t --grep a --grep b']) {
    await fails(command, 2, /only once/)
  }
})

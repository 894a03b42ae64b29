import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { baseOffset, batchPositions } from '#protocol/records/batch.js'
import { MissingRecords } from '#src/cli/admin/records/missing-records.js'
import { startBroker } from '#src/index.js'
import { Consumer } from '#src/kafka-client/consumer.js'
import type { Transport } from '#src/kafka-client/transport.js'
import { clientFor } from '../../../../support/clients/kafka-client.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const folder = testFolder()
const keys = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => String(from + at))
const PADDING = 'x'.repeat(30_000)

/** Starts a broker whose topic t has the offsets 0 to 89, in batches of 10 and segments of 30. */
async function startDamaged(t: TestContext, damage: (directory: string) => void) {
  const dataDirectory = mkdtempSync(join(folder.path, 'data-'))
  const first = await startBroker({ dataDirectory, options: { 'log.cleaner.enable': false } })
  await commandsFor(first).ok('topics create t --config segment.bytes=1048576')
  for (let offset = 0; offset < 90; offset += 10) {
    await first.produce(
      't',
      keys(offset, offset + 10).map(key => ({ key, value: PADDING })),
    )
  }
  await first.close()
  const directory = readdirSync(dataDirectory, { recursive: true }).find(name => String(name).endsWith('t-0'))
  damage(join(dataDirectory, String(directory)))
  const kafka = await startBrokerFor(t, { dataDirectory, options: { 'log.cleaner.enable': false } })
  const { run, ok } = commandsFor(kafka)
  const consume = async (flags = '') => {
    const { status, stdout, stderr } = await run(`consume t --json ${flags}`.trim())
    return { status, stderr, keys: stdout.split('\n').flatMap(line => (line ? JSON.parse(line).key : [])) }
  }
  return { kafka, ok, consume }
}

test('a flipped bit in a base offset ends the command after the intact records', async t => {
  const { kafka, consume } = await startDamaged(t, directory => {
    const path = join(directory, '00000000000000000030.log')
    const bytes = readFileSync(path)
    bytes[[...batchPositions(bytes)].find(at => baseOffset(bytes, at) === 40)! + 6]! ^= 4
    writeFileSync(path, bytes)
  })
  await assert.rejects(kafka.records('t', { timeout: '1s' }), /t-0: CORRUPT_MESSAGE/)
  const stderr = 'ottla: t-0: the broker has found damage at offset 40 (CORRUPT_MESSAGE)\n'
  assert.deepEqual(await consume(), { status: 1, stderr, keys: keys(0, 40) })
  assert.deepEqual(await consume('--until 40'), { status: 0, stderr: '', keys: keys(0, 40) })
})

test('a missing segment is named and read past, unless compaction or the user explains it', async t => {
  const { ok, consume } = await startDamaged(t, directory => {
    // Remove a segment and the integrity record.
    // The node then cannot notice the gap, and serves the log as Kafka would.
    for (const name of readdirSync(directory)) if (/0030\.|^integrity/.test(name)) rmSync(join(directory, name))
  })
  const rest = [...keys(0, 30), ...keys(60, 90)]
  const all = await consume()
  assert.deepEqual([all.status, all.keys], [1, rest])
  assert.match(all.stderr, /^Warning: t-0: offsets 30 to 59 have no records.*\nottla: .* 1 range .*--allow-gaps\n$/)
  assert.match((await consume('--from 35 --until 36')).stderr, /offsets 35 to 35 /)
  for (const flags of ['--until 30', '-n 30'])
    assert.deepEqual(await consume(flags), { status: 0, stderr: '', keys: keys(0, 30) })
  assert.deepEqual(await consume('--allow-gaps'), { status: 0, stderr: '', keys: rest })
  await ok('configs set --topic t cleanup.policy=compact --yes')
  assert.deepEqual(await consume(), { status: 0, stderr: '', keys: rest })
})

test('records that are deleted after earlier ones were read are missing', async t => {
  const { kafka, ok } = await startDamaged(t, () => {})
  const client = await clientFor(t, kafka.bootstrapServers)
  const read = async () => {
    const missing = new MissingRecords(client, () => {})
    const options = {
      isCommitted: true,
      takesNewPartitions: false,
      signal: t.signal,
      warn() {},
      onOvertaken: missing.onOvertaken,
    }
    const cursors = [{ topic: 't', partition: 0, offset: 0, end: 90 }]
    for await (const batches of new Consumer(client, cursors, options).responses()) {
      for await (const { cursor } of batches) if (cursor.offset === 0) await ok('topics truncate t --before 80 --yes')
    }
    missing.check()
  }
  await assert.rejects(read(), /deleted before they were read. To accept/)
  await read()
})

test('configs are read once, at the first gap. A user who may not read them gets one warning and no failure', async () => {
  for (const [errorCode, count] of [
    [ErrorCode.NONE, 20],
    [ErrorCode.TOPIC_AUTHORIZATION_FAILED, 1],
  ] as const) {
    let requests = 0
    const result = {
      errorCode,
      resourceName: 't',
      configs: errorCode === ErrorCode.NONE ? [{ name: 'cleanup.policy', value: 'delete' }] : [],
    }
    const toAny = async () => ({ results: [result], requests: requests++ })
    const warnings: string[] = []
    const missing = new MissingRecords({ toAny } as unknown as Transport, text => warnings.push(text))
    for (let at = 0; at < 25; at++) await missing.onGap({ topic: 't', partition: at }, { startOffset: 1, endOffset: 2 })
    assert.deepEqual([requests, warnings.length], [1, count])
    if (errorCode === ErrorCode.NONE) assert.throws(() => missing.check(), /25 ranges/)
    else missing.check()
  }
})

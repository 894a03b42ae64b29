import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { MessageTasks } from '#src/services/console/api/messages/tasks.js'
import type { ExportProgress, ExportRequest } from '#src/services/console/api/messages/types.js'
import { clientFor } from '../../../../../support/clients/kafka-client.js'
import { startBrokerFor } from '../../../../../support/system/started-nodes.js'
import { startProducer } from '../../../../../support/transactional-producer.js'
import { until } from '../../../../../support/wait.js'
import { commandsFor } from '../../../../cli/admin/run.js'
import { callsTo } from './console-calls.js'

const kafka = await startBrokerFor({ after }, { console: true, registry: true })
const calls = await callsTo(kafka.consoleUrl!)
const { ok, fails } = calls

async function start(topic: string, request: Partial<ExportRequest> = {}, user = calls, url = kafka.consoleUrl) {
  const { ticket } = await user.ok(`POST /messages/exports?topic=${topic}`, { format: 'jsonl', ...request })
  const path = `/messages/exports?ticket=${ticket}`
  const progress = (): Promise<ExportProgress> => user.ok(`GET ${path}`)
  const download = (init?: RequestInit) => fetch(`${url}/api/messages/download?ticket=${ticket}`, init)
  return { path, progress, download }
}

async function exported(topic: string, request: Partial<ExportRequest> = {}) {
  const { download, progress } = await start(topic, request)
  const lines = (await (await download()).text()).split('\n').slice(0, -1)
  return { values: lines.map(line => JSON.parse(line).value), progress: await progress() }
}

/** More than the buffers of a connection hold. */
async function fill(topic: string): Promise<void> {
  await kafka.createTopics([topic])
  await kafka.produce(topic, Array(600).fill('x'.repeat(50_000)))
}

test('an export has the results of the search from its start, each partition oldest first', async () => {
  const timeMs = Date.now()
  await kafka.createTopics({ numbers: 2 })
  const records = [0, 1, 2, 3, 4, 5].map(n => ({ value: { n }, partition: n % 2, timestamp: timeMs + n }))
  await kafka.produce('numbers', [...records, { value: { m: 1 }, timestamp: timeMs + 6 }])
  for (const [request, numbers] of [
    [{ limit: 1 }, [0, 2, 4, undefined, 1, 3, 5]],
    [{ partitions: [1] }, [1, 3, 5]],
    [{ direction: 'newer', timeMs: timeMs + 3, search: 'n' }, [4, 3, 5]],
    [{ direction: 'older', offset: 1 }, [0, 1]],
    [{ filter: 'value.n > 99' }, []],
  ] as const) {
    assert.deepEqual(
      (await exported('numbers', request)).values.map(({ n }) => n),
      numbers,
    )
  }
  const { state, total, scanned, written, undecided } = (await exported('numbers', { filter: 'value.n > 3' })).progress
  assert.deepEqual([state, total, scanned, written, undecided?.count], ['done', 7, 7, 2, 1])
})

test('CSV has a byte-order mark and the chosen columns, and no cell is a formula', async () => {
  await kafka.produce('sheet', { value: { name: '=1+1', city: 'Köln', n: -3.25 } })
  const response = await (
    await start('sheet', { format: 'csv', columns: ['value.name', 'value.city', 'value.n'] })
  ).download()
  assert.equal(response.headers.get('content-disposition'), 'attachment; filename="sheet.csv"')
  assert.equal(
    Buffer.from(await response.arrayBuffer()).toString(),
    "\ufeffvalue.name,value.city,value.n\r\n'=1+1,Köln,-3.25\r\n",
  )
})

test('aborted and open transactions are left out unless they are asked for', async () => {
  await kafka.createTopics(['money'])
  const producer = await startProducer(() => kafka.brokers, 'bank', 0)
  for (const value of 'aB') {
    await producer.send('money', 0, [value])
    await producer.end(value === 'B')
  }
  await producer.send('money', 0, ['c'])
  const { values, progress } = await exported('money')
  assert.deepEqual([values, progress.heldBack], [['B'], 1])
  assert.deepEqual((await exported('money', { uncommitted: true })).values, ['a', 'B', 'c'])
})

test('an export that cannot succeed is refused before its download', async () => {
  await kafka.createTopics(['strict'])
  const call = 'POST /messages/exports?topic=strict'
  await fails(400, /^filter: /, call, { format: 'csv', filter: 'value.a >' })
  await fails(400, /^columns: /, call, { format: 'csv', columns: ['amount'] })
  await fails(400, /format/, call, { format: 'xlsx' })
  await fails(404, /does not exist/, 'POST /messages/exports?topic=absent', { format: 'csv' })
})

test('a download that is not read holds the export back, and a cancelled one does not look complete', async () => {
  await fill('slow')
  const { download, progress, path } = await start('slow')
  const response = await download()
  const early = await until(progress, ({ written }) => written > 0)
  assert.equal(early.scanned, early.written)
  assert.equal((await exported('slow', { search: 'absent' })).progress.scanned, 600)
  await ok(`DELETE ${path}`)
  const { written, error } = await until(progress, ({ state }) => state === 'failed')
  assert.ok(written < 400, `${written} messages were read ahead`)
  assert.match(error!, /cancelled/)
  await assert.rejects(response.text())
})

test('an export ends when the browser stops the download', async () => {
  await fill('left')
  const { download, progress } = await start('left')
  const end = new AbortController()
  await download({ signal: end.signal })
  end.abort()
  assert.match((await until(progress, ({ state }) => state === 'failed')).error!, /stopped/)
})

test('offsets that expire during an export are counted, and a deleted topic fails it', async () => {
  await fill('expiring')
  const [first, second] = [await start('expiring'), await start('expiring')]
  await commandsFor(kafka).ok('topics truncate expiring --before 598 -y')
  await (await first.download()).text()
  const { state, deleted, written } = await first.progress()
  assert.deepEqual([state, deleted, written], ['done', 598, 2])
  await commandsFor(kafka).ok('topics delete expiring -y')
  await kafka.produce('expiring', 'other')
  await assert.rejects(async () => (await second.download()).text())
  assert.match((await second.progress()).error!, /created again/)
})

test('an export does not continue in a topic that was created again', async t => {
  const client = await clientFor(t, kafka.brokers[0]!)
  const tasks = new MessageTasks()
  const writeAfter = async (create: () => Promise<void>) => {
    let replaced: Promise<void> | undefined
    const emit = () => (replaced ??= commandsFor(kafka).ok('topics delete reborn -y').then(create))
    const context = { client, registry: null, signal: new AbortController().signal, emit }
    const plan = await tasks.run('planExport', { topic: 'reborn', format: 'jsonl', search: 'absent' }, context)
    await assert.rejects(tasks.run('writeExport', plan, context), /created again/)
  }
  await fill('reborn')
  await writeAfter(() => fill('reborn'))
  await writeAfter(() => kafka.createTopics(['reborn']))
})

test('only a few exports run at a time', async () => {
  await kafka.createTopics(['busy'])
  const started = await Promise.all([1, 2, 3, 4].map(() => start('busy')))
  await fails(503, /4 exports/, 'POST /messages/exports?topic=busy', { format: 'csv' })
  for (const { path } of started) await ok(`DELETE ${path}`)
  assert.deepEqual((await exported('busy')).values, [])
})

test('a ticket needs the permission to read, serves one download, and ends with its session', async () => {
  await using broker = await startBroker({
    console: true,
    options: { 'console.read.only': true },
    users: { ann: 'ann', bob: 'bob' },
    acls: [
      { user: 'ann', allow: 'read', topic: 'in' },
      { user: 'bob', allow: 'write', topic: 'in' },
    ],
    records: { in: ['secret'] },
  })
  const [ann, bob] = [await callsTo(broker.consoleUrl!, 'ann'), await callsTo(broker.consoleUrl!, 'bob')]
  await bob.fails(403, /AUTHORIZATION_FAILED/, 'POST /messages/exports?topic=in', { format: 'csv' })
  const { download, path } = await start('in', {}, ann, broker.consoleUrl)
  await bob.fails(404, /no such export/, `GET ${path}`)
  await bob.fails(404, /no such export/, `DELETE ${path}`)
  assert.equal((await download({ method: 'HEAD' })).status, 200)
  assert.match(await (await download()).text(), /"secret"/)
  assert.equal((await download()).status, 404)
  const late = await start('in', {}, ann, broker.consoleUrl)
  await ann.ok('DELETE /session')
  await assert.rejects(async () => (await late.download()).text())
})

test('an export fails if it needs a registry that is down', async t => {
  await kafka.produce('typed', { value: Buffer.from('000000000154', 'hex') })
  await kafka.produce('untyped', 'text')
  const client = await clientFor(t, kafka.brokers[0]!)
  const registry = { request: async () => ({ status: 500, body: { message: 'down' } }) }
  const context = { client, registry, signal: new AbortController().signal, emit: async () => {} }
  const tasks = new MessageTasks()
  const write = async (topic: string) =>
    tasks.run('writeExport', await tasks.run('planExport', { topic, format: 'jsonl' }, context), context)
  await assert.rejects(write('typed'), { status: 502, message: 'down' })
  await write('untyped')
})

/** Records can name schemas of a registry that the cluster does not hold. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { framed } from '#src/serde/framing.js'
import { SchemaIdSampler } from '#src/tools/transfer/schema-ids.js'
import { startPair } from '../../../tools/mirror/mirroring.js'
import { runRestore } from '../../restore/running.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const { path } = testFolder()
const CAUSE = /'orders' has records with the schema id 1\b/
const ORDERS = ['anna', 'bernd', 'cleo'].map(name => ({ value: framed(1, Buffer.from(name)) }))
const LONGS = [1n, 2n ** 25n, 2n ** 25n + 1n].map(value => ({
  value: Buffer.from(new BigInt64Array([value]).buffer).reverse(),
}))
const OTHER_SCHEMA = { registry: true, schemas: { 'other-value': '"string"' } } as const

test('a backup without the schemas of its records has a problem, also when no record is new', async () => {
  await using kafka = await startBroker({ records: { orders: ORDERS } })
  const { fails } = commandsFor(kafka)
  const folder = join(path, 'external')
  await fails(`backup ${folder}`, 4, CAUSE)
  await fails(`backup ${folder}`, 4, /--registry URL.*--allow-unknown-schemas orders/)
  const { status, stdout } = await commandsFor(kafka).run(`backup verify ${folder} --against`)
  assert.deepEqual([status, CAUSE.test(stdout)], [4, true])
})

test('a user who keeps the schemas elsewhere can say so', async () => {
  await using kafka = await startBroker({ records: { orders: ORDERS } })
  const { run } = commandsFor(kafka)
  for (const [at, flag] of ['--without schemas', '--exclude _schemas', '--allow-unknown-schemas ord*'].entries()) {
    const folder = join(path, `elsewhere-${at}`)
    assert.equal((await run(`backup ${folder} ${flag}`)).status, 0, flag)
    assert.equal((await run(`backup verify ${folder} --against`)).status, 0, flag)
  }
})

test("the cluster's own registry excuses only the ids that it has", async () => {
  await using kafka = await startBroker({ ...OTHER_SCHEMA, records: { orders: ORDERS } })
  const { run, fails } = commandsFor(kafka)
  const folder = join(path, 'own')
  assert.equal((await run(`backup ${folder}`)).status, 0)
  assert.equal((await run(`backup verify ${folder} --against`)).status, 0)
  await kafka.produce('foreign', { value: framed(77, Buffer.from('text')) })
  await fails(`backup ${folder}`, 4, /'foreign' has records with the schema id 77/)
})

test('binary values that begin with a zero byte are no problem', async () => {
  await using kafka = await startBroker({ records: { counts: LONGS } })
  assert.equal((await commandsFor(kafka).run(`backup ${join(path, 'binary')}`)).status, 0)
})

test('a restore refuses ids that the backup lacks, and that mean other schemas in the cluster', async () => {
  await using source = await startBroker({ records: { orders: ORDERS } })
  await using target = await startBroker(OTHER_SCHEMA)
  const folder = join(path, 'moved')
  await commandsFor(source).run(`backup ${folder} --without schemas`)
  const line = `${folder} -b ${target.bootstrapServers} --topics orders --yes`
  const { status, stderr } = await runRestore(line)
  assert.deepEqual([status, CAUSE.test(stderr)], [1, true])
  assert.equal((await runRestore(`${line} --without schemas`)).status, 0)
})

test('a mirror reports unknown ids, also after a restart, and its promotion exits with 4', async context => {
  const { target, copyOnce } = await startPair(context, { records: { orders: ORDERS, counts: LONGS } })
  await copyOnce()
  const { status, stdout } = await commandsFor(target).run('mirror promote --yes')
  assert.deepEqual([status, CAUSE.test(stdout), /'counts' has/.test(stdout)], [4, true, false])
})

test('a restore finds such ids in a backup whose manifest does not list them', async context => {
  await using source = await startBroker({ records: { orders: ORDERS, counts: LONGS } })
  await using target = await startBroker(OTHER_SCHEMA)
  const folder = join(path, 'older')
  const olderVersion = context.mock.method(SchemaIdSampler.prototype, 'add', () => {})
  await commandsFor(source).ok(`backup ${folder}`)
  olderVersion.mock.restore()
  const line = `${folder} -b ${target.bootstrapServers} --yes --topics`
  const { status, stderr } = await runRestore(`${line} orders`)
  assert.deepEqual([status, CAUSE.test(stderr)], [1, true])
  assert.equal((await runRestore(`${line} counts`)).status, 0)
})

test('a promotion finds such ids in the records that an older mirror has copied', async context => {
  const { target, copyOnce } = await startPair(context, { records: { orders: ORDERS, counts: LONGS } })
  const olderVersion = context.mock.method(SchemaIdSampler.prototype, 'add', () => {})
  await copyOnce()
  olderVersion.mock.restore()
  const { status, stdout } = await commandsFor(target).run('mirror promote --yes')
  assert.deepEqual([status, CAUSE.test(stdout), /'counts' has/.test(stdout)], [4, true, false])
})

test('a mirror does not report the ids of the registry that it copies', async context => {
  const { follow } = await startPair(context, { ...OTHER_SCHEMA, records: { orders: ORDERS } })
  assert.deepEqual((await (await follow()).settled()).problems, [])
})

test('a pipe keeps undecoded ids within a cluster, but into another only on request', async () => {
  await using source = await startBroker({ topics: ['copy'], records: { orders: ORDERS, counts: LONGS } })
  await using target = await startBroker({ topics: ['copy'] })
  const [from, to] = [commandsFor(source), commandsFor(target)]
  const input = await from.ok('consume orders --json')
  await from.ok('produce copy --json', { input })
  await to.fails('produce copy --json', 4, /line 1: .*schema id.*--allow-unknown-schemas/, { input })
  assert.equal(await to.ok('consume copy'), '')
  await to.ok('produce copy --json --allow-unknown-schemas', { input })
  await to.ok('produce copy --json', { input: await from.ok('consume counts --json') })
})

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { createServer } from 'node:net'
import { PassThrough } from 'node:stream'
import { after, test } from 'node:test'
import { listenLocally } from '../../../../harness/ports.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const kafka = await startBrokerFor({ after }, { registry: true })
const url = kafka.registryUrl!
const { ok, run, fails, json } = commandsFor(null, { OTTLA_REGISTRY: url })
const { file } = testFolder()

const ID = { name: 'id', type: 'long' }
const OPTIONAL = { name: 'note', type: 'string', default: '' }
const REQUIRED = { name: 'note', type: 'string' }
const record = (name: string, ...fields: object[]) => ({ type: 'record', name, fields })
const avro = (name: string, ...fields: object[]) => file(`${name}/${name}.avsc`, record(name, ...fields))
const versionsOf = async (subject: string) =>
  (await json(`schemas get ${subject} --versions`)).map((row: { version: number; deleted: boolean }) =>
    row.deleted ? -row.version : row.version,
  )

async function withTwoVersions(subject: string): Promise<void> {
  await ok(`schemas register ${subject} ${avro(subject, ID)}`)
  await ok(`schemas register ${subject} ${avro(subject, ID, OPTIONAL)}`)
}

test('a registered schema is listed, found by version and id, and printed as a file that registers nothing new', async () => {
  const [{ id }] = await json(`schemas register orders-value ${avro('Order', ID)}`)
  assert.match(await ok(`schemas register orders-value ${avro('Order', ID, OPTIONAL)}`), /^Registered version 2 of/)
  assert.deepEqual(await json('schemas list ORDERS'), [
    { subject: 'orders-value', version: 2, id: id + 1, type: 'AVRO' },
  ])
  assert.match(await ok('schemas'), /^orders-value +2 +\d+ +AVRO$/m)
  const first = await ok('schemas get orders-value 1')
  assert.deepEqual(JSON.parse(first), record('Order', ID))
  assert.equal(await ok(`schemas get --id ${id}`), first)
  assert.match(await ok(`schemas get --id ${id} --versions`), /^orders-value +1 /m)
  assert.match(await ok(`schemas register orders-value ${file('saved.avsc', first)}`), /^Unchanged: version 1 of/)
  await fails('schemas get orders', 1, /subject 'orders' does not exist. Did you mean 'orders-value'\?/)
  await fails('schemas get orders-value 3', 1, /has no version 3; it has 1, 2/)
  await fails('schemas get orders-value -- -1', 2, /allowed is a number or latest/)
  await fails('schemas get --id 999', 1, /no schema with the id 999/)
})

test('check tells an incompatible schema from one that it could not check, and writes nothing', async () => {
  await ok(`schemas register pay-value ${avro('Pay', ID)}`)
  assert.equal(await ok(`schemas check pay-value ${avro('Pay', ID, OPTIONAL)}`), 'pay-value: compatible\n')
  assert.equal(await ok(`schemas register pay-value ${avro('Pay', ID, OPTIONAL)} --dry-run`), 'pay-value: compatible\n')
  const path = avro('Pay', ID, REQUIRED)
  for (const command of ['check', 'register']) {
    const { stdout } = await fails(`schemas ${command} pay-value ${path}`, 4, /Pay.avsc is not compatible/)
    assert.match(stdout, /^pay-value: incompatible\n {2}The field 'note' has no default value/)
  }
  assert.match(await ok(`schemas check pay-valeu ${path}`), /new subject.*Did you mean 'pay-value'\?/)
  await fails(`schemas check pay-value ${file('bad/bad.avsc', '{"type":')}`, 1, /bad\.avsc/)
  await fails(`schemas check pay-value ${path} --registry ${url}/wrong`, 3, /check its URL/)
  assert.deepEqual(await versionsOf('pay-value'), [1])
})

test('imports are registered in order, and none of them if the schema is incompatible', async () => {
  const proto = (name: string, text: string) => file(`protos/shop/${name}.proto`, `syntax = "proto3";\n${text}`)
  proto('unit', 'message Unit { string code = 1; }')
  proto('money', 'import "shop/unit.proto"; message Money { Unit unit = 1; }')
  const bill = (type: string) =>
    proto('bill', `import "shop/money.proto"; message Bill { Money sum = 1; ${type} n = 2; }`)
  const subjectsOf = async (line: string) => (await json(line)).map((row: { subject: string }) => row.subject)
  const all = ['shop/unit.proto', 'shop/money.proto', 'bill-value']
  assert.deepEqual(await subjectsOf(`schemas check bill-value ${bill('int32')}`), all)
  assert.deepEqual(await json('schemas list shop/'), [])
  assert.deepEqual(await subjectsOf(`schemas register bill-value ${bill('int32')}`), all)
  proto('unit', 'message Unit { string code = 1; int32 digits = 2; }')
  const { stdout } = await fails(`schemas register bill-value ${bill('string')}`, 4, /not compatible/)
  assert.match(stdout, /^shop.unit.proto: compatible\nshop.money.proto: compatible\nbill-value: incompatible\n/)
  assert.deepEqual(await versionsOf('shop/unit.proto'), [1])
  await ok('schemas level bill-value --set none')
  await ok(`schemas register bill-value ${bill('string')}`)
  assert.deepEqual((await json('schemas get bill-value')).references, [
    { name: 'shop/money.proto', subject: 'shop/money.proto', version: 2 },
  ])
  await fails(
    'schemas delete shop/unit.proto --yes',
    1,
    /version 1 of shop.unit.proto is used by version 1 of shop.money/,
  )
})

test('without a registered reference, check gives the verdict that the registry gives with it', async () => {
  for (const level of ['BACKWARD', 'BACKWARD_TRANSITIVE', 'FORWARD', 'FULL_TRANSITIVE', 'NONE']) {
    for (const [index, fields] of [[ID, REQUIRED], [OPTIONAL]].entries()) {
      const subject = `${level}${index}`
      await withTwoVersions(subject)
      await ok(`schemas level ${subject} --set ${level}`)
      const part = file(`${subject}/Part${subject}.avsc`, record(`Part${subject}`))
      const line = `schemas check ${subject} ${avro(subject, ...fields, { name: 'part', type: ['null', `Part${subject}`], default: null })}`
      const local = await run(line)
      await ok(`schemas register Part${subject} ${part}`)
      const remote = await run(line)
      const verdictOf = ({ status, stdout }: typeof local) => [status, stdout.match(/^ {2}The .*/gm)]
      assert.deepEqual(verdictOf(local), verdictOf(remote), subject)
    }
  }
})

test('diff compares versions and files with their references, but not their layout', async () => {
  await withTwoVersions('Cart')
  const { stdout } = await fails('schemas diff Cart', 4, /the schemas differ/)
  assert.match(stdout, /^--- Cart version 1\n\+\+\+ Cart version 2\n@@ .*^\+ {4}\{"name": "note", "type": "string"/ms)
  assert.match((await run('schemas diff Cart 2 1')).stdout, /^- {4}\{"name": "note"/m)
  const same = file('same/Cart.avsc', `\ufeff${JSON.stringify(record('Cart', ID, OPTIONAL), null, '\t')}\r\n`)
  assert.deepEqual(await json(`schemas diff Cart ${same}`), { from: 'Cart version 2', to: same, equal: true, diff: [] })
  await fails(`schemas diff Cart 1 ${same}`, 4, /differ/)
  file('Box/Lid.avsc', record('Lid', ID))
  const box = avro('Box', { name: 'lid', type: 'Lid' })
  await ok(`schemas register Box ${box}`)
  assert.equal(await ok(`schemas diff Box ${box}`), 'No differences.\n')
  await fails('schemas diff Box', 1, /no two versions/)
  file('Box/Lid.avsc', record('Lid', ID, OPTIONAL))
  assert.match((await fails(`schemas diff Box ${box}`, 4, /differ/)).stdout, /^--- Box version 1, reference Lid\n/)
})

test('delete asks, names the registry, and removes schemas only with --permanent', async () => {
  await withTwoVersions('Old')
  const { id } = await json('schemas get Old')
  await fails('schemas delete Old', 2, /add --yes to delete subject Old with 2 versions\n/)
  await fails('schemas delete Old 2', 1, new RegExp(`On ${url}, delete version 2`), { isTTY: true, input: 'n\n' })
  assert.match(await ok('schemas delete Old --permanent --dry-run'), /no longer be decoded.*\nDry run/)
  assert.deepEqual(await versionsOf('Old'), [1, 2])
  assert.equal(await ok('schemas delete Old latest --yes'), 'Deleted version 2 of subject Old.\n')
  assert.deepEqual(await versionsOf('Old'), [1, -2])
  await fails('schemas delete Old 2 --yes', 1, /soft-deleted already; add --permanent/)
  await ok(`schemas get --id ${id}`)
  assert.deepEqual(await json('schemas delete Old --yes'), { subject: 'Old', versions: [1], permanent: false })
  assert.match(await ok('schemas list --deleted'), /^Old /m)
  await fails('schemas get Old', 1, /is soft-deleted; name one of its versions: 1, 2/)
  await ok('schemas delete Old 2 --permanent --yes')
  await fails(`schemas get --id ${id}`, 1, /no schema/)
  await ok(`schemas register Old ${avro('Old', ID, OPTIONAL)}`)
  await ok('schemas delete Old --permanent --yes')
  await fails('schemas get Old --versions', 1, /does not exist/)
})

test('a version that is registered during the question is not deleted', async () => {
  await ok(`schemas register Busy ${avro('Busy', ID)}`)
  const input = new PassThrough()
  const onOutput = (text: string) => {
    if (text.includes('[y/N]'))
      void ok(`schemas register Busy ${avro('Busy', ID, OPTIONAL)}`).then(() => input.end('y\n'))
  }
  await fails('schemas delete Busy --permanent', 1, /changed in the meantime/, { isTTY: true, input, onOutput })
  assert.deepEqual(await versionsOf('Busy'), [1, 2])
})

test('level shows and sets levels, and asks before it changes the global one', async () => {
  await withTwoVersions('Item')
  assert.equal(await ok('schemas level Item'), 'BACKWARD (inherited)\n')
  await ok('schemas level Item --set full-transitive --dry-run')
  assert.equal((await json('schemas level Item --set full-transitive')).previous, 'BACKWARD')
  assert.deepEqual(await json('schemas level Item'), { subject: 'Item', level: 'FULL_TRANSITIVE', inherited: false })
  await fails('schemas level --set NONE', 2, /add --yes to change the global level from BACKWARD to NONE/)
  await ok('schemas level --set FULL --yes')
  assert.equal((await json('schemas level Item --unset --yes')).level, 'FULL')
  await ok('schemas level --set BACKWARD --yes')
  await fails('schemas level --unset --yes', 2, /needs a subject/)
  await fails('schemas level Item --set strict', 2, /Allowed choices/)
  await fails('schemas level Itme', 0, /Warning: subject 'Itme' has no versions. Did you mean 'Item'/)
})

test('a terminal gets the control characters of a schema escaped, and a file gets them as they are', async () => {
  const path = file('marks/Marks.avsc', { ...record('Marks', ID), doc: 'a\u202eb\u009bc\x1b[2J' })
  await withTwoVersions('Marks')
  await ok(`schemas register Marks ${path}`)
  for (const line of ['get Marks', 'diff Marks', 'get Marks --json']) {
    const { stdout } = await run(`schemas ${line}`, { isTTY: true })
    assert.match(stdout, /a\\u202eb\\u009bc/, line)
    assert.doesNotMatch(stdout, /[^\n -~]/, line)
  }
  assert.equal(JSON.parse(await ok('schemas get Marks')).doc, 'a\u202eb\u009bc\x1b[2J')
})

test('a missing or silent registry is explained', async t => {
  await fails('schemas list', 2, /there is no schema registry: use --registry/, { env: { OTTLA_REGISTRY: '' } })
  const silent = createServer(socket => socket.resume().on('error', () => {}))
  t.after(() => silent.close())
  const line = `schemas list --registry 127.0.0.1:${await listenLocally(silent)} --timeout 50ms`
  assert.doesNotMatch((await fails(line, 3, /Cannot use the schema registry at .*50 ms/)).stderr, /doctor/)
})

test('--version after schemas is a mistake, not a question about Ottla', () => {
  const words = ['dist/bundle/main.cjs', 'schemas', 'get', 'Item', '--version', '2', '--registry', url]
  const { status, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8', timeout: 60_000 })
  assert.match(`${status} ${stderr}`, /^2 .*\n.*ottla schemas get orders-value 2/)
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { remoteRegistry } from '#src/serde/registry/remote-registry.js'
import { listSubjects } from '#src/serde/registry/subjects.js'
import { parseSeedFile } from '#src/testing/controls/seed/seed-file.js'
import { readRegistry } from '#src/tools/apply/read-registry.js'
import { askRegistry, COUNT, COUNT_2, PROTO_FILES } from '../../../testing/controls/schemas/support.js'
import { brokerForFiles } from './files.js'

const [FIRST, SECOND] = [JSON.stringify(COUNT), JSON.stringify(COUNT_2)]

test('imports are registered once, are not pruned, and come back through an export', async t => {
  const { file, ok, json } = await brokerForFiles(t)
  for (const [name, text] of Object.entries(PROTO_FILES)) file(text, name)
  const path = file("owns: { schemas: '*' }\nschemas: { a-value: order.proto, b-value: order.proto }")
  const { changes } = await json(`apply ${path} -y`)
  assert.deepEqual(
    changes.map(({ name }: { name: string }) => name),
    ['common/money.proto', 'a-value', 'b-value'],
  )
  await ok(`apply ${path} --prune --dry-run`)

  const exported = await ok('export')
  const copy = await brokerForFiles(t)
  await copy.ok(`apply ${copy.file(exported)} -y`)
  assert.equal(await copy.ok('export'), exported)
  await ok(`apply ${file('owns: { schemas: [a*, c*] }\nschemas: {}')} -y --prune`)
  assert.deepEqual(Object.keys((await json('export')).schemas), ['b-value', 'common/money.proto'])
})

test('earlier versions are history, and later ones are drift', async t => {
  const { kafka, file, ok, run } = await brokerForFiles(t, { schemas: { s: [COUNT, COUNT_2] } })
  await ok(`apply ${file(`owns: { schemas: s }\nschemas: { s: ${SECOND} }`)} --prune --dry-run`)
  const reverted = file(`owns: { schemas: s }\nschemas: { s: ${FIRST} }`)
  assert.match((await run(`apply ${reverted} --dry-run`)).stderr, /latest version, 2, is not in the file/)
  await ok(`apply ${reverted} --prune -y`)
  assert.deepEqual(await askRegistry(kafka.registryUrl, '/subjects/s/versions'), [1])
})

test('an old version that the registry lacks does not become the latest', async t => {
  const { file, run } = await brokerForFiles(t, { schemas: { s: COUNT_2 } })
  const { status, stderr } = await run(`apply ${file(`schemas: { s: [${FIRST}, ${SECOND}] }`)} --dry-run`)
  assert.deepEqual([status, /schemas\.s\[0\]: not registered/.test(stderr)], [0, true])
})

test('references may come in any order, but not in a circle', async () => {
  const parse = (text: string) => parseSeedFile('s.yaml', Buffer.from(text))
  const referrer = (to: string) => `{ schema: '["null", "Count"]', references: [{ name: Count, subject: ${to} }] }`
  assert.equal((await parse(`schemas: { a: ${referrer('b')}, b: ${FIRST} }`)).subjects.size, 2)
  await assert.rejects(parse(`schemas: { a: ${referrer('b')}, b: ${referrer('a')} }`), /references lead back/)
})

test('an export names what a file cannot have, and a prune keeps it', async t => {
  const { kafka, file, ok, fails } = await brokerForFiles(t)
  await askRegistry(kafka.registryUrl, '/subjects/s/versions', {
    schema: '"int"',
    metadata: { properties: { owner: 'a' } },
  })
  await ok('acls create --principal Group:admins --operation read --topic t --force')
  const { stdout, stderr } = await fails('export', 4, /the export is incomplete/)
  assert.match(stderr, /the metadata and rules of version 1 of s.*\n.*the ACL Group:admins/)
  await ok(`apply ${file(`${stdout}acls: []\nowns: { acls: '*', schemas: '*' }`)} --prune --dry-run`)
})

test('many subjects take few requests, and a registry without lists gives the same result', async t => {
  const schemas = Object.fromEntries(
    Array.from({ length: 80 }, (_, at) => [`s${at}`, { schema: COUNT, compatibility: 'FULL' }]),
  )
  const { kafka } = await brokerForFiles(t, { schemas })
  const wanted = await parseSeedFile('s.json', Buffer.from(JSON.stringify({ schemas })))
  const { request } = remoteRegistry({ urls: [kafka.registryUrl!], credentials: null, tls: null }, t.signal)
  const readFrom = async (change: (path: string) => string) => {
    let requests = 0
    const counted: typeof request = (method, path, body) => {
      requests++
      return request(method, change(path), body)
    }
    const registry = { request: counted }
    const state = await readRegistry(registry, wanted)
    const list = await listSubjects(registry, { search: '', deleted: false, offset: 0, limit: Infinity })
    return { requests, found: { state, list } }
  }
  const plain = await readFrom(path => path)
  assert.deepEqual(
    { requests: plain.requests, registered: plain.found.state.registered.size },
    { requests: 7, registered: 80 },
  )
  const withoutLists = (path: string) => path.replace(/^\/(schemas|ottla)/, '/missing')
  const shortPages = (path: string) => path.replace('limit=1000', 'limit=7')
  const withoutPages = (path: string) => path.replace(/&limit=.*/, '')
  for (const change of [withoutLists, shortPages, withoutPages])
    assert.deepEqual((await readFrom(change)).found, plain.found)
})

test('an earlier version cannot become the latest by its place in the list', async t => {
  const { file, ok, fails } = await brokerForFiles(t)
  const withVersions = (...versions: string[]) => `apply ${file(`schemas: { s: [${versions.join()}] }`)} -y`
  await fails(withVersions(FIRST, SECOND, FIRST), 1, /s\[2\]: cannot become the latest/)
  await ok(withVersions(FIRST, SECOND))
  await fails(withVersions(SECOND, FIRST), 1, /s\[1\]: cannot become the latest/)

  const seeded = await brokerForFiles(t, { schemas: { s: [COUNT, COUNT_2, COUNT] } })
  assert.equal(await seeded.ok('export'), await ok('export'))
})

test('an export of a history that breaks its level loads into a new registry', async t => {
  const { ok } = await brokerForFiles(t, {
    schemas: { s: { versions: ['"string"', '"int"', '"long"'], compatibility: 'NONE' } },
  })
  await ok(
    `apply ${(await brokerForFiles(t)).file(`schemas: { s: { schema: '"long"', compatibility: BACKWARD } }`)} -y`,
  )
  const exported = await ok('export')
  assert.equal(exported.match(/force: true/g)?.length, 1)
  const copy = await brokerForFiles(t)
  assert.match(await copy.ok(`apply ${copy.file(exported)} -y`), /! With force: true, it is not checked/)
  assert.equal(await copy.ok('export'), exported)
})

import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { check } from '#src/serde/registry/compatibility.js'
import { listSubjects } from '#src/serde/registry/subjects.js'
import { startBrokerFor } from '../../../../../support/system/started-nodes.js'
import { callsTo } from '../messages/console-calls.js'

const kafka = await startBrokerFor(
  { after },
  {
    console: true,
    registry: true,
    users: { root: 'root', bob: 'bob' },
    superUsers: ['root'],
  },
)
const { ok, fails } = await callsTo(kafka.consoleUrl!, 'root')

const avro = (name: string, ...fields: object[]) => ({
  type: 'AVRO',
  schema: JSON.stringify({ type: 'record', name, fields }),
})

test('a version is checked at the level of its subject, and then registered', async () => {
  const query = new URLSearchParams({ subject: 'a/b?c#d %2F' })
  const required = avro('A', { name: 'age', type: 'int' })
  assert.deepEqual(await ok(`POST /subject/check?${query}`, required), { isCompatible: true, reasons: [] })
  await ok(`POST /subject/version?${query}`, avro('A'))
  await ok(`POST /subject/version?${query}`, avro('A', { name: 'age', type: 'int', default: 0 }))
  await ok(`PUT /subject/level?${query}`, { level: 'BACKWARD_TRANSITIVE' })
  assert.equal((await ok(`GET /subject?${query}`)).isInherited, false)
  const { isCompatible, reasons } = await ok(`POST /subject/check?${query}`, required)
  assert.equal(isCompatible, false)
  assert.match(reasons.join('\n'), /^The field 'age' [^{}]*\nCompared with version 1\.$/)
  await fails(409, /incompatible/, `POST /subject/version?${query}`, required)
  await ok(`DELETE /subject/level?${query}`)
  assert.equal(
    (await ok(`POST /subject/version?${query}`, { ...required, schema: `\ufeff${required.schema}\r\n` })).version,
    3,
  )
  const { level, isInherited, versions } = await ok(`GET /subject?${query}`)
  assert.deepEqual([level, isInherited, versions.length], ['BACKWARD', true, 3])
})

test('references lead both ways, and deletion has two stages', async () => {
  await ok('POST /subject/version?subject=part', avro('Part'))
  const reference = { name: 'Part', subject: 'part', version: 1 }
  const { id } = await ok('POST /subject/version?subject=whole', {
    ...avro('Whole', { name: 'p', type: 'Part' }),
    references: [reference],
  })
  const versions = [{ subject: 'whole', version: 1 }]
  assert.deepEqual(await ok('GET /subject/usage?subject=part&version=1'), { versions, more: 0, isCut: false })
  assert.deepEqual(await ok(`GET /schemas/id?id=${id}&near=other-value`), versions)
  await fails(422, /reference/, 'DELETE /subject?subject=part')
  await ok('DELETE /subject/version?subject=whole&version=1')
  assert.deepEqual((await ok('GET /subject?subject=whole')).versions, [{ version: 1, isDeleted: true }])
  assert.deepEqual((await ok('GET /subject/version?subject=whole&version=1')).references, [
    { ...reference, target: 'part' },
  ])
  assert.deepEqual(await ok('GET /schemas/names?search=whole'), [])
  assert.deepEqual((await ok('GET /schemas?deleted=true')).subjects, [
    { subject: 'whole', latest: { id, version: 1, type: 'AVRO' } },
  ])
  await ok('DELETE /subject?subject=whole&permanent=true')
  await fails(404, /not found/, 'GET /subject?subject=whole')
})

test('bad input changes nothing else than it names', async () => {
  await fails(400, /cannot be used/, 'PUT /subject/level?subject=.', { level: 'NONE' })
  await fails(400, /subject/, 'PUT /subject/level?subject=', { level: 'NONE' })
  await fails(400, /version/, 'DELETE /subject/version?subject=part')
  await fails(422, /Invalid compatibility/, 'PUT /schemas/level', { level: 'SOME' })
  await fails(422, /Invalid schema/, 'POST /subject/version?subject=bad', { type: 'AVRO', schema: '{' })
  assert.equal((await ok('GET /schemas/level')).level, 'BACKWARD')
})

test('the registry checks the permissions of the user', async () => {
  await ok('POST /subject/version?subject=private', avro('P'))
  const bob = await callsTo(kafka.consoleUrl!, 'bob')
  assert.deepEqual(await bob.ok('GET /schemas'), { total: 0, subjects: [] })
  for (const [call, body] of Object.entries({
    'GET /subject?subject=private': undefined,
    'GET /subject/version?subject=private&version=1': undefined,
    'POST /subject/check?subject=private': avro('Q'),
    'POST /subject/version?subject=private': avro('Q'),
    'PUT /subject/level?subject=private': { level: 'NONE' },
    'PUT /schemas/level': { level: 'NONE' },
    'DELETE /subject?subject=private': undefined,
  })) {
    await bob.fails(403, /needs an ACL/, call, body)
  }
})

test('of 100,000 subjects, only those of the page are read', async () => {
  const names = Array.from({ length: 100_000 }, (_, index) => `S${100_000 + index}`)
  let calls = 0
  const request = async () => ({ status: 200, body: calls++ === 0 ? names : { schema: '"int"', id: 1, version: 1 } })
  const { total, subjects } = await listSubjects(
    { request },
    { search: 's19', deleted: false, offset: 9998, limit: 50 },
  )
  assert.deepEqual([total, subjects.map(({ subject }) => subject), calls], [10_000, ['S199998', 'S199999'], 3])
})

test('a registry that checks only single versions is asked about the latest', async () => {
  const body = { is_compatible: false, messages: ['a reason'] }
  const request = async (_: string, path: string) => ({ status: path.includes('/latest') ? 200 : 404, body })
  assert.deepEqual(await check({ request }, 's', avro('A')), { isCompatible: false, reasons: ['a reason'] })
})

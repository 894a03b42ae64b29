/** What a seed does to a cluster that it has seeded before. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { openStore } from '#src/object-store/open-store.js'
import { scratchFolder } from '../../../../support/system/scratch-folder.js'
import { runRestore } from '../../../cli/restore/running.js'
import { data, saveBackup } from '../../../tools/backup/restore/saved.js'
import { COUNT, COUNT_2 } from '../schemas/support.js'
import { seededBroker } from './seeded-broker.js'

const ALICE = { users: { alice: 'leaked' }, acls: [{ user: 'alice', allow: 'read', topic: 'pay*' }] }
const DAY = { 'retention.ms': '1d' }

/** Starts with one seed, runs an operator's commands, and starts again with the same seed or an edited one. */
async function restarted(t: TestContext, seed: object, commands: readonly string[], edited = seed) {
  const kafka = seededBroker(t)
  await kafka.start(seed)
  for (const command of commands) await kafka.ok(command, { input: 'replaced' })
  await kafka.start(edited)
  return kafka
}

test('a topic keeps the retention that an operator has set', async t => {
  const seed = { topics: { t: { config: DAY } } }
  const kafka = await restarted(t, seed, ['configs set --topic t retention.ms=365d -y'])
  assert.match(await kafka.ok('configs list --topic t'), /31536000000/)
  assert.match(kafka.reports.join(), /topics\.t\.config.*ottla configs set --topic t retention\.ms=86400000/)
})

test('configs that an operator has removed stay removed', async t => {
  const group = { config: { 'share.auto.offset.reset': 'earliest' } }
  const seed = { topics: { t: { config: DAY } }, groups: { g: group }, config: { 'log.retention.ms': '1d' } }
  const kafka = await restarted(t, seed, [
    'configs unset --topic t retention.ms -y',
    'configs unset --group g share.auto.offset.reset -y',
    'configs unset --cluster log.retention.ms -y',
  ])
  for (const flag of ['--topic t', '--group g', '--cluster']) {
    assert.doesNotMatch(await kafka.ok(`configs list ${flag}`), /86400000|earliest/, flag)
  }
})

test('a quota is created once, and the reported command restores it', async t => {
  const seed = { quotas: [{ user: 'a', client: '<default>', producer_byte_rate: '1KiB', consumer_byte_rate: 5 }] }
  const kafka = await restarted(t, seed, ['configs unset --user a --client <default> producer_byte_rate -y'])
  assert.match(await kafka.ok('quotas'), /^(?!.*producer).*consumer_byte_rate +5/s)
  assert.match(kafka.reports.join(), /ottla configs set --user a --client '<default>' producer_byte_rate=1024/)
})

test('a password from a variable is needed only to create its user', async t => {
  const seed = { users: { alice: { env: 'OTTLA_TEST_UNSET' } } }
  await assert.rejects(seededBroker(t).start(seed), /users\.alice\.env: the variable OTTLA_TEST_UNSET is not set/)
  assert.deepEqual((await restarted(t, ALICE, [], seed)).reports, [])
})

test('a new cluster-wide config does not shorten the retention of existing topics', async t => {
  const kafka = await restarted(t, { topics: ['t'] }, [], { config: { 'log.retention.ms': '1d' } })
  assert.doesNotMatch(await kafka.ok('configs list --cluster'), /86400000/)
})

test('a new cluster gets the min.insync.replicas of its seed, although it has stored a default', async t => {
  const kafka = await restarted(t, { config: { 'min.insync.replicas': 2 } }, [])
  assert.match(await kafka.ok('configs list --cluster'), /min\.insync\.replicas +cluster +2/)
  assert.deepEqual(kafka.reports, [])
})

test('a replaced password stays, and no report has a password', async t => {
  const kafka = await restarted(t, ALICE, ['users set alice'])
  assert.match(kafka.reports.join(), /users\.alice: the user has another password.*ottla users set alice/)
  assert.doesNotMatch(kafka.reports.join(), /leaked|replaced/)
  await kafka.start({ users: { alice: 'replaced' } })
  assert.deepEqual(kafka.reports, [])
})

test('a deleted user and a revoked ACL stay deleted while new ones are created', async t => {
  const edited = {
    users: { ...ALICE.users, bob: 'b' },
    acls: [{ user: 'bob', allow: 'read', topic: 't' }, ...ALICE.acls],
  }
  const kafka = await restarted(t, ALICE, ['users delete alice -y', 'acls delete --principal alice -y'], edited)
  for (const list of [await kafka.ok('users list'), await kafka.ok('acls list')]) {
    assert.match(list, /bob/)
    assert.doesNotMatch(list, /alice/)
  }
})

test('a seed brings no user or ACL into a restored cluster, because the backup may lack them on purpose', async t => {
  const [source, restored] = [scratchFolder(t), join(scratchFolder(t), 'data')]
  await saveBackup(await openStore(source), { t: { partitions: [{ batches: [data(0, ['old'])] }] } })
  assert.equal((await runRestore(`${source} --keep-old-records --data ${restored}`)).status, 0)
  const kafka = seededBroker(t, () => restored)
  await kafka.start(ALICE)
  assert.doesNotMatch((await kafka.ok('users list')) + (await kafka.ok('acls list')), /alice/)
  assert.match(kafka.advice().join(), /acls create --principal User:alice.*users set alice/)
})

test('a deleted SCRAM mechanism stays deleted', async t => {
  const kafka = await restarted(t, ALICE, ['users delete alice --mechanism SCRAM-SHA-256 -y'])
  assert.doesNotMatch(await kafka.ok('users list'), /SHA-256/)
})

test('a deleted schema version does not become the latest again', async t => {
  const kafka = await restarted(t, { schemas: { s: [COUNT, COUNT_2] } }, ['schemas delete s 2 -y'])
  assert.doesNotMatch(await kafka.ok('schemas get s'), /unit/)
  assert.match(kafka.reports.join(), /schemas\.s\[1\].*ottla schemas register s FILE --registry http/)
})

test('a deleted schema stays deleted if the seed only writes it differently', async t => {
  const schemas = { s: { type: 'record', name: 'P', fields: [{ name: 'id', type: 'long' }] } }
  const reordered = { s: { fields: [{ type: 'long', name: 'id' }], name: 'P', type: 'record' } }
  const kafka = await restarted(t, { schemas }, ['schemas delete s -y'], { schemas: reordered })
  assert.match(kafka.reports.join(), /schemas\.s: not created/)
})

test('a subject keeps its compatibility level, and a version that needs another one waits for it', async t => {
  const edited = { schemas: { s: { versions: ['"int"', '"string"'], compatibility: 'NONE' } } }
  const kafka = await restarted(t, { schemas: { s: '"int"' } }, [], edited)
  assert.match(await kafka.ok('schemas level s'), /BACKWARD/)
  await kafka.ok(kafka.advice()[0]!)
  await kafka.start(edited)
  assert.match(await kafka.ok('schemas get s'), /string/)
})

test('a deleted subject holds back only the records that need it', async t => {
  const seed = { schemas: { 'a-value': '"int"', 'b-value': '"long"' } }
  const records = { a: [{ value: 1 }], b: [{ value: 2 }] }
  const kafka = await restarted(t, seed, ['schemas delete a-value -y'], { ...seed, records })
  assert.deepEqual([await kafka.values('a'), await kafka.values('b')], [[], [2]])
})

test('an unchanged seed reports nothing, also after clients have written', async t => {
  const schemas = { s: { schema: COUNT, compatibility: 'FULL' } }
  const seed = { ...ALICE, schemas, topics: { t: { config: DAY } }, records: { t: ['a'] } }
  const kafka = await restarted(t, seed, ['produce t'])
  assert.deepEqual(kafka.reports, [])
})

test('the reported commands apply an edited seed', async t => {
  const seed = { ...ALICE, topics: { grows: 1, shrinks: 2 }, records: { filled: ['old'] } }
  const edited = {
    users: { alice: 'edited' },
    acls: ALICE.acls,
    config: { 'num.io.threads': 9 },
    topics: { grows: { partitions: 3, config: DAY }, shrinks: 1 },
    records: { filled: ['new'], grows: [{ partition: 2, value: 'last' }] },
  }
  const kafka = await restarted(t, seed, ['acls delete --principal alice -y'], edited)
  assert.match(await kafka.ok('topics list'), /^grows +1 /m)
  for (const command of kafka.advice()) await kafka.ok(`${command} -y`, { input: 'edited' })
  await kafka.start(edited)
  assert.deepEqual(kafka.reports, [])
  assert.deepEqual([await kafka.values('filled'), await kafka.values('grows')], [['new'], ['last']])
})

test('a broker without a logger reports differences as process warnings', async t => {
  const emitted = t.mock.method(process, 'emitWarning', () => {})
  await restarted(t, { topics: { t: 1 } }, [], { topics: { t: 2 } })
  assert.match(emitted.mock.calls.map(call => call.arguments[0]).join(), /ottla topics alter t --partitions 2/)
})

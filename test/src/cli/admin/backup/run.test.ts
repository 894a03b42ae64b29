import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { openStore } from '#src/object-store/open-store.js'
import { closing } from '../../../../harness/checks.js'
import { freePort } from '../../../../harness/ports.js'
import { HEARTBEAT_TYPES, heartbeatMember } from '../../../../support/heartbeat-member.js'
import { securedOptions } from '../../../../support/secured-options.js'
import { until } from '../../../../support/wait.js'
import { newestManifest, savedRecords } from '../../../tools/backup/saved-records.js'
import { testFolder } from '../folder.js'
import { commandsFor, numbered } from '../run.js'

// The broker must stop before its bucket is removed.
after(() => kafka.close())
const { path, file } = testFolder()
const kafka = await startBroker({
  registry: true,
  options: {
    'log.retention.hours': 1000,
    'log.retention.check.interval.ms': 50,
    'log.initial.task.delay.ms': 0,
    'remote.log.storage.system.enable': true,
    'remote.log.storage.url': join(path, 'bucket'),
    'remote.log.manager.task.interval.ms': 50,
    'rlmm.config.remote.log.metadata.topic.num.partitions': 1,
  },
})
const { ok, fails, json } = commandsFor(kafka)
// The subcommands must not even look at the settings of a cluster.
const alone = commandsFor(null, { OTTLA_PROFILE: 'unknown' })

async function saved(folder: string) {
  using store = closing(await openStore(folder))
  return { ...(await newestManifest(store)), records: await savedRecords(store) }
}

test('a backup has topics with their options and groups of all types, and tells the cluster', async () => {
  const folder = join(path, 'whole')
  await ok('topics create orders -c segment.ms=3600000')
  await ok('produce orders', { input: numbered(3) })
  await ok('consume orders -g plain -n 1')
  await ok('configs set --group share share.auto.offset.reset=earliest')
  for (const type of HEARTBEAT_TYPES) {
    using member = await heartbeatMember(kafka.bootstrapServers, type, 'orders')
    await member.join()
    await member.finish(0, 1)
    await member.leave()
  }
  assert.match(await ok(`backup ${folder} --topics orders`), /^Backup 1-\w+ has \d topics? and 4 groups as of /)
  const { topics, groups, records, hasExactOffsets } = await saved(folder)
  const { id, options, inherited } = topics.find(({ name }) => name === 'orders')!
  assert.deepEqual([id?.length, options, inherited['retention.ms']], [22, { 'segment.ms': '3600000' }, '3600000000'])
  assert.deepEqual([records['orders-0'], hasExactOffsets], [['0:0', '1:1', '2:2'], true])
  assert.deepEqual(
    groups.map(one => [one.id, one.type, one.offsets[0]!.offset, one.options]),
    [
      ['consumer', 'consumer', 2, {}],
      ['plain', 'classic', 1, {}],
      ['share', 'share', 2, { 'share.auto.offset.reset': 'earliest' }],
      ['streams', 'streams', 2, {}],
    ],
  )
  await ok(`backup ${folder} --name nightly`)
  await ok(`backup ${join(path, 'silent')} --no-group`)
  assert.deepEqual((await ok('groups')).match(/ottla-backup\S+/g), ['ottla-backup.nightly', 'ottla-backup.whole'])
})

test('the records of a tiered topic are saved from both tiers', async () => {
  const folder = join(path, 'tiered')
  await ok('topics create cold -c remote.storage.enable=true -c local.retention.ms=1 -c segment.ms=1')
  for (const input of 'abc') await ok('produce cold', { input })
  const localStart = async () => /"localStart\w*":(\d+)/.exec(await ok('topics describe cold --json'))![1]
  await until(localStart, offset => Number(offset) > 0)
  await ok(`backup ${folder}`)
  const { records } = await saved(folder)
  assert.deepEqual(records['cold-0'], ['0:a', '1:b', '2:c'])
  assert.ok(Object.keys(records).every(name => !name.startsWith('__')))
})

test('records stay intact although the buffers of responses and objects are used again', async () => {
  const folder = join(path, 'large')
  await using source = await startBroker({ topics: { large: 2 } })
  const values = Array.from({ length: 50 }, (_, number) => `${number} `.padEnd(800_000, String(number)))
  for (const value of values) await source.produce('large', [value])
  await commandsFor(source).ok(`backup ${folder} --no-group`)
  const found = new Set(Object.values((await saved(folder)).records).flatMap(all => all.map(one => one.split(':')[1])))
  assert.ok(found.size === values.length && values.every(value => found.has(value)))
})

test('list, verify and prune need no cluster', async () => {
  const folder = join(path, 'kept')
  assert.match(await alone.ok(`backup list ${folder}`), /^There is no backup/)
  await alone.fails(`backup verify ${folder}`, 1, /there is no backup/)
  const ids = [(await json(`backup ${folder}`)).id, (await json(`backup ${folder} --full`)).id].reverse()
  const listed = async () => (await alone.json(`backup list ${folder}`)).map((one: { id: string }) => one.id)
  assert.deepEqual(await listed(), ids)
  assert.match(await alone.ok(`backup verify ${folder} --all`), /^All 2 backups are intact/)

  const old = readdirSync(join(folder, 'data')).find(name => name.startsWith(ids[1]))!
  rmSync(join(folder, 'data', old))
  await alone.ok(`backup verify ${folder}`)
  const { stdout } = await alone.fails(`backup verify ${folder} --backup 1`, 4, /1 missing or damaged object/)
  assert.match(stdout, new RegExp(`^missing: data/${old} \\(needed by backup ${ids[1]} for \\w[\\w, ]*\\)\n$`))

  await alone.fails(`backup prune ${folder}`, 2, /add --keep/)
  await alone.fails(`backup prune ${folder} --keep 1ms`, 2, /add --yes to delete 1 backup/)
  await alone.fails(`backup prune ${folder} --keep 1ms -y --topics orders`, 2, /--topics is for making a backup/)
  await alone.ok(`backup prune ${folder} --keep 1ms --dry-run`)
  assert.match(await alone.ok(`backup prune ${folder} --keep 1d`), /nothing to delete/)
  assert.deepEqual(await listed(), ids)
  assert.deepEqual((await alone.json(`backup prune ${folder} --keep 1ms -y`)).backups, [ids[1]])
  await alone.ok(`backup verify ${folder} --all`)

  rmSync(join(folder, 'data'), { recursive: true })
  await alone.fails(`backup prune ${folder} --keep 1ms -y`, 1, /Nothing was deleted.*--full/)
  await fails(`backup ${folder} --keep 1ms`, 0, /Earlier backups of 'orders' cannot be restored, so it is copied again/)
  await alone.ok(`backup verify ${folder} --all`)
})

test('a --keep without a unit deletes nothing', async () => {
  const folder = join(path, 'unitless')
  await ok(`backup ${folder}`)
  await fails(`backup ${folder} --keep 3`, 1, /the backup is complete, but .* 3 needs a unit; write 3d for days/)
  await alone.fails(`backup prune ${folder} --keep 3 -y`, 2, /write 3d/)
  assert.equal((await alone.json(`backup list ${folder}`)).length, 2)
})

test('mistakes in the arguments are explained', async () => {
  await fails('backup lists', 2, /Did you mean 'list'/)
  await fails('backup ftp://host/a', 2, /s3:/)
  await fails(`backup ${path}/a --without topics`, 2, /Allowed are groups/)
  await fails(`backup ${path}/a --follow 0s`, 2, /from 1ms/)
  await fails(`backup ${file('plain', 'text')} --follow`, 1, /plain/)
  await fails(`backup ${path}/a --topics odrers`, 4, /Problem: No topic that can be saved matches 'odrers'/)
  await using other = await startBroker()
  await commandsFor(other).fails(`backup ${path}/a`, 1, /has the backups of cluster.*--take-over/)
  await commandsFor(other).ok(`backup ${path}/a --take-over`)
})

test('--follow goes on after an outage, prunes, and ends at Ctrl-C', async context => {
  const folder = join(path, 'followed')
  const dataDirectory = join(path, 'broker')
  const port = await freePort()
  let broker = await startBroker({ dataDirectory, port, topics: ['live'] })
  context.after(() => broker.close())
  const words = `backup ${folder} --follow 50ms --keep 1ms --json --timeout 3s -b ${broker.bootstrapServers}`
  const child = spawn(process.execPath, ['dist/bundle/main.js', ...words.split(' ')], { env: { OTTLA_PROFILE: '' } })
  context.after(() => child.kill('SIGKILL'))
  const [out, errors] = [child.stdout, child.stderr].map(input => createInterface({ input })[Symbol.asyncIterator]())
  const expect = async (lines: typeof out, pattern: RegExp) => {
    while (!pattern.test((await lines!.next()).value ?? assert.fail(`the output has no ${pattern}`)));
  }
  await expect(out, /"offsets":0/)
  await broker.close()
  await expect(errors, /will be tried again/)
  broker = await startBroker({ dataDirectory, port })
  await commandsFor(broker).ok('produce live', { input: 'a' })
  await expect(out, /"offsets":1/)
  await expect(out, /"offsets":1/)
  child.kill('SIGINT')
  assert.deepEqual(await once(child, 'exit'), [130, null])
  assert.deepEqual((await saved(folder)).records, { 'live-0': ['0:a'] })
  assert.ok(!(await alone.ok(`backup list ${folder}`)).includes('\n1-'))
})

test('what the user may not read is named, and schemas then come from their registry', async () => {
  await using secured = await startBroker({ options: securedOptions() })
  const as = (user: string) => {
    const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="${user}-secret";`
    const text = `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login}\n`
    return commandsFor(secured, { OTTLA_COMMAND_CONFIG: file(`${user}.properties`, text) })
  }
  const [admin, alice] = [as('admin'), as('alice')]
  for (const name of ['open', 'closed', 'hidden', '_schemas']) {
    await admin.ok(`topics create ${name}`)
    await admin.ok(`produce ${name}`, { input: 'a' })
  }
  await admin.ok('consume open -g readers')
  await admin.ok('users set carl', { input: 'hush' })
  await admin.ok('configs set --user bob producer_byte_rate=1000')
  await admin.ok('acls create --principal alice --operation read,DescribeConfigs --topic open --group readers')
  await admin.ok('acls create --principal alice --operation describe --topic closed --topic _schemas')
  const folder = join(path, 'secured')
  assert.deepEqual((await admin.json(`backup ${folder}`)).usersWithoutSecrets, ['carl'])
  const { acls, quotas } = await saved(folder)
  assert.deepEqual([acls.length, quotas], [6, [{ entity: { user: 'bob' }, values: { producer_byte_rate: 1000 } }]])

  for (const name of ['closed', '_schemas']) await admin.ok(`produce ${name}`, { input: 'b' })
  const { stderr } = await alice.fails(`backup ${folder}`, 4, /can be restored, but has \d+ problems/)
  for (const subject of ["Topic 'closed' is left", "Topic 'hidden' is left", '--registry', 'The ACLs', 'The quotas']) {
    assert.ok(stderr.includes(subject), stderr)
  }
  assert.match(stderr, /Note: Monitoring will not see this backup/)
  const partial = await saved(folder)
  assert.deepEqual(
    [partial.records, partial.groups[0]!.id, partial.hasExactOffsets],
    [{ 'open-0': ['0:a'] }, 'readers', true],
  )

  const registry = `--registry ${kafka.registryUrl}`
  const schemas = commandsFor(null)
  for (const subject of ['a-value', 'b-value', ':.other:c-value']) {
    await schemas.ok(
      `schemas register ${subject} ${file('s.avsc', { type: 'fixed', name: subject.at(-7), size: 1 })} ${registry}`,
    )
  }
  await schemas.ok(`schemas delete a-value -y ${registry}`)
  await schemas.ok(`schemas level b-value --set FULL ${registry}`)
  const strict = `backup ${folder} --topics open --without acls,quotas,users --no-group ${registry}`
  await alice.fails(strict, 4, /Consumer groups may be missing.*--without hidden/)
  const line = strict.replace('users --', 'users,hidden --')
  await alice.fails(line, 0, /Note: .*REST API.*subjects without versions/, { isTTY: true })
  await using restored = await startBroker({ restore: folder, registry: true })
  for (const words of ['list', 'list --deleted', 'get --id 1', 'get --id 2', 'get :.other:c-value', 'level b-value']) {
    const [got, expected] = [restored, kafka].map(one => schemas.json(`schemas ${words} --registry ${one.registryUrl}`))
    assert.deepEqual(await got, await expected)
  }
  assert.equal((await alice.json(line)).addedBytes, 0)
  const other = `backup ${join(path, 'ignored-registry')} --topics open ${registry}`
  await admin.fails(other, 0, /--registry is not used, because the schemas are read from _schemas/)
  await admin.fails(`${other} --exclude _schemas`, 0, /--registry is not used, because --exclude/)
})

test('a folder that has lost its backups is not created again, except by --full', async () => {
  const folder = join(path, 'share', 'nightly')
  await ok('topics create mounted')
  await ok(`backup ${folder} --topics mounted`)
  rmSync(folder, { recursive: true })
  await fails(`backup ${folder} --topics mounted`, 1, /is missing or empty, but this cluster was backed up there/)
  assert.deepEqual(readdirSync(join(path, 'share')), [])
  await ok(`backup ${folder} --topics mounted --full`)
  await ok(`backup ${join(path, 'elsewhere', 'nightly')} --topics mounted`)
})

test('a good scheduled backup prints only its result, and a terminal also gets the routine notes', async t => {
  const own = await startBroker()
  t.after(() => own.close())
  const { ok, run, json } = commandsFor(own)
  await ok('users set ann', { input: 'a long password' })
  const line = `backup ${join(path, 'nightly')} --keep 0ms`
  // The second night also deletes the first backup.
  for (const night of [1, 2]) {
    const { status, stdout, stderr } = await run(line)
    assert.deepEqual({ status, stderr }, { status: 0, stderr: '' })
    assert.match(stdout, new RegExp(`^Backup ${night}-\\w+ has .*\\n$`))
  }

  const { stderr } = await run(line, { isTTY: true })
  assert.match(stderr, /Note: The protocol cannot read SCRAM passwords/)
  assert.match(stderr, /Deleted 1 backup /)
  assert.match(String((await json(line)).notes), /SCRAM passwords/)
})

test('a scheduled backup still reports what has happened since the last one', async t => {
  const own = await startBroker({ records: { orders: ['a'] } })
  t.after(() => own.close())
  const { ok, run } = commandsFor(own)
  const line = `backup ${join(path, 'eventful')}`
  await ok(line)
  await ok('topics delete orders --yes')
  assert.match((await run(line)).stderr, /^Note: Topic 'orders' was deleted\.$/m)
})

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBroker } from '#src/index.js'
import { openStore } from '#src/object-store/open-store.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { freePort } from '../../../harness/ports.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { watchProcess } from '../../../support/system/watched-process.js'
import { data, saveBackup } from '../../tools/backup/restore/saved.js'
import { testFolder } from '../admin/folder.js'
import { commandsFor } from '../admin/run.js'
import { runRestore } from './running.js'

const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required'
const READ_T = { resourceType: 2, resourceName: 't', patternType: 3, host: '*', operation: 3, permissionType: 3 }
const WITH_USERS = { scramUsers: [{ user: 'ann', mechanism: 'SCRAM-SHA-512' }] }
// In the old cluster, this allowed only those who could log in.
const WITH_ACLS = { acls: [{ ...READ_T, principal: 'User:*' }] }
const folder = testFolder()
let paths = 0
const newPath = () => join(folder.path, String(paths++))

async function save(rest: Partial<BackupManifest>): Promise<string> {
  const source = newPath()
  await saveBackup(await openStore(source), { t: { partitions: [{ batches: [data(0, ['secret'])] }] } }, rest)
  return `${source} --keep-old-records`
}

function loginFile(user: string, password: string): string {
  const jaas = `${SCRAM} username="${user}" password="${password}";`
  const text = `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=${jaas}`
  return folder.file(`${paths++}.properties`, text)
}

/** Runs the start command that a restore has printed. */
async function startAsPrinted(context: TestContext, printed: string, edit = (words: string[]) => words) {
  const words = /To start: ottla (.*)/.exec(printed)![1]!.replaceAll(/['"]/g, '').split(' ')
  const port = await freePort(103)
  const args = ['dist/bundle/main.js', ...edit(words), '--port', String(port)]
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  await watchProcess(context, child, 'SIGTERM').printed(words[0] === 'start' ? /ready in/ : /nodes are ready/)
  return commandsFor({ bootstrapServers: `localhost:${port}` })
}

/** The properties file of a node whose listeners need SCRAM. */
function scramNode(voters: string, ...lines: string[]): string {
  const jaas = (listener: string) =>
    `listener.name.${listener}.scram-sha-512.sasl.jaas.config=${SCRAM} username="admin" password="right";`
  const text = [
    'node.id=1\nprocess.roles=broker,controller\ncontroller.listener.names=CONTROLLER\ninter.broker.listener.name=CLIENT',
    `controller.quorum.voters=${voters}\nlog.dirs=${newPath().replaceAll('\\', '/')}`,
    'listeners=CLIENT://localhost:9092,CONTROLLER://localhost:9093',
    'listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms=SCRAM-SHA-512',
    'sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\nsasl.mechanism.controller.protocol=SCRAM-SHA-512',
    jaas('client'),
    jaas('controller'),
    ...lines,
  ]
  return folder.file(`${paths++}.properties`, text.join('\n'))
}

for (const nodes of ['', '--nodes 2']) {
  test(`the printed start of a secured cluster admits its owner and its users, and nobody else ${nodes}`, async t => {
    const source = await save({ ...WITH_USERS, ...WITH_ACLS })
    const added = '--add-scram SCRAM-SHA-512=[name=ann,password=a]'
    const { status, text } = await runRestore(`${source} --data ${newPath()} ${added} ${nodes}`.trim())
    assert.equal(status, 0, text)
    assert.doesNotMatch(text, /password=/)
    const admin = /--command-config '?([^'\n]+)/.exec(text)![1]!
    if (process.platform !== 'win32') assert.equal(statSync(admin).mode & 0o777, 0o600)

    const { run, ok } = await startAsPrinted(t, text)
    assert.match((await run('consume t')).stderr, /SASL/)
    assert.match(await ok(`users set bob --command-config ${admin}`, { input: 'b\n' }), /bob/)
    const ann = `--command-config ${loginFile('ann', 'a')}`
    assert.match(await ok(`consume t ${ann}`), /secret/)
    assert.match((await run(`topics delete t --yes ${ann}`)).stderr, /AUTHORIZATION_FAILED/)
  })
}

test('a cluster with neither ACLs nor SCRAM users stays closed too, also after a start without the flags', async t => {
  const kafka = await startBrokerFor(t, { users: { ann: 'a' }, topics: ['t'] })
  const source = newPath()
  await commandsFor(kafka).ok(`backup ${source} --without users --command-config ${loginFile('ann', 'a')}`)
  const { text } = await runRestore(`${source} --data ${newPath()}`)
  const { run } = await startAsPrinted(t, text, words => words.slice(0, 3))
  assert.match((await run('topics list')).stderr, /SASL/)
})

test('an open cluster is restored open, and a secured one only on request', async t => {
  const open = await runRestore(`${await save({})} --data ${newPath()}`)
  assert.match(open.stdout, /To start: ottla start --data \S+\n$/)

  const { text } = await runRestore(`${await save(WITH_ACLS)} --data ${newPath()} --allow-anonymous`)
  assert.match(await (await startAsPrinted(t, text)).ok('consume t'), /secret/)
})

test("a restore refuses the user's own configs if they are more open than the old cluster", async () => {
  const [withUsers, withAcls] = [await save(WITH_USERS), await save(WITH_ACLS)]
  const path = newPath()
  const plain = `--config config/server.properties --data ${path}`
  const cases = [
    [`${withUsers} ${plain}`, /only PLAINTEXT listeners.*--allow-anonymous/],
    [`${withUsers} ${plain} --dry-run`, /only PLAINTEXT listeners/],
    [`${withUsers} --data ${path} --nodes 1 --machines a,b,c --host a --label x`, /only PLAINTEXT listeners/],
    [`${withAcls} --config ${scramNode('1@localhost:9093')}`, /no authorizer.class.name/],
  ] as const
  for (const [line, message] of cases) {
    const { status, stderr } = await runRestore(line)
    assert.match(stderr, message)
    assert.deepEqual([status, existsSync(path)], [1, false])
  }
  assert.equal((await runRestore(`${withUsers} ${plain} --allow-anonymous --dry-run`)).status, 0)
  assert.equal(
    (await runRestore(`${withAcls} ${plain} --override authorizer.class.name=${STANDARD_AUTHORIZER}`)).status,
    0,
  )
})

test('a restore or mirror of a secured cluster warns if the running target needs no login', async t => {
  await using target = await startBroker()
  const into = async (rest: Partial<BackupManifest>) =>
    (await runRestore(`${await save(rest)} -b ${target.bootstrapServers} --topics t --dry-run`)).text
  assert.match(await into(WITH_ACLS), /Warning: the backup is of a secured cluster, but the target needs no login/)
  assert.doesNotMatch(await into({}), /secured/)

  await using source = await startBroker({ users: { ann: 'a' } })
  const mirror = ['mirror', source.bootstrapServers, '--source-config', loginFile('ann', 'a')]
  const child = spawn(process.execPath, ['dist/bundle/main.js', ...mirror, '-b', target.bootstrapServers])
  const { printed, stop } = watchProcess(t, child)
  assert.match(await printed(/copies/), /Warning: the source is secured, but the target needs no login/)
  await stop()
})

test('a restore is refused if no node or no administrator could log in afterwards', async () => {
  const source = await save(WITH_USERS)
  const guarded = [`authorizer.class.name=${STANDARD_AUTHORIZER}`, 'super.users=User:admin']
  const single = (...lines: string[]) => `--config ${scramNode('1@localhost:9093', ...lines)}`
  const three = `--config ${scramNode('1@localhost:9093,2@b:9093,3@c:9093')} --brokers 1,2,3 --label x`
  const add = (user: string, password: string, bits = 512) =>
    ` --add-scram SCRAM-SHA-${bits}=[name=${user},password=${password}]`
  const withPlain = [
    'sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN',
    'listener.name.client.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b";',
    'listener.name.controller.sasl.enabled.mechanisms=SCRAM-SHA-512',
  ]
  const cases = [
    [single(), /nobody could log in.* Add --add-scram 'SCRAM-SHA-512=\[name=admin,password=...\]'/],
    [single() + add('admin', 'right', 256), /no administrator could/],
    [single(...guarded) + add('ann', 'a'), /no administrator could.*name=admin/],
    [three, /no node could log in.*name=admin.*the same on all machines/],
    [three + add('admin', 'wrong'), /no node could log in.*the password in the sasl.jaas.config/],
    [three + add('admin', 'right'), null],
    [single() + add('ann', 'a'), null],
    [single(...guarded) + add('admin', 'new'), null],
    [single(...withPlain), null],
  ] as const
  for (const [flags, refusal] of cases) {
    const { status, stderr } = await runRestore(`${source} ${flags} --dry-run`)
    assert.equal(status, refusal === null ? 0 : 1, `${flags}\n${stderr}`)
    if (refusal !== null) assert.match(stderr, refusal)
  }
})

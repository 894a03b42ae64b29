import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { after, test } from 'node:test'
import { createStatusPrinter } from '#src/cli/admin/mirror/run.js'
import { resolveSource } from '#src/cli/admin/mirror/source.js'
import { AdminSession } from '#src/cli/admin/session.js'
import { Terminal } from '#src/cli/admin/terminal.js'
import { resolveTarget } from '#src/cli/connection/target.js'
import * as time from '#src/runtime/node/real-time.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const kafka = await startBrokerFor({ after }, { users: { ann: 'secret' } })
const address = kafka.bootstrapServers
const folder = testFolder()
const jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="secret";'
const login = folder.file('login', `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${jaas}`)
const env = { OTTLA_CONFIG_DIR: `${folder.path}/config` }
const { ok, fails } = commandsFor(null, env)
await ok(`profiles add ann -b ${address} --command-config ${login} --use`)

test('mistakes in the command line are refused', async () => {
  await fails('mirror', 2, /name the source/)
  await fails(`mirror --source-config ${login}`, 2, /name the source/)
  await fails('mirror stauts', 2, /Did you mean 'status'/)
  await fails(`mirror ${address} --without acls`, 2, /only with --acls/)
  await fails(`mirror ${address} --without schemas --source-registry ${address}`, 2, /has no effect/)
  await fails(
    `mirror --source-profile ann --source-config ${login}`,
    2,
    /--source-profile cannot be used with --source-config/,
  )
  await fails(`mirror ${address} --source-config ${login} --source-msk-iam auto`, 2, /--source-msk-iam cannot be used/)
  await fails(`mirror ${address} --staging-limit 20`, 2, /from 1MiB on/)
  await fails('mirror promote --topics a --yes', 2, /--topics is for running a mirror/)
  await fails('mirror promote --wait 5ms', 2, /from 1s on/)
  await fails('mirror promote --yes', 1, /shows no mirror/)
  assert.equal((await fails('mirror status --json', 1, /shows no mirror/)).stdout, '[]\n')
})

test('the login of one side is never used for the other', async () => {
  // Both sides are one broker, so the command gets this far only if both have a login.
  await fails('mirror --source-profile ann', 2, /same cluster/)
  await fails(`mirror ${address} --source-config ${login}`, 2, /same cluster/)
  const refused = /^ottla: the source: .*add --source-config FILE\n$/
  for (const flags of ['', ' --profile ann', ` -b ${address} --command-config ${login}`]) {
    await fails(`mirror ${address}${flags}`, 3, refused)
  }
  await fails(`mirror ${address}`, 3, refused, { env: { OTTLA_PROFILE: 'ann' } })
  await fails(`mirror ${address} -b ${address}`, 3, refused, { env: { OTTLA_COMMAND_CONFIG: login } })
  await fails(`mirror --source-profile ann -b ${address}`, 3, /add --command-config FILE/)
})

test("the source of a promotion gets nothing from the target's profile or variables", async () => {
  for (const variables of [{}, { OTTLA_REGISTRY: address, OTTLA_COMMAND_CONFIG: login }]) {
    const connector = await resolveSource(undefined, { timeout: 60_000 }, { ...env, ...variables })
    const { client, registry } = await connector.open(address)
    await assert.rejects(
      client.metadata([]).finally(() => connector.close()),
      /uses TLS or SASL/,
    )
    assert.equal(registry, null)
  }
})

test('a log gets a line for each state, and one a minute while the mirror is behind', async t => {
  const stdio = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() }
  const session = new AdminSession(await resolveTarget({}, env, 1), new Terminal(stdio), { timeout: 1 })
  const print = createStatusPrinter(session, false)
  const status = { name: 'm', source: '\x1b[2J', reportedMs: 0, checkpointMs: 0, lagRecords: 0, lagMs: 0 }
  let seconds = 0
  const restore = time.replaceTime({ ...time, now: () => seconds * 1000 })
  t.after(restore)
  for (; seconds < 600; seconds++)
    print({
      ...status,
      state: seconds < 90 ? 'first copy' : 'following',
      partitions: [],
      problems: [],
      waitsFor: [],
    })
  restore()
  assert.equal(
    await text(stdio.stdout.end()),
    "Mirror 'm': first copy\nMirror 'm': first copy\nMirror 'm': following\n",
  )
  assert.match(await text(stdio.stderr.end()), /^Mirror 'm' copies [ -~]+ \(profile ann\)\.\n$/)
})

test('a running mirror prints its problems under the same name as `mirror status`', async () => {
  const stdio = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() }
  const session = new AdminSession(await resolveTarget({}, env, 1), new Terminal(stdio), { timeout: 1, json: true })
  const status = { name: 'm', source: 's', reportedMs: 0, checkpointMs: 0, lagRecords: 0, lagMs: 0 }
  const lists = { partitions: [], waitsFor: [] }
  const problems = [{ kind: 'records-deleted', text: 'Lost.' }] as const
  createStatusPrinter(session, true)({ ...status, ...lists, state: 'following', problems })
  const printed = JSON.parse(await text(stdio.stdout.end()))
  assert.deepEqual(printed, { ...status, ...lists, state: 'following', problemDetails: problems })
})

/** A whole move between two secured brokers, with exactly the rights that docs/reference/mirror.md lists. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { after, test } from 'node:test'
import type { AclRule } from '#src/index.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { watchProcess } from '../../../../support/system/watched-process.js'
import { testFolder } from '../folder.js'
import { commandsFor, numbered } from '../run.js'

const folder = testFolder()

async function startSide(user: string, acls: AclRule[], schemas = {}) {
  const kafka = await startBrokerFor(
    { after },
    {
      tls: true,
      users: { admin: 'admin', [user]: user },
      superUsers: ['admin'],
      acls,
      schemas,
    },
  )
  const [admin, login] = ['admin', user].map(name => {
    const lines = [
      'security.protocol=SASL_SSL',
      'ssl.truststore.type=PEM',
      `ssl.truststore.location=${folder.file(`${user}.pem`, kafka.ca)}`,
      'sasl.mechanism=SCRAM-SHA-256',
      `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="${name}" password="${name}";`,
    ]
    return folder.file(`${user}-${name}`, lines.join('\n'))
  })
  return { kafka, login: login!, ...commandsFor(kafka, { OTTLA_COMMAND_CONFIG: admin }) }
}

const source = await startSide(
  'reader',
  [
    { user: 'reader', allow: ['read', 'describeConfigs'], topic: '*' },
    { user: 'reader', allow: ['describe', 'describeConfigs'], group: '*' },
    { user: 'reader', allow: 'describe', transactionalId: '*' },
    { user: 'reader', allow: 'describe', cluster: true },
  ],
  { 'events-value': '"string"' },
)
const target = await startSide('writer', [
  { user: 'writer', allow: ['alter', 'describeConfigs'], cluster: true },
  { user: 'writer', allow: ['create', 'read', 'write', 'alter', 'alterConfigs'], topic: '*' },
  { user: 'writer', allow: ['read', 'alterConfigs'], group: '*' },
  { user: 'writer', allow: 'delete', group: 'ottla-mirror.*' },
])
const env = { OTTLA_BOOTSTRAP_SERVER: target.kafka.bootstrapServers, OTTLA_COMMAND_CONFIG: target.login }
const { run, ok, fails, json } = commandsFor(null, env)
const mirror = `mirror ${source.kafka.bootstrapServers} --source-config ${source.login} --name move --exclude logs --acls`

test('a mirror follows until SIGTERM, and its status says so', async t => {
  await source.ok('topics create orders logs')
  await source.ok('produce orders', { input: numbered(5) })
  const child = spawn(process.execPath, ['dist/bundle/main.cjs', ...mirror.split(' ')], { env })
  const { printed } = watchProcess(t, child)
  assert.doesNotMatch(await printed(/following|ottla:|Problem/), /ottla:|Problem/)
  assert.match(await ok('mirror status'), /^Mirror 'move': following, 1 partition, lag 0 records.*^orders +1 +0 +0 /ms)
  assert.match(await ok('mirror status --verbose'), /^orders +0 +5 +5 +0 /m)
  child.kill('SIGTERM')
  assert.deepEqual(await once(child, 'close'), [0, null])
  const { stdout } = await fails('mirror status --json', 1, /mirror 'move' is not running/)
  assert.equal(JSON.parse(stdout)[0].state, 'not running')
  assert.equal((await run('__complete -- mirror promote --name m')).stdout, 'move\n')
})

test('nothing is promoted without consent, or while only the login of the source is missing', async () => {
  await fails('mirror promote', 2, /add --yes/)
  await fails('mirror promote --no-wait', 1, /may be missing.*nothing was changed/s, { isTTY: true, input: 'n\n' })
  assert.match(await ok('mirror promote --no-wait --dry-run'), /^Dry run: would end mirror 'move' for good/m)
  await fails('mirror promote --yes', 1, /--source-config FILE/)
  await target.fails('produce orders', 1, /POLICY_VIOLATION/, { input: 'x' })
})

test('a promotion copies the rest, can be repeated, and ends the mirror', async () => {
  await source.ok('topics alter orders --partitions 2 --yes')
  await source.ok('configs set --topic orders retention.ms=30d --yes')
  await source.ok('groups reset-offsets billing --topic orders -p 0 --to 3 --yes')
  const { isCaughtUp, topics, missingDetails, ends } = await json(
    `mirror promote --source-config ${source.login} --yes`,
  )
  assert.deepEqual([isCaughtUp, topics, missingDetails, ends.length], [true, ['orders'], [], 2])
  await target.ok('produce orders', { input: 'x' })
  assert.match(await target.ok('groups describe billing'), /^orders +0 +3 /m)
  assert.doesNotMatch(await target.ok('groups list'), /ottla-mirror/)
  assert.match(await target.ok('configs list --topic orders'), /2592000000/)
  assert.match(await target.ok('acls list'), /User:reader/)
  assert.match(await target.ok('consume _schemas'), /events-value/)
  assert.match(await ok('mirror promote --yes'), /was promoted before/)
  assert.match(await ok('mirror status'), /^Mirror 'move': promoted$/m)
  await fails(`${mirror} --source-registry ${source.kafka.registryUrl}`, 1, /is used only if.*was promoted/s)
  await target.ok('topics create __ottla_mirror.second')
  await fails('mirror promote --yes', 2, /choose one with --name: move, second/)
})

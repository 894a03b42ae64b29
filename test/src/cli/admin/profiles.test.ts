import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { after, test } from 'node:test'
import { promisify } from 'node:util'
import { configFolderOf } from '#src/cli/connection/profile-store.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { testFolder } from './folder.js'
import { commandsFor } from './run.js'

const SECRET = 'hush-hush'
const kafka = await startBrokerFor(
  { after },
  { registry: true, users: { alice: SECRET }, topics: ['orders', 'scratch'] },
)
const { path, file } = testFolder()
const env = { OTTLA_CONFIG_DIR: join(path, 'config') }
const { ok, run, fails, json } = commandsFor(null, env)
const config = file(
  'client.properties',
  `security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="${SECRET}";
basic.auth.user.info=alice:${SECRET}
${SECRET}
ssl.truststore.location=certificates/ca.pem`,
)
const add = (rest: string) => `profiles add ${rest} -b ${kafka.bootstrapServers} --command-config ${config}`
await ok(add(`prod --registry ${kafka.registryUrl}`))

test('a profile is a private file that works without its command config, and no command prints its secrets', async () => {
  const { file: saved, settings } = await json('profiles show prod')
  assert.equal(relative('.', settings['ssl.truststore.location']), join('certificates', 'ca.pem'))
  assert.notEqual(settings['ssl.truststore.location'], 'certificates/ca.pem')
  assert.ok(readFileSync(saved, 'utf8').includes(SECRET))
  assert.deepEqual(readdirSync(join(saved, '..')), ['prod.properties'])
  if (process.platform !== 'win32') assert.equal(statSync(saved).mode & 0o777, 0o600)
  for (const line of ['profiles', 'profiles list --json', 'profiles show prod', 'profiles show prod --json']) {
    const output = await ok(line)
    assert.deepEqual([output.includes(kafka.registryUrl!), output.includes(SECRET)], [true, false], line)
  }
  assert.match(await ok('topics --profile prod'), /^orders /m)
  assert.deepEqual(await json('schemas list --profile prod'), [])
})

test('profiles are replaced only on request, chosen and removed', async () => {
  await ok(add('stage --use'))
  await fails(add('stage'), 1, /exists already; add --replace/)
  assert.equal(await ok(add('stage --replace')), 'Replaced profile stage, which is in use.\n')
  assert.match(await ok('profiles'), /^prod +no .*\nstage +yes /m)
  assert.match(await ok('profiles show'), /^Profile stage\n/)
  await fails('profiles use prdo', 2, /does not exist. Did you mean 'prod'\?/)
  assert.equal(await ok('profiles remove stage'), 'Removed profile stage. No profile is in use.\n')
  await fails('profiles show', 2, /no profile is in use/)
  for (const name of ['../up', 'a/b', 'NUL', '.hidden']) await fails(add(name), 2, /allowed are up to 64 letters/)
  await fails('profiles add empty', 2, /a profile needs --bootstrap-server/)
})

test('a broken profile stops the commands that use it, and can be removed', async () => {
  const { file: saved } = await json(add('broken --use'))
  writeFileSync(saved, `password=${SECRET}\\u12`)
  for (const line of ['profiles show', 'schemas list']) {
    assert.ok(!(await fails(line, 2, /not a properties file/)).stderr.includes(SECRET))
  }
  writeFileSync(saved, `password=${SECRET}é`, 'latin1')
  await fails('profiles show', 2, /broken.properties: it is not UTF-8 text at line 1/)
  await ok('profiles list')
  await ok('profiles remove broken')
})

test('a destructive command names the profile and its cluster, also without a question', async () => {
  const cluster = kafka.bootstrapServers
  const options = { env: { OTTLA_PROFILE: 'prod' } }
  const asked = await run('topics delete scratch', { ...options, isTTY: true, input: 'n\n' })
  assert.ok(asked.stderr.includes(`On prod (${cluster}), delete 1 topic?`), asked.stderr)
  assert.equal((await run('topics delete scratch --yes', options)).stderr, `Profile prod: ${cluster}\n`)
})

test('doctor, console and completion use profiles', { timeout: 120_000 }, async t => {
  const ottla = async (line: string) =>
    (await promisify(execFile)(process.execPath, ['dist/bundle/main.cjs', ...line.split(' ')], { env })).stdout
  assert.equal(JSON.parse(await ottla('doctor --profile prod --json')).ok, true)
  assert.equal((await run('__complete -- topics --profile p')).stdout, 'prod\n')
  await ok(`schemas register orders-value ${file('schemas/order.avsc', '"long"')} --profile prod`)
  assert.equal((await run('__complete -- schemas --profile prod get o')).stdout, 'orders-value\n')
  assert.equal((await run('__complete -- consume --profile prod o')).stdout, 'orders\n')
  const child = spawn(process.execPath, ['dist/bundle/main.cjs', 'console', '--listen', '0', '--profile', 'prod'], {
    env,
  })
  t.after(() => child.kill())
  assert.match(String(await once(child.stdout, 'data')), /for profile prod\nlog in with the token/)
})

test('the folder is that of each system', () => {
  assert.equal(configFolderOf({ HOME: '/home/a' }, 'linux'), '/home/a/.config/ottla')
  assert.equal(configFolderOf({ HOME: '/home/a', XDG_CONFIG_HOME: '/etc/a' }, 'linux'), '/etc/a/ottla')
  assert.equal(configFolderOf({ HOME: '/Users/a' }, 'darwin'), '/Users/a/Library/Application Support/ottla')
  assert.equal(configFolderOf({ APPDATA: 'C:\\Users\\a\\Roaming' }, 'win32'), 'C:\\Users\\a\\Roaming\\ottla')
})

/** These tests only read settings. They connect to nothing. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveServers, resolveTarget, type TargetFlags, withoutVariablesIfNamed } from '#src/cli/connection/target.js'
import type { Environment } from '#src/config/sources.js'
import { testFolder } from '../admin/folder.js'

const { path, file } = testFolder()
const properties = (host: string) => `bootstrap.servers=${host}:1,${host}:2
security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";
schema.registry.url=http://${host}:3
basic.auth.user.info=a:b`
for (const name of ['prod', 'chosen']) file(`profiles/${name}.properties`, properties(name))
file('profiles/bare.properties', 'client.id=a')
file('profile', 'chosen\n')
const app = file('app.properties', properties('app'))

/** The first broker and the registry. A star marks credentials, and brackets a registry that nobody has named. */
async function outcomeOf(flags: TargetFlags, env: Environment = {}): Promise<string> {
  const target = await resolveTarget(flags, { OTTLA_CONFIG_DIR: path, ...env }, 1)
  const { bootstrap, security } = target.settings
  const registry = await target.registry()
  const text =
    registry === null ? '-' : registry.urls.join().replaceAll('http://', '') + (registry.credentials ? '*' : '')
  const broker = `${bootstrap[0]!.host}:${bootstrap[0]!.port}${security.mechanism ? '*' : ''}`
  return `${broker} ${registry !== null && !target.namesRegistry ? `(${text})` : text}`
}

test('flags come before variables, and variables before the profile in use', async () => {
  const variables = { OTTLA_BOOTSTRAP_SERVER: 'env:1', OTTLA_REGISTRY: 'env:3' }
  assert.equal(await outcomeOf({}), 'chosen:1* chosen:3*')
  assert.equal(await outcomeOf({ registry: false }), 'chosen:1* -')
  assert.equal(await outcomeOf({}, { OTTLA_PROFILE: 'prod' }), 'prod:1* prod:3*')
  assert.equal(await outcomeOf({}, { OTTLA_PROFILE: '' }), 'localhost:9092 -')
  assert.equal(await outcomeOf({}, variables), 'env:1 env:3')
  assert.equal(await outcomeOf({ profile: 'prod' }, { ...variables, OTTLA_PROFILE: 'chosen' }), 'prod:1* prod:3*')
  assert.equal(await outcomeOf({ commandConfig: '' }, { ...variables, OTTLA_COMMAND_CONFIG: app }), 'env:1 env:3')
  assert.equal(await outcomeOf({}, { OTTLA_CONFIG_DIR: `${path}/none` }), 'localhost:9092 -')
})

test("a profile's credentials reach no other broker and no other registry", async () => {
  assert.equal(await outcomeOf({ bootstrapServer: 'other:1' }), 'other:1 -')
  assert.equal(await outcomeOf({ bootstrapServer: 'other:1' }, { OTTLA_PROFILE: 'prod' }), 'other:1 -')
  assert.equal(await outcomeOf({}, { OTTLA_REGISTRY: 'other:3' }), 'localhost:9092 other:3')
  assert.equal(await outcomeOf({ registry: 'other:3' }), 'chosen:1* other:3')
  assert.equal(await outcomeOf({ registry: 'chosen:3,other:3' }), 'chosen:1* chosen:3,other:3')
  assert.equal(await outcomeOf({ profile: 'prod', bootstrapServer: 'prod:2', registry: 'prod:3/' }), 'prod:2* prod:3*')
  await assert.rejects(outcomeOf({ profile: 'prod', bootstrapServer: 'prod:1,other:1' }), /other:1 is not a bootstrap/)
})

test('settings that contradict each other, or name no cluster, are refused', async () => {
  await assert.rejects(outcomeOf({}, { OTTLA_PROFILE: 'prod', OTTLA_BOOTSTRAP_SERVER: 'env:1' }), /are both set/)
  await assert.rejects(outcomeOf({ profile: 'prod', commandConfig: app }), /cannot be used with --command-config/)
  await assert.rejects(outcomeOf({}, { OTTLA_BOOTSTRAP_SERVER: '' }), /bootstrap server ''/)
  await assert.rejects(outcomeOf({ profile: 'bare' }), /a profile needs bootstrap.servers/)
  await assert.rejects(outcomeOf({ profile: 'Prod' }), /Did you mean 'prod'/)
})

test('the registry of a command config is at hand but not named, and that of a variable stays with its cluster', async () => {
  assert.equal(await outcomeOf({ commandConfig: app }), 'app:1* (app:3*)')
  assert.equal(await outcomeOf({ commandConfig: app, registry: 'mine:3' }), 'app:1* mine:3*')
  assert.equal(await outcomeOf({ bootstrapServer: 'a:1' }, { OTTLA_REGISTRY: 'env:3' }), 'a:1 env:3')
  const env = { OTTLA_BOOTSTRAP_SERVER: 'env:1', OTTLA_REGISTRY: 'env:3' }
  assert.equal(await outcomeOf({ bootstrapServer: 'other:1' }, env), 'other:1 -')
})

test('the console does not send the command config of a variable to the address on its command line', async () => {
  const [flags, env] = [{ bootstrapServer: 'other:1' }, { OTTLA_COMMAND_CONFIG: app }]
  assert.equal(await outcomeOf(flags, withoutVariablesIfNamed(flags, env)), 'other:1 -')
  assert.equal(await outcomeOf({}, withoutVariablesIfNamed({}, env)), 'app:1* (app:3*)')
})

test('doctor and health follow the rules of the other commands, but an address argument ignores variables', async () => {
  const none = { OTTLA_PROFILE: '' }
  const env = { OTTLA_BOOTSTRAP_SERVER: 'env:1', OTTLA_COMMAND_CONFIG: app }
  for (const [address, flags, variables, servers, commandConfig] of [
    [undefined, {}, none, 'localhost:9092', undefined],
    [undefined, {}, env, 'env:1', app],
    [undefined, { bootstrapServer: 'flag:1' }, env, 'flag:1', app],
    [undefined, { commandConfig: app }, env, 'app:1,app:2', app],
    [undefined, { commandConfig: '/dev/null' }, env, 'env:1', '/dev/null'],
    ['word:1', {}, env, 'word:1', undefined],
  ] as const) {
    assert.deepEqual(await resolveServers(address, flags, variables), { servers, commandConfig })
  }
})

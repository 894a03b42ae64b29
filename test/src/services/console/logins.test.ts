import assert from 'node:assert/strict'
import { pbkdf2Sync } from 'node:crypto'
import { once } from 'node:events'
import { request } from 'node:http'
import { type TestContext, test } from 'node:test'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { startBroker } from '#src/index.js'
import { Client } from '#src/kafka-client/client.js'
import { ResourceType } from '#src/metadata/image.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { scramClient } from '#src/security/sasl/scram/client.js'
import { callerOf, logIn } from './api/callers.js'

const SHA_256 = SCRAM_MECHANISMS[0]!
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'

/** Starts a broker whose user `bob` exists only for one mechanism, with the password `old`. */
async function start(t: TestContext, mechanism: 'SCRAM' | 'PLAIN') {
  const options = { 'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512,PLAIN' }
  const kafka = await startBroker({ console: true, registry: true, users: { admin: 'a' }, options })
  const settings = await loadClientSettings({ bootstrapServer: kafka.bootstrapServers, timeout: 30_000 })
  const security = { tls: null, mechanism: scramClient(SHA_256, 'admin', 'a') }
  const client = new Client({ ...settings, security }, () => {})
  t.after(() => {
    client.close()
    return kafka.close()
  })

  // The salt is always the same, so that a password that is set back gives the same stored keys.
  const setScram = async (name: string, password: string | null) => {
    const user = { name, mechanism: SHA_256.type }
    const [salt, iterations] = [Buffer.from('salt'), 4096]
    const saltedPassword = pbkdf2Sync(password ?? '', salt, iterations, SHA_256.bytes, SHA_256.hash)
    const change =
      password === null
        ? { deletions: [user], upsertions: [] }
        : { deletions: [], upsertions: [{ ...user, salt, iterations, saltedPassword }] }
    const { results } = await client.toAny(AlterUserScramCredentials, change)
    assert.equal(results[0]!.errorCode, 0)
  }
  const plainUsers = new Map<string, string>()
  const setPlain = async (name: string, password: string | null) => {
    if (password === null) plainUsers.delete(name)
    else plainUsers.set(name, password)
    const value = `${PLAIN} user_other="o" ${[...plainUsers].map(([user, word]) => `user_${user}="${word}"`).join(' ')};`
    const configs = [{ name: 'listener.name.sasl_plaintext.plain.sasl.jaas.config', configOperation: 0, value }]
    const resources = [{ resourceType: ResourceType.BROKER, resourceName: '1', configs }]
    const { responses } = await client.toAny(IncrementalAlterConfigs, { resources, validateOnly: false })
    assert.equal(responses[0]!.errorMessage, null)
  }
  const setPassword = mechanism === 'SCRAM' ? setScram : setPlain
  await setPassword('bob', 'old')
  return { kafka, url: kafka.consoleUrl!, setPassword }
}

for (const mechanism of ['SCRAM', 'PLAIN'] as const) {
  test(`an idle ${mechanism} session ends although its password or its user comes back`, async t => {
    const { url, setPassword } = await start(t, mechanism)
    for (const meanwhile of ['new', null]) {
      const bob = await logIn(url, 'bob', 'old')
      await bob.ok('groups')
      await setPassword('bob', meanwhile)
      await setPassword('bob', 'old')
      await bob.fails(401, /Sign in first/, 'groups')
    }
    await (await logIn(url, 'bob', 'old')).ok('groups')
  })

  test(`a ${mechanism} session survives changes of other users`, async t => {
    const { url, setPassword } = await start(t, mechanism)
    const bob = await logIn(url, 'bob', 'old')
    for (const password of ['first', 'second', null]) await setPassword('carol', password)
    await bob.ok('groups')
  })

  test(`a changed ${mechanism} password ends the downloads and the registry access of its user`, async t => {
    const { kafka, url, setPassword } = await start(t, mechanism)
    await kafka.createTopics({ orders: 1 })
    const headers = { authorization: `Basic ${btoa('bob:old')}` }
    const registryStatus = async () => (await fetch(`${kafka.registryUrl}/subjects`, { headers })).status
    assert.equal(await registryStatus(), 200)
    const bob = await logIn(url, 'bob', 'old')
    const { ticket } = await bob.ok<{ ticket: string }>('messages/exports?topic=orders', { format: 'csv' })

    await setPassword('bob', 'new')
    await assert.rejects(fetch(`${url}/api/messages/download?ticket=${ticket}`).then(response => response.text()))
    assert.equal(await registryStatus(), 401)
  })
}

test('users can change their own password, although that ends their session after the first step', async t => {
  const { url } = await start(t, 'SCRAM')
  const bob = await logIn(url, 'bob', 'old')
  const mechanisms = SCRAM_MECHANISMS.map(({ name }) => name)
  await bob.ok('access/users', { user: 'bob', password: 'new', mechanisms, iterations: 4096, isNew: false })
  await bob.fails(401, /Sign in first/, 'groups')
  const again = await logIn(url, 'bob', 'new')
  const users = await again.ok<{ user: string; credentials: unknown[] }[]>('access/users')
  assert.equal(users.find(({ user }) => user === 'bob')!.credentials.length, 2)
})

test('a change whose body arrives after the end of its session is refused', async t => {
  const { url, setPassword } = await start(t, 'SCRAM')
  const { key } = await callerOf(url).ok<{ key: string }>('session', { username: 'bob', password: 'old' })
  const headers = { authorization: `Bearer ${key}`, expect: '100-continue' }
  const held = request(`${url}/api/access/users/delete`, { method: 'POST', headers, agent: false })
  await once(held, 'continue')
  await setPassword('bob', 'new')
  const [response] = await once(held.end(JSON.stringify({ user: 'admin' })), 'response')
  assert.equal(response.resume().statusCode, 401)
})

import assert from 'node:assert/strict'
import type { RequestOptions } from 'node:https'
import { test } from 'node:test'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { type EmbeddedBroker, startBroker } from '#src/index.js'
import { OAuthClass } from '#src/security/sasl/classes.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { peerFor } from '../../../support/cluster-client.js'
import { bearer, webCall } from '../../../support/web-call.js'

const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule'
const users = { admin: 'a', bob: 'b' }

function call({ consoleUrl, ca }: EmbeddedBroker, path: string, options: RequestOptions = {}, body?: unknown) {
  return webCall(`${consoleUrl}/api/${path}`, { ca, ...options }, body)
}

async function logIn(kafka: EmbeddedBroker, credentials: object): Promise<RequestOptions> {
  const { status, body } = await call(kafka, 'session', {}, credentials)
  assert.equal(status, 200)
  return bearer(body.key)
}

test('without a login, only pages of the console itself can use it, also after a reset', async () => {
  await using kafka = await startBroker({ console: true })
  const statusOf = async (headers = {}) => (await call(kafka, 'groups', { headers })).status
  assert.equal(await statusOf({ origin: kafka.consoleUrl }), 200)
  assert.equal(await statusOf({ origin: 'http://127.0.0.1:1' }), 403)
  assert.equal(await statusOf({ host: 'site.example' }), 403)
  await kafka.reset()
  assert.equal(await statusOf(), 200)
})

test('the console reaches its node although the advertised address is another one', async () => {
  await using kafka = await startBroker({
    console: true,
    options: { 'advertised.listeners': 'PLAINTEXT://localhost:1' },
  })
  assert.equal((await call(kafka, 'access/users')).status, 200)
})

test('a console that cannot protect the cluster does not start', async () => {
  await assert.rejects(
    startBroker({ options: { 'console.listener': ':0' } }),
    /needs authentication: set console.token/,
  )
  await assert.rejects(startBroker({ console: true, users, options: { 'console.token': 't' } }), /remove console.token/)
  const options = { 'ssl.client.auth': 'required' }
  await assert.rejects(startBroker({ console: true, tls: true, options }), /authenticates only with mTLS/)
})

test('a token gives a session, until the logout', async () => {
  await using kafka = await startBroker({ console: true, options: { 'console.token': 'secret' } })
  const bodies = [
    { token: '' },
    { username: 'secret', password: 'secret' },
    { token: 1 },
    null,
    { token: 'x'.repeat(70_000) },
  ]
  const refusals = await Promise.all(bodies.map(body => call(kafka, 'session', {}, body)))
  assert.deepEqual(
    refusals.map(({ status }) => status),
    [401, 401, 400, 400, 413],
  )
  assert.equal((await call(kafka, 'groups')).status, 401)
  const session = await logIn(kafka, { token: 'secret\n' })
  assert.equal((await call(kafka, 'groups', session)).status, 200)
  await call(kafka, 'session', { ...session, method: 'DELETE' })
  assert.equal((await call(kafka, 'groups', session)).status, 401)
  assert.equal((await call(kafka, 'session', session)).body.isLoggedIn, false)
})

test('people have the permissions of their user, and lose their session with it', async () => {
  const options = { 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' }
  await using kafka = await startBroker({ console: true, tls: true, users, superUsers: ['admin'], options })
  const admin = await logIn(kafka, { username: 'admin', password: 'a' })
  const bob = await logIn(kafka, { username: 'bob', password: 'b' })
  assert.equal((await call(kafka, 'session', bob)).body.user, 'bob')
  assert.equal((await call(kafka, 'access/users/delete', bob, { user: 'admin' })).status, 403)
  assert.equal((await call(kafka, 'access/users/delete', admin, { user: 'bob' })).status, 200)
  assert.equal((await call(kafka, 'groups', bob)).status, 401)
  assert.equal((await call(kafka, 'groups', admin)).status, 200)
})

test('people delete their own user only if they insist, and keep a mechanism that works', async () => {
  const options = { 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' }
  await using kafka = await startBroker({ console: true, users, options })
  const admin = await logIn(kafka, { username: 'admin', password: 'a' })
  const other = { user: 'admin', password: 'a', mechanisms: ['SCRAM-SHA-512'], iterations: 4096 }
  assert.equal((await call(kafka, 'access/users', admin, other)).status, 400)
  assert.equal((await call(kafka, 'access/users/delete', admin, { user: 'admin' })).status, 409)
  assert.equal((await call(kafka, 'groups', admin)).status, 200)
  assert.equal((await call(kafka, 'access/users/delete', admin, { user: 'admin', force: true })).status, 200)
  assert.equal((await call(kafka, 'groups', admin)).status, 401)
})

test('a PLAIN user with an empty password can log in nowhere', async t => {
  const options = {
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.plaintext.plain.sasl.jaas.config': `${PLAIN_MODULE} required user_node2="" user_admin="a";`,
    'connection.failed.authentication.delay.ms': '0',
  }
  await using kafka = await startBroker({ console: true, registry: true, options })
  const attempt = async (username: string, password: string) => {
    const security = { tls: null, mechanism: plainClient(username, password) }
    const logInToKafka = async () => (await peerFor(t, kafka.bootstrapServers, { security })).send(ListGroups, 0, {})
    return {
      kafka: await logInToKafka().then(Boolean, () => false),
      registry: (await webCall(`${kafka.registryUrl}/subjects`, { auth: `${username}:${password}` })).status === 200,
      console: (await call(kafka, 'session', {}, { username, password })).status === 200,
    }
  }
  assert.deepEqual(await attempt('admin', 'a'), { kafka: true, registry: true, console: true })
  for (const password of ['', '""', '\0'])
    assert.deepEqual(await attempt('node2', password), { kafka: false, registry: false, console: false })
})

test('on a TLS listener without SASL, the console is ANONYMOUS and not the node', async () => {
  const acls = [
    { user: '*', allow: 'all', cluster: true },
    { user: 'ANONYMOUS', deny: 'all', cluster: true },
  ] as const
  await using kafka = await startBroker({ console: true, tls: true, acls })
  assert.equal((await call(kafka, 'access/acls')).status, 403)
})

test('a read-only console refuses changes', async () => {
  await using kafka = await startBroker({ console: true, options: { 'console.read.only': true } })
  assert.equal((await call(kafka, 'groups')).status, 200)
  assert.deepEqual(await call(kafka, 'groups/delete', {}, {}), {
    status: 403,
    body: { error: 'This console is read-only.' },
  })
})

test('a token that has expired gives status 401, although its check tolerates the skew of clocks', async () => {
  const options = {
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class': OAuthClass.unsecuredValidator,
    'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config':
      'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ' +
      'unsecuredValidatorAllowableClockSkewMs="3600000";',
  }
  await using kafka = await startBroker({ console: true, users, options })
  const tokenFor = (ms: number) => {
    const parts = [{ alg: 'none' }, { sub: 'alice', exp: (Date.now() + ms) / 1000 }]
    return { token: `${parts.map(part => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')}.` }
  }
  assert.equal((await call(kafka, 'session', {}, tokenFor(-1000))).status, 401)
  // On a slow machine, a short token expires before the login.
  let key: unknown
  for (let ms = 200; key === undefined; ms *= 2) key = (await call(kafka, 'session', {}, tokenFor(ms))).body.key
  let status = 200
  while (status === 200) status = (await call(kafka, 'topic-names', bearer(String(key)))).status
  assert.equal(status, 401)
})

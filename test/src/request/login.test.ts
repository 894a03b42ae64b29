import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import { brokerHandlers } from '#src/handlers/broker.js'
import { controllerHandlers } from '#src/handlers/controller.js'
import { OAuthClass } from '#src/security/sasl/classes.js'
import { LOGIN_MS_MAX, PENDING_BYTES_MAX, PENDING_LOGINS_MAX } from '#src/server/pending-logins.js'
import { startVirtualNode } from '../../support/virtual-node.js'
import { sized, type WireClient } from '../../support/wire-client.js'

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const [OUTER, INNER, CONTROLLER] = [0, 1, 2]

function start(t: TestContext, options: Record<string, string> = {}) {
  return startVirtualNode(t, {
    listeners: 'OUTER://127.0.0.1:0,INNER://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
    'listener.security.protocol.map': 'OUTER:SASL_PLAINTEXT,INNER:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'listener.name.outer.plain.sasl.jaas.config': `${MODULE} user_alice="secret" user_bob="secret";`,
    'listener.name.inner.plain.sasl.jaas.config': `${MODULE} user_node="secret";`,
    'listener.name.controller.plain.sasl.jaas.config': `${MODULE} user_node="secret";`,
    ...options,
  })
}

function sendLogin(client: WireClient, user: string, password = 'secret', mechanism = 'PLAIN'): void {
  assert.equal(client.ask(SaslHandshake, 1, { mechanism }).errorCode, ErrorCode.NONE)
  client.send(SaslAuthenticate, 2, { authBytes: Buffer.from(`\0${user}\0${password}`) })
}

/** Returns the lifetime of the session. */
function logIn(client: WireClient, user = 'alice'): number {
  sendLogin(client, user)
  const response = client.receive(SaslAuthenticate, 2)
  assert.equal(response.errorCode, ErrorCode.NONE)
  return response.sessionLifetimeMs
}

function isServed(client: WireClient): boolean {
  client.send(ApiVersions, 0, {} as never)
  client.send(ApiVersions, 0, {} as never)
  return client.receiveFrame() !== null && client.receiveFrame() !== null
}

test('before the login, every API but ApiVersions and SaslHandshake closes the connection', async t => {
  const node = await start(t)
  for (const [listener, handlers] of [
    [OUTER, brokerHandlers],
    [CONTROLLER, controllerHandlers],
  ] as const) {
    for (const { api } of handlers.filter(({ api }) => api !== ApiVersions && api !== SaslHandshake)) {
      const client = node.connect('127.0.0.1', listener)
      client.send(api, api.versions.from, {})
      await node.clock.advance(1000)
      assert.ok(client.transport.isDestroyed && client.receiveFrame() === null, api.name)
      assert.match(node.warnings().at(-1)!, new RegExp(`sent ${api.name} without authenticating`))
    }
  }
})

test('a wrong password and an unknown user get the same late answer, and later requests none', async t => {
  const node = await start(t)
  const clients = ['alice', 'alice', 'mallory'].map(user => {
    const client = node.connect()
    sendLogin(client, user, 'guessed')
    client.send(ListGroups, 0, {} as never)
    return client
  })
  await node.clock.advance(99)
  assert.ok(clients.every(client => client.receiveFrame() === null))
  await node.clock.advance(1)
  const responses = clients.map(client => client.receive(SaslAuthenticate, 2))
  assert.equal(responses[0]!.errorCode, ErrorCode.SASL_AUTHENTICATION_FAILED)
  assert.deepEqual(responses[2], responses[0])
  assert.ok(clients.every(client => client.transport.isDestroyed && client.receiveFrame() === null))
  assert.equal(node.warnings().length, 2, 'one line for each reason')
  assert.doesNotMatch(JSON.stringify(node.logger.lines), /guessed|secret/)
})

test('credentials of another listener are refused', async t => {
  const node = await start(t)
  logIn(node.connect('127.0.0.1', INNER), 'node')
  for (const [listener, user] of [
    [OUTER, 'node'],
    [INNER, 'alice'],
    [CONTROLLER, 'alice'],
  ] as const) {
    const client = node.connect('127.0.0.1', listener)
    sendLogin(client, user)
    await node.clock.advance(100)
    assert.equal(client.receive(SaslAuthenticate, 2).errorCode, ErrorCode.SASL_AUTHENTICATION_FAILED)
  }
})

test('an unknown mechanism, and a request in the middle of a login, get an error before the end', async t => {
  const node = await start(t)
  const [unknown, impatient] = [node.connect(), node.connect()]
  unknown.send(SaslHandshake, 1, { mechanism: 'GSSAPI' })
  impatient.ask(SaslHandshake, 1, { mechanism: 'PLAIN' })
  impatient.send(ListGroups, 0, {} as never)
  await node.clock.advance(100)
  assert.equal(unknown.receive(SaslHandshake, 1).errorCode, ErrorCode.UNSUPPORTED_SASL_MECHANISM)
  assert.equal(impatient.receive(ListGroups, 0).errorCode, ErrorCode.ILLEGAL_SASL_STATE)
  assert.ok(unknown.transport.isDestroyed && impatient.transport.isDestroyed)
})

test('after SaslHandshake 0, the messages of the login have no header', async t => {
  const node = await start(t)
  for (const [password, response] of [
    ['secret', Buffer.alloc(0)],
    ['guessed', null],
  ] as const) {
    const client = node.connect()
    client.ask(SaslHandshake, 0, { mechanism: 'PLAIN' })
    client.transport.feed(sized(Buffer.from(`\0alice\0${password}`)))
    await node.clock.advance(100)
    assert.deepEqual(client.receiveFrame(), response)
    assert.equal(isServed(client), response !== null)
  }
})

test('a session expires unless the same user renews it with the same mechanism', async t => {
  const node = await start(t, { 'connections.max.reauth.ms': '5000' })
  const clients = [node.connect(), node.connect(), node.connect(), node.connect()] as const
  const [renewing, , otherUser, otherMechanism] = clients
  for (const client of clients) assert.equal(logIn(client), 5000)
  await node.clock.advance(4999)
  assert.ok(clients.every(isServed))
  await node.clock.advance(1)
  logIn(renewing)
  assert.equal(renewing.ask(SaslHandshake, 1, { mechanism: 'PLAIN' }).errorCode, ErrorCode.ILLEGAL_SASL_STATE)
  sendLogin(otherUser, 'bob')
  sendLogin(otherMechanism, 'alice', 'secret', 'SCRAM-SHA-256')
  await node.clock.advance(100)
  assert.match(otherUser.receive(SaslAuthenticate, 2).errorMessage!, /Cannot change principals/)
  assert.deepEqual(clients.map(isServed), [true, false, false, false])
})

test('oversized, silent and endless logins are closed', async t => {
  const node = await start(t)
  const [large, silent, endless, good] = [node.connect(), node.connect(), node.connect(), node.connect()]
  logIn(good)
  for (const client of [large, good]) client.transport.feed(sized(Buffer.alloc(0), 524_289))
  for (let i = 0; i < 17; i++) endless.send(ApiVersions, 3, { clientSoftwareName: '?', clientSoftwareVersion: '?' })
  const closed = () => [large, silent, endless, good].map(client => client.transport.isDestroyed)
  await node.clock.advance(LOGIN_MS_MAX - 1)
  assert.deepEqual(closed(), [true, false, true, false])
  await node.clock.advance(1)
  assert.deepEqual(closed(), [true, true, true, false])
})

test('connections that never log in take limited memory, and do not keep others out', async t => {
  const node = await start(t)
  const ofNode = node.connect('127.0.0.1', INNER)
  const clients = Array.from({ length: PENDING_LOGINS_MAX + 10 }, () => node.connect())
  const open = (some: WireClient[]) => some.filter(client => !client.transport.isDestroyed).length
  assert.equal(open(clients), PENDING_LOGINS_MAX)
  const large = clients.slice(-100)
  for (const client of large) client.transport.feed(sized(Buffer.alloc(100_000), 524_288))
  assert.equal(open(large), PENDING_BYTES_MAX / 524_288)
  logIn(node.connect())
  logIn(ofNode, 'node')
})

test('the reason for a refused token is logged once, before the client answers the challenge', async t => {
  const node = await start(t, {
    'listener.name.outer.sasl.enabled.mechanisms': 'PLAIN,OAUTHBEARER',
    'listener.name.outer.oauthbearer.sasl.server.callback.handler.class': OAuthClass.unsecuredValidator,
    'listener.name.outer.oauthbearer.sasl.jaas.config':
      'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;',
  })
  const logged = () => node.warnings().filter(line => line.includes('OAUTHBEARER: invalid token: it is no JSON')).length
  const client = node.connect('127.0.0.1', OUTER)
  client.ask(SaslHandshake, 1, { mechanism: 'OAUTHBEARER' })
  client.send(SaslAuthenticate, 2, { authBytes: Buffer.from('n,,\x01auth=Bearer x\x01\x01') })
  await node.clock.advance(1)
  assert.match(String(client.receive(SaslAuthenticate, 2).authBytes), /invalid_token/)
  assert.equal(logged(), 1)
  client.send(SaslAuthenticate, 2, { authBytes: Buffer.from('\x01') })
  await node.clock.advance(1000)
  assert.equal(client.receive(SaslAuthenticate, 2).errorCode, ErrorCode.SASL_AUTHENTICATION_FAILED)
  assert.equal(logged(), 1)
})

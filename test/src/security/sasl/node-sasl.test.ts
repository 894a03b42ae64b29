import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OAuthClass } from '#src/security/sasl/classes.js'
import { openClientLogin } from '#src/security/sasl/client-mechanism.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { logIn, mapOf, PLAIN_MODULE, SaslRig, SCRAM_MODULE, saslConfig, userRecord } from './support.js'

const JAAS = 'listener.name.a.plain.sasl.jaas.config'
const plain = { 'sasl.enabled.mechanisms': 'PLAIN', [JAAS]: `${PLAIN_MODULE} user_alice="hunter2";` }
const alice = plainClient('alice', 'hunter2')
const saslController = {
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,A:SASL_PLAINTEXT',
  'sasl.mechanism.controller.protocol': 'PLAIN',
}

test('each listener and mechanism has its own users and session limit', async () => {
  const sasl = await new SaslRig().open({
    ...plain,
    ...saslController,
    'listener.name.a.sasl.enabled.mechanisms': 'SCRAM-SHA-512,PLAIN',
    'listener.name.controller.plain.sasl.jaas.config': `${PLAIN_MODULE} username=node password=x user_node=x;`,
    'connections.max.reauth.ms': '1',
    'listener.name.a.connections.max.reauth.ms': '2',
    'listener.name.a.plain.connections.max.reauth.ms': '3',
  })
  assert.equal(await logIn(sasl, alice), 'alice')
  assert.equal(await logIn(sasl, alice, 'CONTROLLER'), 'unknown user "alice"')
  assert.equal(await logIn(sasl, sasl.controller!, 'CONTROLLER'), 'node')
  const limits = ['CONTROLLER', 'A'].map(name => sasl.listener(name)!).flatMap(own => own.names.map(own.sessionMsMax))
  assert.deepEqual(limits, [1, 2, 3])
  assert.deepEqual([sasl.listener('PLAINTEXT'), sasl.interBroker], [null, null])
})

test('the option comes before the section of the listener, and that before KafkaServer', async () => {
  const rig = new SaslRig()
  const text = `KafkaServer { ${SCRAM_MODULE} username=other password=y; ${PLAIN_MODULE} username=node password=x user_node=x; };
    a.KafkaServer { ${PLAIN_MODULE} user_bob=b; }; KafkaClient { ${PLAIN_MODULE} username=bob password=b; };`
  rig.files.set('/jaas.conf', Buffer.from(`\ufeff${text}`))
  rig.systemProperties.set('java.security.auth.login.config', '/jaas.conf')
  const bob = await openClientLogin(mapOf({ 'sasl.mechanism': 'PLAIN' }), rig)
  const sasl = await rig.open({ 'sasl.enabled.mechanisms': 'PLAIN', ...saslController })
  assert.equal(await logIn(sasl, bob), 'bob')
  assert.equal(await logIn(sasl, sasl.controller!), 'unknown user "node"')
  assert.equal(await logIn(sasl, sasl.controller!, 'CONTROLLER'), 'node')
  assert.equal(await logIn(await rig.open(plain), bob), 'unknown user "bob"')
  rig.files.clear()
  await assert.rejects(rig.open({ 'sasl.enabled.mechanisms': 'PLAIN' }), /login.config: cannot read \/jaas.conf/)
})

test('a node that is only a broker logs in at controllers', async () => {
  const rig = new SaslRig()
  rig.publish(userRecord('node', 'x'))
  const sasl = await rig.open({
    ...saslController,
    'process.roles': 'broker',
    'node.id': '2',
    listeners: 'PLAINTEXT://localhost:9092,A://localhost:9094',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
    'sasl.mechanism.controller.protocol': 'SCRAM-SHA-256',
    'listener.name.controller.scram-sha-256.sasl.jaas.config': `${SCRAM_MODULE} username=node password=x;`,
  })
  assert.equal(await logIn(sasl, sasl.controller!), 'node')
})

test('settings that cannot work are rejected with the alternative', async () => {
  const oauth = { 'sasl.enabled.mechanisms': 'OAUTHBEARER' }
  for (const [options, message] of [
    [{}, /GSSAPI .* Use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER/],
    [{ 'sasl.enabled.mechanisms': 'plain' }, /'plain' is not supported/],
    [{ 'sasl.enabled.mechanisms': '' }, /needs a mechanism/],
    [
      { 'sasl.enabled.mechanisms': 'PLAIN', 'sasl.jaas.config': plain[JAAS] },
      /Name it listener.name.a.plain.sasl.jaas.config/,
    ],
    [{ ...plain, [JAAS]: 'com.example.Ldap required;' }, /Use .*PlainLoginModule/],
    [{ ...plain, 'sasl.login.class': 'org.apache.kafka.Other' }, /cannot use the Java class .*DefaultLogin/],
    [
      { ...plain, 'listener.name.a.plain.sasl.server.callback.handler.class': OAuthClass.signedValidator },
      /PlainServer/,
    ],
    [{ ...saslController, 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' }, /must be in sasl.enabled.mechanisms/],
    [{ ...oauth, 'sasl.server.callback.handler.class': OAuthClass.unsecuredValidator }, /needs a login module/],
    [{ ...oauth, 'sasl.oauthbearer.jwks.endpoint.url': 'file:/keys' }, /OAUTHBEARER needs this config/],
  ] as const) {
    await assert.rejects(new SaslRig().open(options), { name: 'SaslConfigError', message })
  }
  await assert.rejects(openClientLogin(mapOf({ 'sasl.mechanism': 'PLAIN' }), new SaslRig()), /username and password/)
})

test('dynamic options apply to later logins, and invalid ones let nobody in', async () => {
  const rig = new SaslRig()
  const sasl = await rig.open(plain)
  const change = (jaas: string) =>
    sasl.onOptions(saslConfig(plain).withDynamic(new Map(), mapOf({ [JAAS]: `${PLAIN_MODULE} ${jaas}` })).config)
  await change('user_alice="hunter3')
  assert.match(await logIn(sasl, alice), /its configs are not in effect/)
  assert.match(rig.log, /PLAIN on listener A, so it refuses all clients/)
  await Promise.all([change('user_alice=hunter4;'), change('user_alice=hunter5;')])
  assert.equal(await logIn(sasl, alice), 'wrong password for user "alice"')
  assert.equal(await logIn(sasl, plainClient('alice', 'hunter5')), 'alice')
  assert.doesNotMatch(rig.log, /hunter/)
})

const withKeys = {
  ...plain,
  'sasl.enabled.mechanisms': 'OAUTHBEARER,PLAIN',
  'listener.name.a.oauthbearer.sasl.server.callback.handler.class': OAuthClass.signedValidator,
  'sasl.oauthbearer.jwks.endpoint.url': 'https://provider.invalid/keys',
  'sasl.oauthbearer.expected.audience': 'kafka',
  'sasl.oauthbearer.expected.issuer': 'provider',
}
const onlyBob = { [JAAS]: `${PLAIN_MODULE} user_bob=b;` }

test('a user is removed without a request to the OAuth provider, and also while the provider hangs', async () => {
  const rig = new SaslRig()
  rig.respond = () => ({ keys: [] })
  const sasl = await rig.open(withKeys)
  assert.equal(await sasl.checkChange(saslConfig({ ...withKeys, ...onlyBob })), null)
  await sasl.onOptions(saslConfig({ ...withKeys, ...onlyBob }))
  assert.equal(rig.requests.length, 1)
  assert.equal(await logIn(sasl, alice), 'unknown user "alice"')
  rig.web.request = () => new Promise(() => {})
  void sasl.onOptions(saslConfig({ ...withKeys, 'sasl.oauthbearer.expected.issuer': 'other' }))
  assert.equal(await logIn(sasl, plainClient('bob', 'b')), 'unknown user "bob"')
  assert.equal(await logIn(sasl, alice), 'alice')
})

test('a change that needs an unavailable OAuth provider is refused after one request', async () => {
  const rig = new SaslRig()
  const sasl = await rig.open({ ...withKeys, 'sasl.enabled.mechanisms': 'PLAIN' })
  rig.respond = () => 503
  assert.match((await sasl.checkChange(saslConfig(withKeys)))!, /jwks.endpoint.url: .*HTTP status 503/)
  assert.deepEqual([rig.requests.length, rig.clock.timerCount, sasl.listener('A')!.names], [1, 0, ['PLAIN']])
})

test('the text of a variable in a stored option is no password', async () => {
  const options = { ...plain, 'config.providers': 'env' }
  const sasl = await new SaslRig().open(options)
  const own = mapOf({ [JAAS]: `${PLAIN_MODULE} user_alice="\${env:WORD}";` })
  await sasl.onOptions(saslConfig(options).withDynamic(new Map(), own).config)
  assert.match(await logIn(sasl, plainClient('alice', `\${env:WORD}`)), /variables of config.providers/)
})

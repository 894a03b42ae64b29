import assert from 'node:assert/strict'
import { test } from 'node:test'
import { openClientLogin } from '#src/security/sasl/client-mechanism.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { logIn, mapOf, OAUTH_MODULE, PLAIN_MODULE, SaslRig, SCRAM_MODULE } from './support.js'

const plain = {
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.a.plain.sasl.jaas.config': `${PLAIN_MODULE} user_alice=secret;`,
}

test('a class that the logins at a listener do not use causes only a warning', async () => {
  for (const option of [
    'sasl.client.callback.handler.class',
    'listener.name.a.sasl.login.class',
    'listener.name.a.plain.sasl.login.callback.handler.class',
  ]) {
    const rig = new SaslRig()
    const sasl = await rig.open({ ...plain, [option]: 'com.example.Handler' })
    assert.equal(await logIn(sasl, plainClient('alice', 'secret')), 'alice')
    assert.ok(rig.log.includes(`config ${option} `), rig.log)
  }
})

test('a class that would decide about logins is refused', async () => {
  const handler = 'sasl.server.callback.handler.class'
  const oauth = {
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.a.oauthbearer.sasl.jaas.config': `${OAUTH_MODULE};`,
  }
  for (const options of [
    { ...plain, [`listener.name.a.plain.${handler}`]: 'com.example.Handler' },
    { ...plain, [handler]: 'com.example.Handler' },
    { ...oauth, [handler]: 'com.example.Handler' },
    { ...oauth, 'sasl.oauthbearer.jwt.validator.class': 'com.example.Validator' },
  ]) {
    await assert.rejects(new SaslRig().open(options), { name: 'SaslConfigError', message: /com.example/ })
  }
  const client = mapOf({ 'sasl.mechanism': 'PLAIN', 'sasl.login.class': 'com.example.Login' })
  await assert.rejects(openClientLogin(client, new SaslRig()), /cannot use the Java class/)
})

test('username and password may stand in the module of another mechanism', async () => {
  const rig = new SaslRig()
  rig.files.set('/jaas', `KafkaClient { ${SCRAM_MODULE} username=alice password=secret; ${PLAIN_MODULE}; };`)
  rig.systemProperties.set('java.security.auth.login.config', '/jaas')
  const client = await openClientLogin(mapOf({ 'sasl.mechanism': 'PLAIN' }), rig)
  assert.equal(await logIn(await rig.open(plain), client), 'alice')
})

test('system properties limit the login modules', async () => {
  const rig = new SaslRig()
  const module = PLAIN_MODULE.split(' ')[0]!
  rig.systemProperties.set('org.apache.kafka.disallowed.login.modules', module)
  await assert.rejects(rig.open(plain), /disallowed.login.modules forbids/)
  rig.systemProperties.set('org.apache.kafka.allowed.login.modules', `a.B, ${module}`)
  await rig.open(plain)
  rig.systemProperties.set('org.apache.kafka.allowed.login.modules', 'a.B')
  await assert.rejects(rig.open(plain), /kafka.allowed.login.modules forbids/)
})

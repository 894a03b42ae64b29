import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker, startCluster } from '#src/index.js'
import { OAuthClass } from '#src/security/sasl/classes.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { bearer, webCall } from '../../../support/web-call.js'
import { commandsFor } from '../../cli/admin/run.js'

const SCHEMA = { schema: '"string"' }
const ORDERS = '/subjects/orders-value/versions'
const acls = [{ user: 'alice', allow: 'write', topic: 'orders' }] as const

test('the registry keeps its URL and follows the data through a reset', async () => {
  await using kafka = await startBroker({ registry: true })
  assert.equal(kafka.consoleUrl, null)
  assert.equal((await webCall(kafka.registryUrl + ORDERS, {}, SCHEMA)).body.id, 1)
  assert.deepEqual((await webCall(`${kafka.registryUrl}//subjects`)).body, ['orders-value'])
  await kafka.reset()
  assert.deepEqual((await webCall(`${kafka.registryUrl}/subjects`)).body, [])
  assert.equal((await webCall(`${kafka.registryUrl}/nothing`)).body.error_code, 404)
})

test('a stopped node answers 503, and serves the schemas of the others after its start', async () => {
  await using cluster = await startCluster({ registry: true })
  const node = cluster.nodes[2]!
  await webCall(cluster.registryUrl + ORDERS, {}, SCHEMA)
  await node.stop()
  assert.equal((await webCall(node.registryUrl + ORDERS)).body.error_code, 503)
  await webCall(`${cluster.registryUrl}/subjects/other/versions`, {}, SCHEMA)
  await node.start()
  assert.deepEqual((await webCall(`${node.registryUrl}/subjects`)).body, ['orders-value', 'other'])
})

test('pages of other sites cannot use the registry', async () => {
  await using kafka = await startBroker({ registry: true })
  for (const headers of [{ origin: 'https://site.example' }, { host: 'site.example' }]) {
    assert.equal((await webCall(kafka.registryUrl + ORDERS, { headers }, SCHEMA)).status, 403)
  }
})

for (const mechanisms of ['PLAIN', 'SCRAM-SHA-512']) {
  test(`passwords are checked with ${mechanisms}, and the ACLs of the user apply`, async () => {
    const options = { 'sasl.enabled.mechanisms': mechanisms }
    await using kafka = await startBroker({ registry: true, users: { alice: 'pä:ss', bob: 'b' }, acls, options })
    const all = [null, 'alice:', 'alice:b', 'nobody:b', 'alice\0alice:b', 'bob:b', 'alice:pä:ss', 'alice:pä:ss']
    const results = await Promise.all(all.map(auth => webCall(kafka.registryUrl + ORDERS, { auth }, SCHEMA)))
    assert.deepEqual(
      results.map(({ status }) => status),
      [401, 401, 401, 401, 401, 403, 200, 200],
    )
  })
}

test('a bearer token is checked with OAUTHBEARER', async () => {
  const logger = keepingLogger()
  const options = {
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class': OAuthClass.unsecuredValidator,
    'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config':
      'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;',
  }
  await using kafka = await startBroker({ registry: true, users: { unused: 'u' }, acls, options, logger })
  const statusOf = async (sub: string, seconds: number) => {
    const parts = [{ alg: 'none' }, { sub, exp: Math.floor(Date.now() / 1000) + seconds }]
    const token = `${parts.map(part => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')}.`
    return (await webCall(kafka.registryUrl + ORDERS, bearer(token), SCHEMA)).status
  }
  assert.deepEqual(
    [await statusOf('alice', 600), await statusOf('bob', 600), await statusOf('alice', -600)],
    [200, 403, 401],
  )
  assert.match(JSON.stringify(logger.lines), /failed HTTP authentication from \S+ invalid token: it has expired/)
})

test('with TLS, only a certificate of the trusted authority names the user', async () => {
  await using kafka = await startBroker({ registry: true, tls: true, acls })
  await using other = await startBroker({ tls: true })
  const statusOf = async (identity: object) =>
    (await webCall(kafka.registryUrl + ORDERS, { ca: kafka.ca, ...identity }, SCHEMA)).status
  assert.equal(await statusOf(kafka.clientCertificate('alice')), 200)
  assert.equal(await statusOf(kafka.clientCertificate('bob')), 403)
  assert.equal(await statusOf({}), 403)
  await assert.rejects(statusOf(other.clientCertificate('alice')))
})

test('a listener that requires certificates requires them here, and close ends a handshake', async () => {
  await using kafka = await startBroker({ registry: true, tls: true, options: { 'ssl.client.auth': 'required' } })
  const url = `${kafka.registryUrl}/subjects`
  const silent = connect(Number(new URL(url).port), '127.0.0.1').resume()
  await assert.rejects(webCall(url, { ca: kafka.ca }))
  assert.equal((await webCall(url, { ca: kafka.ca, ...kafka.clientCertificate('bob') })).status, 200)
  await Promise.all([kafka.close(), once(silent, 'close')])
})

for (const atStart of ['none', 'requested']) {
  test(`ssl.client.auth can be raised from ${atStart} to required without a restart`, async t => {
    await using kafka = await startBroker({ registry: true, tls: true, options: { 'ssl.client.auth': atStart } })
    const folder = scratchFolder(t)
    const file = join(folder, 'client.properties')
    const ca = kafka.ca.replaceAll('\n', '\\n')
    writeFileSync(file, `security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.certificates=${ca}\n`)
    const url = `${kafka.registryUrl}/subjects`
    assert.equal((await webCall(url, { ca: kafka.ca })).status, 200)

    const command = 'configs set --broker 1 listener.name.ssl.ssl.client.auth=required'
    await commandsFor(kafka, { OTTLA_COMMAND_CONFIG: file }).ok(command)
    assert.equal((await webCall(url, { ca: kafka.ca, ...kafka.clientCertificate('bob') })).status, 200)
    await assert.rejects(webCall(url, { ca: kafka.ca }))
  })
}

test('mistakes in the address name the option', async () => {
  await using kafka = await startBroker()
  await assert.rejects(startBroker({ registry: kafka.port }), /registry.listener=127.0.0.1:\d+: the port is in use/)
  await assert.rejects(startBroker({ options: { 'registry.listener': 'x' } }), /registry.listener=x: expected a port/)
  await assert.rejects(startBroker({ registry: -1 }), /registry: allowed are true, false and a port/)
})

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { createDialer } from '#src/client/dialer.js'
import { Peer } from '#src/client/peer.js'
import { type ClientCertificate, startBroker, startCluster } from '#src/index.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import type { ClientMechanism } from '#src/security/sasl/mechanism.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { scramClient } from '#src/security/sasl/scram/client.js'

const network = createNodeNetwork()
const clock = createNodeClock()

interface Client {
  readonly ca?: string
  readonly mechanism?: ClientMechanism
  readonly certificate?: ClientCertificate
}

/** The topics among `names` that the client may create. */
async function allowed(t: TestContext, address: string, { ca, mechanism, certificate }: Client, names: string[]) {
  const identities = certificate === undefined ? [] : [{ key: certificate.key, chain: certificate.cert }]
  const settings = {
    minVersion: 'TLSv1.2',
    maxVersion: 'TLSv1.3',
    cipherSuites: [],
    clientAuth: 'none',
    checksHost: true,
  } as const
  const tls =
    ca === undefined ? null : (await network.loadTls!()).createContext({ ...settings, identities, trusted: [ca] })
  const dialer = createDialer({ network, clock, security: () => ({ tls, mechanism: mechanism ?? null }) })
  const [host = '', port] = address.split(':')
  const peer = await Peer.connect(dialer, clock, {
    host,
    port: Number(port),
    clientId: 'test',
    connectTimeoutMs: 30_000,
    requestTimeoutMs: 30_000,
  })
  t.after(() => peer.close())
  const topics = names.map(name => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }))
  const response = await peer.send(CreateTopics, 7, { topics, timeoutMs: 30_000, validateOnly: true })
  return response.topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE).map(({ name }) => name)
}

test('every node of a cluster knows all users and rules as soon as it is started', async t => {
  const [user, password] = ['alice@example.com', 'a "b" \\ c;,=ü\n']
  await using kafka = await startCluster({
    tls: true,
    users: { [user]: password, root: 'secret' },
    superUsers: ['root'],
    acls: [
      { user, allow: ['create', 'write'], topic: 'orders-*' },
      { user: '*', deny: 'all', topic: 'orders-secret' },
    ],
  })
  const { ca, brokers } = kafka
  const names = ['orders-1', 'orders-secret', 'letters']
  const mechanisms = [plainClient(user, password), ...SCRAM_MECHANISMS.map(scram => scramClient(scram, user, password))]
  for (const address of brokers) {
    for (const mechanism of mechanisms)
      assert.deepEqual(await allowed(t, address, { ca, mechanism }, names), ['orders-1'])
  }
  const added = await kafka.addNode()
  assert.deepEqual(
    await allowed(t, added.bootstrapServers, { ca, mechanism: plainClient('root', 'secret') }, names),
    names,
  )
  await assert.rejects(
    allowed(t, brokers[0]!, { ca, mechanism: plainClient('root', 'guess') }, names),
    /Invalid username or password/,
  )
  await assert.rejects(allowed(t, kafka.nodes[0]!.bootstrapControllers, { ca }, names), /closed the connection/)
})

test('without users, a certificate identifies a client', async t => {
  await using kafka = await startBroker({
    tls: true,
    acls: [
      { user: 'alice', allow: 'create', cluster: true },
      { user: 'User:ANONYMOUS', allow: 'all', topic: 'b' },
    ],
  })
  const { ca, bootstrapServers } = kafka
  assert.deepEqual(kafka.brokers, [`127.0.0.1:${kafka.port}`])
  assert.deepEqual(
    await allowed(t, bootstrapServers, { ca, certificate: kafka.clientCertificate('alice') }, ['a', 'b']),
    ['a', 'b'],
  )
  assert.deepEqual(await allowed(t, bootstrapServers, { ca }, ['a', 'b']), ['b'])
})

test('an empty list of rules allows nothing', async t => {
  await using kafka = await startBroker({ acls: [] })
  assert.deepEqual(await allowed(t, kafka.bootstrapServers, {}, ['a']), [])
  assert.throws(() => kafka.clientCertificate('alice'), /tls: true/)
})

test('mistakes in the arguments are errors', async () => {
  const rule = { user: 'a', allow: 'read', topic: 't' }
  const cases: [object, RegExp][] = [
    [{ tls: 'yes' }, /tls: allowed is true or false/],
    [{ users: ['alice'] }, /users: allowed is an object/],
    [{ users: { alice: undefined } }, /alice needs a password/],
    [{ superUsers: ['a;User:b'] }, /superUsers/],
    [{ acls: [rule, { ...rule, hots: '::1' }] }, /acls\[1\]: hots is not known/],
    [{ acls: [{ ...rule, allow: 'consume' }] }, /consume is no operation/],
    [{ acls: [{ ...rule, topic: undefined }] }, /needs topic/],
    [{ acls: [{ ...rule, host: '127.0.0.1/99' }] }, /acls: /],
    [{ tls: true, options: { listeners: 'PLAINTEXT://127.0.0.1:0' } }, /listeners cannot be combined/],
  ]
  for (const [options, message] of cases) await assert.rejects(startBroker(options), message)
})

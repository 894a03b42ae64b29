import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { AlterConfigs } from '#protocol/messages/alter-configs.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { createBroker } from '#src/broker/create-broker.js'
import { NodeSecurity } from '#src/broker/network/security.js'
import { embeddedProfile } from '#src/config/profiles.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { brokerConfigFrom } from '#src/config/start.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { createDialer } from '#src/peers/dialer.js'
import { Peer } from '#src/peers/peer.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { succeeds } from '../../../support/assertions/outcomes.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { startVirtualNode } from '../../../support/virtual-node.js'
import { converse, mapOf, type Options, PLAIN_MODULE } from '../../security/sasl/support.js'

test('a dynamic change of the security protocol of an open listener is refused', async t => {
  const node = await startVirtualNode(t)
  const set = async (value: string) => {
    const configs = [{ name: 'listener.security.protocol.map', configOperation: 0, value }]
    const request = { resources: [{ resourceType: 4, resourceName: '1', configs }], validateOnly: false }
    return (await node.ask(node.connect(), IncrementalAlterConfigs, 1, request)).responses[0]!
  }
  const refused = await set('PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT')
  assert.equal(refused.errorCode, ErrorCode.INVALID_REQUEST)
  assert.match(refused.errorMessage!, /Security protocol cannot be updated for existing listener .*PLAINTEXT/)
  assert.equal((await set('PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,NEW:SSL')).errorCode, ErrorCode.NONE)
})

const JAAS = 'listener.name.client.plain.sasl.jaas.config'
const CONTROLLER_JAAS = 'listener.name.controller.plain.sasl.jaas.config'
const ENABLED = 'sasl.enabled.mechanisms'
const users = (text: string): string => `${PLAIN_MODULE} username=admin password=a user_admin=a ${text};`

/** A node with SASL on both listeners, whose static options have the users alice and bob. */
async function saslNode(t: TestContext) {
  const directory = makeTemporaryDirectory()
  const options = mapOf({
    listeners: 'CLIENT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
    'listener.security.protocol.map': 'CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'inter.broker.listener.name': 'CLIENT',
    [ENABLED]: 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'connection.failed.authentication.delay.ms': '0',
    [JAAS]: users('user_alice=old user_bob=b'),
    [CONTROLLER_JAAS]: users('user_alice=old'),
  })
  const loaded = brokerConfigFrom(singleNodeOptions(options, { ...embeddedProfile, 'log.dirs': directory.path }))
  assert.ok(loaded.ok)
  const ports = { ...embeddedPorts(true), logger: keepingLogger() }
  let broker = createBroker(loaded.config, ports)
  t.after(() => broker.stop().then(() => directory.remove()))
  await broker.start()
  const connect = async (user: string, password: string, listener: number): Promise<Peer> => {
    const mechanism = plainClient(user, password)
    const dialer = createDialer({ ...ports, security: () => ({ tls: null, mechanism }) })
    const limits = { connectTimeoutMs: 60_000, requestTimeoutMs: 60_000 }
    const peer = await Peer.connect(dialer, ports.clock, { ...broker.listeners[listener]!, clientId: '', ...limits })
    t.after(() => peer.close())
    return peer
  }
  return {
    config: loaded.config,
    ports,
    broker: () => broker,
    restart: async (): Promise<void> => {
      await broker.stop()
      broker = createBroker(loaded.config, ports)
      await broker.start()
    },
    logsIn: (user: string, password: string, listener = 0) => succeeds(connect(user, password, listener)),
    /** Resolves with the error message, or with null. */
    alter: async (set: Options, { listener = 0, resourceName = '1', validateOnly = false, isLegacy = false } = {}) => {
      const configs = Object.entries(set).map(([name, value]) => ({ name, value, configOperation: 0 }))
      const request = { resources: [{ resourceType: 4, resourceName, configs }], validateOnly }
      const peer = await connect('admin', 'a', listener)
      const { responses } = await (isLegacy
        ? peer.send(AlterConfigs, 2, request)
        : peer.send(IncrementalAlterConfigs, 1, request))
      return responses[0]!.errorCode === ErrorCode.NONE ? null : responses[0]!.errorMessage
    },
    /** Writes options without any check, as another version or a Kafka controller may have done. */
    store: (set: Options, resourceName = '1') => {
      const records = Object.entries(set).map(
        ([name, value]): MetadataRecord => ({
          type: 'ConfigRecord',
          version: 0,
          value: { resourceType: 4, resourceName, name, value },
        }),
      )
      return broker.parts!.controller!.driver.run(() => ({ records, response: null }), { untilPublished: true })
    },
  }
}

test('options that cannot take effect are refused by both APIs, on both listeners, and with validateOnly', async t => {
  const node = await saslNode(t)
  for (const [set, message] of [
    [{ [ENABLED]: 'PLAIN,SCRAM-SHA512' }, /'SCRAM-SHA512' is not supported/],
    [{ [`listener.name.client.${ENABLED}`]: 'PLAIN,GSSAPI' }, /Kerberos/],
    [{ [ENABLED]: 'SCRAM-SHA-512' }, /must be in sasl.enabled.mechanisms/],
    [{ [ENABLED]: 'PLAIN,OAUTHBEARER' }, /OAUTHBEARER needs this config/],
    [{ [JAAS]: `${PLAIN_MODULE} user_alice="new;` }, /line 1/],
    [{ [JAAS.replace('client', 'CLIENT')]: users('') }, /would have no effect/],
    [{ [JAAS.replace('client', 'clients')]: users('') }, /would have no effect/],
    [{ 'sasl.jaas.config': users('') }, /would have no effect/],
    [{ listeners: 'CLIENT://127.0.0.1:1,CONTROLLER://127.0.0.1:0' }, /only at start/],
  ] as const) {
    for (const how of [{}, { isLegacy: true }, { validateOnly: true }, { listener: 1 }]) {
      assert.match((await node.alter(set, how)) ?? 'accepted', message)
    }
  }
  assert.match((await node.alter({ [ENABLED]: 'PLAIN,SCRAM-SHA512' }, { resourceName: '' }))!, /broker id must be/)
  assert.match((await node.alter({ [ENABLED]: 'PLIAN' }, { resourceName: '2', listener: 1 }))!, /'PLIAN' is not/)
  assert.equal(node.broker().parts!.image().configs.of(4, '1').size, 0)
  assert.equal(await node.alter({ [ENABLED]: 'PLAIN,SCRAM-SHA-512' }), null)
})

test('bad stored options neither prevent the removal of a user nor bring an old password back', async t => {
  const node = await saslNode(t)
  assert.equal(await node.alter({ [JAAS]: users('user_alice=new user_bob=b') }), null)
  await node.store({ [ENABLED]: 'PLAIN,SCRAM-SHA512,OAUTHBEARER', 'metric.reporters': 'Other', listeners: 'X://:1' })
  await node.store({ 'log.retention.ms': '0' }, '')
  await node.store({ 'max.connections.per.ip': '0' })
  assert.equal(await node.alter({ [JAAS]: users('user_alice=new') }), null)
  const logins = () => Promise.all([node.logsIn('alice', 'new'), node.logsIn('alice', 'old'), node.logsIn('bob', 'b')])
  assert.deepEqual(await logins(), [true, false, false])
  await node.restart()
  assert.deepEqual(await logins(), [true, false, false])
  await node.store({ [JAAS]: 'no login module' })
  await node.restart()
  assert.deepEqual(await logins(), [false, false, false])
  assert.equal(await node.alter({ [JAAS]: users('user_alice=new') }, { listener: 1 }), null)
  assert.deepEqual(await logins(), [true, false, false])
})

test('a controller listener refuses a replaced password before any metadata is published', async t => {
  const node = await saslNode(t)
  assert.equal(await node.alter({ [CONTROLLER_JAAS]: users('user_alice=new') }), null)
  const { quorum, image } = node.broker().parts!
  const security = new NodeSecurity(node.config, node.ports)
  t.after(() => security.close())
  await security.open({ image, stored: () => quorum })
  const mechanisms = security.ofListener(node.config.node.controllerListeners[0]!)!.mechanisms!()
  const outcome = async (word: string) => (await converse(mechanisms.begin('PLAIN'), plainClient('alice', word))).kind
  assert.deepEqual([await outcome('old'), await outcome('new')], ['failure', 'success'])
})

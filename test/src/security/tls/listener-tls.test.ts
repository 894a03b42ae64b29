import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { renameSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { Metadata } from '#protocol/messages/metadata.js'
import { createBroker } from '#src/broker/create-broker.js'
import { embeddedProfile } from '#src/config/profiles.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { brokerConfigFrom } from '#src/config/start.js'
import type { Peer } from '#src/peers/peer.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import type { Logger } from '#src/runtime/ports.js'
import { clientTlsSettings } from '#src/security/tls/client-settings.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { authority, connectPeer, FIXTURES, fixture, HOSTS, LIFETIME, settingsWith } from './support.js'

test('a broker with the stores of keytool follows a swapped link, and keeps its connections', async t => {
  const folder = scratchFolder(t)
  const link = (file: string) => {
    symlinkSync(resolve(FIXTURES, file), join(folder, 'next'))
    renameSync(join(folder, 'next'), join(folder, 'store'))
  }
  link('keytool.p12')
  const logged = new EventEmitter()
  const logger: Logger = { ...keepingLogger(), info: (_, message) => logged.emit(message), child: () => logger }
  const broker = await startBrokerFor(t, {
    logger,
    options: {
      listeners: 'SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
      'listener.security.protocol.map': 'SSL:SSL,CONTROLLER:PLAINTEXT',
      'inter.broker.listener.name': 'SSL',
      'ssl.keystore.location': join(folder, 'store'),
      'ssl.keystore.password': 'store-secret',
      'ssl.truststore.location': `${FIXTURES}/trust.jks`,
      'ssl.client.auth': 'required',
    },
  })
  const properties = {
    'ssl.keystore.location': 'keytool.jks',
    'ssl.keystore.password': 'store-secret',
    'ssl.key.password': 'key-secret',
    'ssl.truststore.location': 'trust.jks',
  }
  const settings = clientTlsSettings(new Map(Object.entries(properties)), fixture)
  const clusterIdOf = async (peer: Peer) => (await peer.send(Metadata, 12, { topics: [] })).clusterId
  const before = await connectPeer(t, broker.port, settings)

  link('openssl-legacy.p12')
  await once(logged, 'reloaded the TLS stores')
  assert.equal(await clusterIdOf(before), broker.clusterId)
  assert.equal(await clusterIdOf(await connectPeer(t, broker.port, settings)), broker.clusterId)
  await assert.rejects(connectPeer(t, broker.port, { ...settings, identities: [] }).then(clusterIdOf))
})

test('a listener whose stored trust store is missing refuses the clients of the static one', async t => {
  const own = authority.issue({ ...LIFETIME, name: 'node', hosts: HOSTS })
  const options = new Map([
    ['listeners', 'SSL://127.0.0.1:0'],
    ['ssl.keystore.type', 'PEM'],
    ['ssl.keystore.key', own.key],
    ['ssl.keystore.certificate.chain', own.chain],
    ['ssl.truststore.type', 'PEM'],
    ['ssl.truststore.certificates', authority.certificate],
    ['ssl.client.auth', 'required'],
  ])
  const directory = makeTemporaryDirectory()
  const loaded = brokerConfigFrom(singleNodeOptions(options, { ...embeddedProfile, 'log.dirs': directory.path }))
  assert.ok(loaded.ok)
  const broker = createBroker(loaded.config, { ...embeddedPorts(true), logger: keepingLogger() })
  t.after(() => broker.stop().then(() => directory.remove()))
  await broker.start()
  const ask = async () =>
    (await connectPeer(t, broker.listeners[0]!.port, settingsWith(own))).send(Metadata, 12, { topics: [] })
  await ask()
  const stored = new Map([['listener.name.ssl.ssl.truststore.location', join(directory.path, 'missing.pem')]])
  broker.parts!.security.tls!.onOptions(loaded.config.withDynamic(new Map(), stored).config)
  await assert.rejects(ask())
})

import assert from 'node:assert/strict'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { loadStartConfig } from '#src/cli/node/start-config.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

type Flags = Partial<Parameters<typeof loadStartConfig>[1]>

const SASL = {
  listeners: 'SASL_PLAINTEXT://localhost:9094',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config':
    'org.apache.kafka.common.security.plain.PlainLoginModule required username=a password=b user_a=b;',
}
const NODE = [
  'process.roles=broker,controller',
  'controller.quorum.voters=1@localhost:9093',
  'listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
  'controller.listener.names=CONTROLLER',
]

/** A data directory. `start` loads and keeps the configs as a start does, but runs no node. */
function directory(context: TestContext) {
  const data = scratchFolder(context)
  const start = (flags: Flags = {}, file?: string) => {
    const loaded = loadStartConfig(file, { override: {}, data, ...flags })
    if (!loaded.ok) throw new Error(loaded.lines.join('\n'))
    loaded.keep!()
    return loaded.config
  }
  const fileWith = (...lines: string[]) => {
    writeFileSync(join(data, 'server.properties'), [...NODE, ...lines].join('\n'))
    return join(data, 'server.properties')
  }
  return { data, start, fileWith }
}

test('a restart keeps its authentication, also on another port', context => {
  const { start } = directory(context)
  const listenerWith = (flags: Flags) => {
    const { securityProtocol, port } = start(flags).node.brokerListeners[0]!
    return { securityProtocol, port }
  }
  start({ override: SASL })
  assert.deepEqual(listenerWith({}), { securityProtocol: 'SASL_PLAINTEXT', port: 9094 })
  assert.deepEqual(listenerWith({ port: 7000 }), { securityProtocol: 'SASL_PLAINTEXT', port: 7000 })
  assert.deepEqual(listenerWith({ unsetAll: true }), { securityProtocol: 'PLAINTEXT', port: 9092 })
  assert.deepEqual(listenerWith({}), { securityProtocol: 'PLAINTEXT', port: 9092 })
})

test('a start without overrides writes nothing, and tiered storage stays on', context => {
  const { data, start } = directory(context)
  start()
  assert.deepEqual(readdirSync(data), [])
  const tieredStorage = scratchFolder(context)
  start({ tieredStorage })
  assert.equal(start().get('remote.log.storage.url'), tieredStorage)
})

test('an override outlasts the file that it overrides, until that line changes', context => {
  const { start, fileWith } = directory(context)
  const hoursWith = (line: string) => start({}, fileWith(line)).get('log.retention.hours')
  start({ override: { 'log.retention.hours': '-1', 'node.id': '1' } }, fileWith('log.retention.hours=168'))
  assert.equal(hoursWith('log.retention.hours=168'), -1)
  assert.equal(hoursWith(''), -1)
  assert.equal(hoursWith('log.retention.hours=24'), 24)
  assert.equal(hoursWith('log.retention.hours=168'), 168)
})

test('data that ran with a properties file is refused without one', context => {
  const { start, fileWith } = directory(context)
  start({}, fileWith('node.id=1'))
  assert.throws(() => start(), /last ran with a properties file.*server.properties.*--unset-all/)
  start({ unsetAll: true })
  assert.doesNotThrow(() => start())
})

import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { loadConfig } from '#src/cli/node/load-config.js'
import { expectNoLostLogin, loadStartConfig } from '#src/cli/node/start-config.js'
import { scratchFolder, writeInto } from '../../../support/system/scratch-folder.js'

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
  const fileWith = (...lines: string[]) => writeInto(data, 'server.properties', [...NODE, ...lines].join('\n'))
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

test('a start that uses no kept configs may not drop the login of the last start', context => {
  const { data, start } = directory(context)
  const open = loadConfig(undefined, { override: {}, data })
  assert.ok(open.ok)
  expectNoLostLogin(start({ override: SASL }))
  assert.throws(() => expectNoLostLogin(open.config), /last ran with authentication.*kept-configs.json/)
  start({ unsetAll: true })
  expectNoLostLogin(open.config)
})

test('a start without overrides writes nothing, and tiered storage stays on', context => {
  const { data, start } = directory(context)
  start()
  assert.deepEqual(readdirSync(data), [])
  const tieredStorage = scratchFolder(context)
  start({ tieredStorage })
  assert.equal(start().get('remote.log.storage.url'), tieredStorage)
})

test('an override of a line in the file must be given again, until that line changes', context => {
  const { start, fileWith } = directory(context)
  const hoursWith = (line: string) => start({}, fileWith(line)).get('log.retention.hours')
  start({ override: { 'log.retention.hours': '-1', 'node.id': '1' } }, fileWith('log.retention.hours=168'))
  assert.throws(
    () => hoursWith('log.retention.hours=168'),
    /--override log.retention.hours=-1.*--unset log.retention.hours/,
  )
  assert.equal(hoursWith(''), -1)
  assert.equal(hoursWith('log.retention.hours=24'), 24)
  assert.equal(hoursWith('log.retention.hours=168'), 168)
})

test('a kept config does not win over the file in another unit or through a listener prefix', context => {
  for (const [name, value, line] of [
    ['log.retention.ms', '-1', 'log.retention.hours=8760'],
    ['listener.name.plaintext.max.connections', '5', 'max.connections=100'],
  ] as const) {
    const { start, fileWith } = directory(context)
    start({ override: { [name]: value } }, fileWith('node.id=1'))
    const file = fileWith('node.id=1', line)
    assert.throws(() => start({}, file), new RegExp(`${name}, which would replace .* ${line.split('=')[0]}`))
    assert.equal(start({ unset: [name] }, file).staticConfig.has(name), false)
  }
})

test('an override replaces a kept one in another unit', context => {
  const { start } = directory(context)
  start({ override: { 'log.retention.ms': '3000' } })
  assert.equal(start({ override: { 'log.retention.hours': '8760' } }).get('log.retention.ms'), null)
  assert.equal(start().get('log.retention.hours'), 8760)
})

test('a config that is less safe than the default applies only while the user names it', context => {
  for (const [name, value] of Object.entries({
    'log.retention.ms': '3000',
    'log.retention.bytes': '1000000',
    'offsets.retention.minutes': '60',
    'unclean.leader.election.enable': 'true',
    'producer.acks.one.check.enable': 'false',
    'listener.name.plaintext.ssl.endpoint.identification.algorithm': '',
  })) {
    const { start, fileWith } = directory(context)
    start({ override: { [name]: value } })
    assert.throws(() => start(), new RegExp(`--override ${name}=${value}.*--unset ${name}`))
    start({ override: { [name]: value } })
    start({}, fileWith('node.id=1', `${name}=${value}`))
  }
})

test('a kept address opens a node to the network only while the user asks for that', context => {
  for (const [name, value] of Object.entries({
    'advertised.listeners': 'PLAINTEXT://kafka.example.com:9092',
    listeners: 'PLAINTEXT://:9092',
    'registry.listener': ':8081',
  })) {
    const { start } = directory(context)
    start({ override: { [name]: value } })
    assert.throws(() => start(), new RegExp(`${name}, which lets other machines in .*--unset ${name}`))
    start({ host: '0.0.0.0' })
    assert.equal(start({ unset: [name] }).node.listeners[0]!.host, 'localhost')
  }
  const { start } = directory(context)
  start({ override: { ...SASL, listeners: 'SASL_PLAINTEXT://:9094' } })
  assert.equal(start().node.listeners[0]!.host, null)
})

test('safe values, and a single replica on a single node, apply without being named', context => {
  const { start } = directory(context)
  const override = {
    'log.retention.ms': '2592000000',
    'log.retention.bytes': '-1',
    'unclean.leader.election.enable': 'false',
    'offsets.topic.replication.factor': '1',
  }
  start({ override })
  assert.equal(start().get('log.retention.ms'), 2592000000)
})

test('a refusal shows no password', context => {
  const { start, fileWith } = directory(context)
  const file = fileWith('node.id=1', 'ssl.key.password=first')
  start({ override: { 'ssl.key.password': 'second' } }, file)
  assert.throws(() => start({}, file), /--override ssl.key.password=VALUE\./)
})

test('a relative folder of tiered storage is kept as an absolute path', context => {
  const { start } = directory(context)
  start({ tieredStorage: 'tier' })
  assert.equal(start().get('remote.log.storage.url'), resolve('tier'))
})

test('data that ran with a properties file is refused without one', context => {
  const { start, fileWith } = directory(context)
  start({}, fileWith('node.id=1'))
  assert.throws(() => start(), /last ran with a properties file.*server.properties.*--unset-all/)
  start({ unsetAll: true })
  assert.doesNotThrow(() => start())
})

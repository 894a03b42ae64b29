import assert from 'node:assert/strict'
import { test } from 'node:test'
import { changeWarnings, startWarnings } from '#src/config/warnings.js'
import { nodeConfig } from '../controller/support.js'

function warningsFor(
  properties: Readonly<Record<string, string>>,
  origins: readonly (readonly [string, string])[] = [],
) {
  return startWarnings(nodeConfig(), new Map(Object.entries(properties)), new Map(origins))
}

test('an option that is not effective causes one warning, with its origin', () => {
  const properties = { 'num.network.threads': '5', 'num.partitions': '5' }
  assert.deepEqual(warningsFor(properties, [['num.network.threads', 'server.properties:7']]), [
    'server.properties:7: config num.network.threads has no effect yet',
  ])
})

test('the default value of an ineffective option causes no warning', () => {
  assert.deepEqual(warningsFor({ 'num.network.threads': ' 3', 'log.cleaner.enable': 'TRUE' }), [])
})

test('the warning about an unknown option suggests a name, and that about a removed one says why', () => {
  assert.deepEqual(warningsFor({ 'num.partition': '5', 'zookeeper.connect': 'localhost:2181' }), [
    'config num.partition is not known and is ignored; did you mean num.partitions?',
    'config zookeeper.connect no longer exists and is ignored: there is no ZooKeeper any more',
  ])
})

test('a partly effective option causes a warning only if its value is not supported', () => {
  const name = 'group.streams.topology.description.plugin.class'
  const plugin = 'InMemoryTopologyDescriptionPlugin'
  assert.deepEqual(warningsFor({ [name]: 'org.apache.kafka.OtherPlugin' }), [
    `config ${name} is only partly supported: only Kafka's ${plugin}`,
  ])
  assert.deepEqual(warningsFor({ [name]: `org.apache.kafka.server.streams.${plugin}` }), [])
})

test('an ineffective option of a listener causes a warning even with the default of the broker', () => {
  assert.deepEqual(warningsFor({ 'listener.name.plaintext.num.network.threads': '3' }), [
    'config listener.name.plaintext.num.network.threads has no effect yet',
  ])
})

test('an option that can only be set dynamically is ignored in properties', () => {
  assert.deepEqual(warningsFor({ 'leader.replication.throttled.rate': '5' }), [
    'config leader.replication.throttled.rate can only be set dynamically and is ignored here',
  ])
})

test('a dynamic change of an ineffective option causes a warning, its deletion does not', () => {
  const changes = [
    { name: 'preallocate', value: 'true' },
    { name: 'delete.retention.ms', value: null },
    { name: 'retention.ms', value: '5' },
  ]
  assert.deepEqual(changeWarnings('topic', changes, nodeConfig().node), ['config preallocate has no effect yet'])
})

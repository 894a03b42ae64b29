import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadImageConfig, loadRunningConfig } from '#src/cli/container/image-config.js'
import { tieringSettingsOf } from '#src/config/tiering/tiering-settings.js'
import { readHttpSettings } from '#src/services/http/settings.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { readComposeServices } from '../../../support/system/compose-file.js'

function load(environment: Readonly<Record<string, string>>) {
  const read = loadImageConfig(environment, [], new SimDisk('posix'))
  assert.ok(read.ok, read.ok ? '' : read.lines.join('\n'))
  return read.config
}

test('without a variable there is the node of the apache/kafka image, with its data in the volume', () => {
  const { node } = load({ PATH: '/bin' }).loaded.config
  assert.deepEqual([node.nodeId, node.roles], [1, { broker: true, controller: true }])
  assert.deepEqual(node.logDirs, ['/var/lib/kafka/data'])
})

test('one variable puts that node aside, and what is missing is named', () => {
  const read = loadImageConfig({ KAFKA_NODE_ID: '4' }, [])
  assert.ok(!read.ok)
  assert.match(read.lines.join('\n'), /process\.roles: Missing required configuration/)
  assert.match(read.lines.join('\n'), /controller\.listener\.names/)
})

test('a wrong value is shown with its variable', () => {
  const read = loadImageConfig({ KAFKA_NUM_PARTITIONS: 'many' }, [])
  assert.ok(!read.ok)
  assert.match(
    read.lines.join('\n'),
    /^environment variable KAFKA_NUM_PARTITIONS: num\.partitions=many: Invalid value/m,
  )
})

test('the health check knows the node even if only its start script was told the advertised listeners', () => {
  const environment = {
    KAFKA_PROCESS_ROLES: 'broker,controller',
    KAFKA_NODE_ID: '1',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:9094',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_LISTENERS: 'PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    KAFKA_INTER_BROKER_LISTENER_NAME: 'BROKER',
  }
  assert.ok(!loadImageConfig(environment, []).ok)
  const read = loadRunningConfig(environment)
  assert.ok(read.ok, read.ok ? '' : read.lines.join('\n'))
  assert.equal(read.config.loaded.config.node.brokerListeners[0]?.port, 9092)
})

test('the three nodes of docker-compose.yml are one cluster, and no variable of theirs is in vain', () => {
  const nodes = Object.values(readComposeServices('docker-compose.yml')).map(({ environment }) =>
    load(Object.fromEntries(Object.entries(environment).map(([name, value]) => [name, String(value)]))),
  )
  assert.deepEqual(
    nodes.map(({ loaded }) => loaded.config.node.nodeId),
    [1, 2, 3],
  )
  for (const { options, loaded } of nodes) {
    const { node } = loaded.config
    assert.deepEqual([...options.warnings, ...loaded.warnings], [])
    assert.match(options.clusterId, /^[\w-]{22}$/)
    assert.deepEqual(node.logDirs, ['/var/lib/kafka/data'])
    const told = node.advertisedListeners.map(({ name, host, port }) => `${name} ${host} ${port}`)
    assert.deepEqual(told, [`INSIDE node-${node.nodeId} 9092`, `OUTSIDE 127.0.0.1 9${node.nodeId}92`])
    assert.equal(node.interBrokerListenerName, 'INSIDE')
    assert.equal(node.quorumVoters.find(({ nodeId }) => nodeId === node.nodeId)?.host, `node-${node.nodeId}`)
  }
})

test('the variables for tests and monitoring keep the default node', () => {
  const own = { OTTLA_SEED: '/seed.json', OTTLA_DEV: 'TRUE', OTTLA_CONTROLS: '1', OTTLA_CLOCK: 'virtual' }
  const { options, loaded } = load({ ...own, KAFKA_HTTP_TOKEN: 'secret', KAFKA_METRICS_OTLP_INTERVAL_MS: '1000' })
  assert.deepEqual([options.seed, options.clock, options.warnings], ['/seed.json', 'virtual', []])
  assert.deepEqual(loaded.config.node.logDirs, ['/var/lib/kafka/data'])
  assert.equal(loaded.config.get('http.controls.enable'), true)
  assert.equal(loaded.config.get('consumer.fetch.max.wait.ms'), 100)
  assert.equal(load({ ...own, OTTLA_TRANSIENT_ERRORS: 'true' }).options.transientErrors, true)
  assert.equal(load({ OTTLA_CONTROLS: 'false' }).loaded.config.get('http.controls.enable'), false)
})

test('turning the audit log off keeps the default node', () => {
  assert.equal(load({ KAFKA_AUDIT_LOG_ENABLE: 'false' }).loaded.config.get('audit.log.enable'), false)
})

test("the variables of Aiven's plugin name the store of tiered storage", () => {
  const { loaded } = load({
    KAFKA_NODE_ID: '1',
    KAFKA_PROCESS_ROLES: 'broker,controller',
    KAFKA_LISTENERS: 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:9093',
    KAFKA_REMOTE_LOG_STORAGE_SYSTEM_ENABLE: 'true',
    KAFKA_RSM_CONFIG_STORAGE_BACKEND_CLASS: 'io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
    KAFKA_RSM_CONFIG_STORAGE_ROOT: '/store',
    KAFKA_RSM_CONFIG_CHUNK_SIZE: '4194304',
    KAFKA_RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_REPLICATION_FACTOR: '1',
  })
  const { location, metadataTopic } = tieringSettingsOf(loaded.config)!
  assert.deepEqual([location, metadataTopic.replicationFactor], [{ kind: 'folder', path: '/store', prefix: '' }, 1])
  assert.deepEqual(loaded.warnings, [])
})

test("a node with only Bitnami's variables does not start, and first names the right ones", () => {
  const read = loadImageConfig({ KAFKA_CFG_PROCESS_ROLES: 'broker,controller', KAFKA_KRAFT_CLUSTER_ID: 'abc' }, [])
  assert.ok(!read.ok)
  assert.deepEqual(read.lines.slice(0, 2), [
    "KAFKA_CFG_PROCESS_ROLES is for Bitnami's image and is ignored: rename it to KAFKA_PROCESS_ROLES",
    "KAFKA_KRAFT_CLUSTER_ID is for Bitnami's image and is ignored: rename it to CLUSTER_ID",
  ])
})

test("Bitnami's variable is named if a TLS listener lacks its key store because of it", () => {
  const environment = { KAFKA_ADVERTISED_LISTENERS: 'SSL://localhost:9092', KAFKA_CFG_SSL_KEYSTORE_FILENAME: 'a.jks' }
  const read = loadImageConfig(environment, [])
  assert.ok(!read.ok)
  assert.match(read.lines[0]!, /rename it to KAFKA_SSL_KEYSTORE_FILENAME$/)
})

test("beside a valid config, each of Bitnami's variables has no effect and gets one warning", () => {
  const { options, loaded } = load({
    KAFKA_NODE_ID: '1',
    KAFKA_PROCESS_ROLES: 'broker,controller',
    KAFKA_LISTENERS: 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:9093',
    KAFKA_CFG_NODE_ID: '7',
    KAFKA_CFG_NUM_PARTITIONS: '3',
  })
  assert.equal(loaded.config.node.nodeId, 1)
  assert.equal(loaded.config.get('num.partitions'), 1)
  assert.deepEqual(
    [...options.warnings, ...loaded.warnings],
    [
      "KAFKA_CFG_NODE_ID is for Bitnami's image and is ignored: KAFKA_NODE_ID applies instead",
      "KAFKA_CFG_NUM_PARTITIONS is for Bitnami's image and is ignored: rename it to KAFKA_NUM_PARTITIONS",
    ],
  )
})

const listenersOf = (environment: Readonly<Record<string, string>>) => load(environment).loaded.config.get('listeners')

test('the default node is reachable from outside the container, but its controller is not', () => {
  assert.deepEqual(listenersOf({}), ['PLAINTEXT://:9092', 'CONTROLLER://localhost:9093'])
  assert.equal(load({ KAFKA_REGISTRY_LISTENER: '8081' }).loaded.config.get('registry.listener'), ':8081')
})

const SECURED = {
  KAFKA_NODE_ID: '1',
  KAFKA_PROCESS_ROLES: 'broker,controller',
  KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
  KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:9093',
  KAFKA_INTER_BROKER_LISTENER_NAME: 'IN',
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'OUT:SASL_PLAINTEXT,IN:PLAINTEXT,CONTROLLER:PLAINTEXT',
  KAFKA_ADVERTISED_LISTENERS: 'OUT://localhost:9092,IN://kafka:9094,CONTROLLER://localhost:9093',
}

test('a derived controller listener is on all interfaces only if other nodes need it', () => {
  assert.deepEqual(listenersOf(SECURED), ['OUT://0.0.0.0:9092', 'IN://0.0.0.0:9094', 'CONTROLLER://localhost:9093'])
  const advertised = SECURED.KAFKA_ADVERTISED_LISTENERS.replace('localhost:9093', 'kafka:9093')
  const shared = { KAFKA_ADVERTISED_LISTENERS: advertised, KAFKA_CONTROLLER_QUORUM_VOTERS: '1@kafka:9093' }
  assert.equal(listenersOf({ ...SECURED, ...shared })[2], 'CONTROLLER://0.0.0.0:9093')
})

test('a listener that is advertised as localhost is not opened beside one with authentication', () => {
  const advertised = SECURED.KAFKA_ADVERTISED_LISTENERS.replace('kafka', 'localhost')
  const read = loadImageConfig({ ...SECURED, KAFKA_ADVERTISED_LISTENERS: advertised }, [], new SimDisk('posix'))
  assert.match(read.ok ? '' : read.lines.join(), /KAFKA_LISTENERS is not set: listeners: IN would let anyone in/)
})

test('probes still arrive if the only listener without a host is moved to loopback', () => {
  const { config } = load({
    ...SECURED,
    KAFKA_LISTENERS: 'OUT://localhost:9092,IN://localhost:9094,CONTROLLER://:9093',
  }).loaded
  assert.equal(config.node.controllerListeners[0]!.host, 'localhost')
  assert.equal(readHttpSettings(config, true)!.host, '')
})

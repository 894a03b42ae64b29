import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readImageOptions } from '#src/cli/container/image-environment.js'
import type { BrokerConfig } from '#src/config/broker-config.js'
import { describeBroker } from '#src/config/describe.js'
import { singleNodeProfile } from '#src/config/profiles.js'
import { validateTopicConfigs } from '#src/config/resource-checks.js'
import { brokerConfigFrom } from '#src/config/start.js'
import { tieringSettingsOf } from '#src/config/tiering/tiering-settings.js'
import { topicConfigOf } from '#src/config/topic-config.js'

type Options = Readonly<Record<string, string>>

const ENABLED = { 'remote.log.storage.system.enable': 'true' }
const FOLDER = { ...ENABLED, 'remote.log.storage.url': '/store' }
const AIVEN = {
  ...ENABLED,
  'remote.log.storage.manager.class.name': 'io.aiven.kafka.tieredstorage.RemoteStorageManager',
  'rsm.config.chunk.size': '4194304',
  'rsm.config.key.prefix': 'pre/a-',
  'rsm.config.storage.backend.class': 'io.aiven.kafka.tieredstorage.storage.s3.S3Storage',
  'rsm.config.storage.s3.bucket.name': 'records',
  'rsm.config.storage.s3.region': 'eu-west-1',
  'rsm.config.storage.s3.endpoint.url': 'http://127.0.0.1:9',
  'rsm.config.storage.s3.path.style.access.enabled': 'TRUE',
  'rsm.config.storage.s3.multipart.upload.part.size': '26214400',
  'rsm.config.storage.aws.access.key.id': 'id',
  'rsm.config.storage.aws.secret.access.key': 'hunter2',
}

function load(options: Options) {
  return brokerConfigFrom({
    properties: new Map(Object.entries(options)),
    profile: { ...singleNodeProfile, 'log.dirs': '/data' },
  })
}

function started(options: Options): { config: BrokerConfig; warnings: readonly string[] } {
  const loaded = load(options)
  assert.ok(loaded.ok, loaded.ok ? '' : loaded.lines.join('\n'))
  return loaded
}

const tiered = (options: Options) => new Map(Object.entries({ 'remote.storage.enable': 'true', ...options }))

test('one URL is enough, and the cluster chooses the replicas of the metadata topic', () => {
  const { config, warnings } = started(FOLDER)
  assert.deepEqual(warnings, [])
  assert.deepEqual(tieringSettingsOf(config), {
    location: { kind: 'folder', path: '/store', prefix: '' },
    metadataTopic: { partitions: 50, replicationFactor: null, minInsyncReplicas: null, retentionMs: -1 },
    consumeWaitMs: 120_000,
    initializationTimeoutMs: 120_000,
    sweepIntervalMs: 3_600_000,
    sweepMinAgeMs: 86_400_000,
  })
})

test('the metadata topic takes options with another prefix', () => {
  const topicOf = (options: Options) => tieringSettingsOf(started({ ...FOLDER, ...options }).config)!.metadataTopic
  const options = {
    'remote.log.metadata.manager.impl.prefix': 'm.',
    'm.remote.log.metadata.topic.num.partitions': '7',
    'm.remote.log.metadata.topic.replication.factor': '2',
    'm.remote.log.metadata.topic.min.isr': '2',
    'm.remote.log.metadata.topic.retention.ms': '5',
  }
  assert.deepEqual(topicOf(options), { partitions: 7, replicationFactor: 2, minInsyncReplicas: 2, retentionMs: 5 })
})

test("the options of Aiven's plugin name a bucket, also as variables of the image, and are not described", () => {
  const variables = Object.entries(AIVEN).map(([name, value]) => [
    `KAFKA_${name.toUpperCase().replaceAll('.', '_')}`,
    value,
  ])
  const read = readImageOptions(Object.fromEntries(variables), [], { read: () => null })
  assert.ok(read.ok)
  const { config, warnings } = started(Object.fromEntries(read.sources[0]!.properties))
  assert.deepEqual(warnings, [])
  assert.deepEqual(tieringSettingsOf(config)!.location, {
    kind: 'bucket',
    bucket: 'records',
    prefix: 'pre/a-',
    endpoint: 'http://127.0.0.1:9',
    region: 'eu-west-1',
    isPathStyle: true,
    partBytes: 26_214_400,
    credentials: { accessKeyId: 'id', secretAccessKey: 'hunter2', sessionToken: undefined },
  })
  const described = describeBroker(config, { keys: null, includeSynonyms: true, includeDocumentation: false })
  assert.doesNotMatch(JSON.stringify(described), /hunter2/)
})

test('each option of the plugins that has no effect causes a warning', () => {
  const { warnings } = started({
    ...AIVEN,
    'rsm.config.compression.enabled': 'true',
    'rsm.config.fetch.chunk.cache.size': '9',
    'rlmm.config.remote.log.metadata.producer.linger.ms': '9',
  })
  assert.deepEqual(warnings, [
    'config rsm.config.compression.enabled has no effect: Ottla reads compressed segments, but writes them as they are',
    'config rsm.config.fetch.chunk.cache.size has no effect: Ottla has its own cache and read-ahead',
    'config rlmm.config.remote.log.metadata.producer.linger.ms has no effect: Ottla does not use it',
  ])
  assert.deepEqual(started({ ...AIVEN, 'rsm.config.compression.enabled': 'false' }).warnings, [])
  assert.deepEqual(started({ 'remote.log.storage.url': '/store' }).warnings, [
    'config remote.log.storage.url has no effect without remote.log.storage.system.enable=true',
  ])
})

test('a node without a usable store starts with a warning, and refuses tiered topics', () => {
  const plugin = 'remote.log.storage.manager.class.name'
  const cases: readonly (readonly [Options, RegExp])[] = [
    [ENABLED, /remote.log.storage.url must name a folder or a bucket/],
    [{ ...ENABLED, [plugin]: 'org.apache.kafka.server.log.remote.storage.LocalTieredStorage' }, /cannot read/],
    [{ ...AIVEN, [plugin]: 'com.example.Plugin' }, /cannot load/],
    [{ ...AIVEN, 'remote.log.metadata.manager.class.name': 'com.example.Plugin' }, /knows only __remote_log_metadata/],
    [{ ...AIVEN, 'rsm.config.storage.backend.class': 'a.GcsStorage' }, /is GcsStorage, but .* their S3 API/],
    [{ ...AIVEN, 'rsm.config.storage.backend.class': 'a.AzureBlobStorage' }, /is AzureBlobStorage, but/],
    [{ ...AIVEN, 'rsm.config.storage.backend.class': 'a.FileSystemStorage' }, /storage.root must be set/],
    [{ ...AIVEN, 'rsm.config.encryption.enabled': 'true' }, /neither reads nor writes encrypted/],
    [{ ...AIVEN, 'rsm.config.segment.format': 'iceberg' }, /must be kafka/],
    [{ ...AIVEN, 'rsm.config.key.prefix': '../' }, /key.prefix is invalid/],
    [{ ...AIVEN, 'rsm.config.storage.aws.access.key.id': '' }, /access.key.id must be set/],
    [{ ...AIVEN, 'rlmm.config.remote.log.metadata.topic.num.partitions': '0' }, /whole number from 1/],
  ]
  for (const [options, reason] of cases) {
    const { config, warnings } = started(options)
    assert.equal(warnings.length, 1)
    assert.match(warnings[0]!, reason)
    assert.match(validateTopicConfigs(tiered({}), config)!, reason)
    assert.equal(topicConfigOf(config, tiered({})).tiering, null)
  }
})

test('a node with a URL does not start with options that contradict it, and does not print the URL', () => {
  const cases: readonly (readonly [Options, RegExp])[] = [
    [{ 'remote.log.storage.url': 's3://id:hunter2@records' }, /^remote.log.storage.url: It is invalid: s3:/],
    [{ 'remote.log.storage.url': 's3://b?secret=hunter2', 'remote.log.storage.system.enable': 'false' }, /secrets/],
    [{ 'remote.log.storage.url': '/data/store' }, /outside of the log directory \/data/],
    [AIVEN, /must not be set together with remote.log.storage.url/],
    [{ 'rsm.config.encryption.enabled': 'true' }, /encrypted/],
    [{ 'log.local.retention.ms': '-1' }, /must not be -1 as log.retention.ms value is set as 604800000/],
    [{ 'remote.log.metadata.manager.listener.name': 'CONTROLLER' }, /valid broker listener name list: PLAINTEXT/],
    [{ 'remote.log.sweep.interval.ms': '0' }, /positive, or -1/],
  ]
  for (const [options, reason] of cases) {
    const loaded = load({ ...FOLDER, ...options })
    assert.ok(!loaded.ok, String(reason))
    assert.match(loaded.lines.join('\n'), reason)
    assert.doesNotMatch(loaded.lines.join('\n'), /hunter2/)
  }
  started({ ...FOLDER, 'remote.log.storage.url': '/data-store' })
})

test("a tiered topic is checked with Kafka's messages, and defaults of the broker count", () => {
  const { config } = started({ ...FOLDER, 'log.local.retention.bytes': '100' })
  const cases: readonly (readonly [Options, string | null])[] = [
    [{}, null],
    [{ 'cleanup.policy': '' }, null],
    [
      { 'cleanup.policy': 'delete,compact' },
      'Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.',
    ],
    [
      { 'retention.bytes': '99' },
      'Invalid value 100 for configuration local.retention.bytes: Value must not be more than retention.bytes property value: 99',
    ],
    [
      { 'local.retention.ms': '-1' },
      'Invalid value -1 for configuration local.retention.ms: Value must not be -1 as retention.ms value is set as 604800000.',
    ],
    [
      { 'retention.ms': '5', 'remote.copy.lag.ms': '6' },
      'Invalid value 6 for configuration remote.copy.lag.ms: Value must not exceed local.retention.ms (effective value: 5)',
    ],
    [
      { 'remote.log.copy.disable': 'true' },
      'When `remote.log.copy.disable` is set to true, the `local.retention.bytes` and `retention.bytes` must be set to the identical value because there will be no more logs copied to the remote storage.',
    ],
    [{ 'remote.log.copy.disable': 'true', 'retention.bytes': '100' }, null],
  ]
  for (const [options, message] of cases) assert.equal(validateTopicConfigs(tiered(options), config), message)
})

test('the options of a tiered log are resolved', () => {
  const { config } = started(FOLDER)
  assert.deepEqual(topicConfigOf(config, tiered({ 'local.retention.bytes': '9', 'retention.ms': '7' })).tiering, {
    localRetentionMs: 7,
    localRetentionBytes: 9,
    copyLagMs: 0,
    copyLagBytes: 9,
    isCopyDisabled: false,
  })
  assert.equal(
    topicConfigOf(config, tiered({ 'retention.ms': '-1', 'remote.copy.lag.ms': '-1' })).tiering!.copyLagMs,
    -1,
  )
  assert.equal(topicConfigOf(config, new Map()).tiering, null)
})

test('a tiered topic stays tiered and whole if the default of the broker becomes compaction', () => {
  const { config } = started({ ...FOLDER, 'log.cleanup.policy': 'compact' })
  const { tiering, cleanupPolicy } = topicConfigOf(config, tiered({}))
  assert.deepEqual([tiering === null, cleanupPolicy], [false, { delete: false, compact: false }])
})

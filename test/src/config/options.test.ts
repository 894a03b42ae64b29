import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AnyOption, OptionScope } from '#src/config/option.js'
import { brokerOptionOf, brokerSynonyms, findOption, listenerBaseName, optionsOf } from '#src/config/options.js'
import { parseValue } from '#src/config/values.js'
import { kafkaConfigNames } from './recorded.js'

const SCOPES: readonly OptionScope[] = ['broker', 'topic', 'group', 'client-metrics']

function everyOption(): readonly (readonly [OptionScope, string, AnyOption])[] {
  return SCOPES.flatMap(scope =>
    Object.entries(optionsOf(scope)).map(([name, option]) => [scope, name, option] as const),
  )
}

/** Kafka's configs that DescribeConfigs leaves out unless they are set. */
const UNDESCRIBED = {
  broker: `remote.log.index.file.cache.ttl.ms remote.log.manager.task.retry.backoff.ms
    remote.log.manager.task.retry.backoff.max.ms remote.log.manager.task.retry.jitter super.users
    allow.everyone.if.no.acl.found unstable.api.versions.enable unstable.feature.versions.enable
    controller.performance.sample.period.ms controller.performance.always.log.threshold.ms
    server.max.startup.time.ms internal.metadata.log.segment.bytes internal.metadata.max.batch.size.in.bytes
    internal.metadata.delete.delay.millis unclean.leader.election.interval.ms group.consumer.assignor.offload.enable
    group.consumer.regex.refresh.interval.ms group.share.assignor.offload.enable
    group.share.initialize.retry.interval.ms group.streams.assignor.offload.enable
    group.streams.task.offset.interval.ms group.streams.min.task.offset.interval.ms
    group.streams.num.warmup.replicas group.streams.max.warmup.replicas group.streams.acceptable.recovery.lag
    log.initial.task.delay.ms group.share.persister.class.name group.share.dlq.manager.class.name
    share.coordinator.state.topic.prune.interval.ms share.coordinator.cold.partition.snapshot.interval.ms
    producer.id.expiration.check.interval.ms leader.replication.throttled.rate follower.replication.throttled.rate
    replica.alter.log.dirs.io.max.bytes.per.second`.split(/\s+/),
  topic: ['internal.segment.bytes'],
  group: `consumer.assignor.offload.enable share.assignor.offload.enable
    streams.assignor.offload.enable streams.task.offset.interval.ms streams.num.warmup.replicas
    streams.acceptable.recovery.lag`.split(/\s+/),
  'client-metrics': [],
}

test('the tables contain every option of Kafka 4.4', () => {
  for (const scope of SCOPES) {
    const missing = [...kafkaConfigNames(scope), ...UNDESCRIBED[scope]].filter(name => findOption(scope, name) === null)
    assert.deepEqual(missing, [])
  }
})

test('every option has a description, and a partly effective one says what is supported', () => {
  for (const [scope, name, option] of everyOption()) {
    assert.match(option.doc, /^[A-Z].*\.$/, `${scope} ${name}`)
    assert.equal(option.note !== null, option.effective === 'partly', `${scope} ${name}`)
  }
})

test('every default is valid and has the canonical notation', () => {
  for (const [scope, name, option] of everyOption()) {
    if (option.defaultText === null) continue
    const parsed = parseValue(name, option, option.defaultText)
    assert.ok(parsed.ok && parsed.text === option.defaultText, `${scope} ${name}=${option.defaultText}`)
  }
})

test('every synonym is a broker option', () => {
  for (const [scope, name, option] of everyOption()) {
    for (const synonym of option.synonyms) {
      assert.ok(findOption('broker', synonym), `${scope} ${name}: ${synonym}`)
    }
    if (scope === 'broker' && option.synonyms.length > 0) assert.ok(option.synonyms.includes(name), name)
  }
})

test('a topic option has the type of the broker option with its default', () => {
  for (const [name, option] of Object.entries(optionsOf('topic'))) {
    const server = option.synonyms[0] === undefined ? null : findOption('broker', option.synonyms[0])
    if (server !== null) assert.equal(server.type, option.type, name)
  }
})

test('a listener option has the type of the broker option', () => {
  assert.equal(listenerBaseName('listener.name.plaintext.max.connections'), 'max.connections')
  assert.equal(listenerBaseName('max.connections'), null)
  assert.equal(brokerOptionOf('listener.name.plaintext.max.connections')?.type, 'INT')
  assert.equal(brokerOptionOf('listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config')?.type, 'PASSWORD')
  assert.equal(brokerOptionOf('listener.name.plaintext.made.up'), null)
})

test('the units of an option are synonyms, the smallest unit first', () => {
  const retention = ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours']
  assert.deepEqual(brokerSynonyms('log.retention.hours'), retention)
  assert.deepEqual(brokerSynonyms('num.partitions'), ['num.partitions'])
})

test('properties of Object.prototype are not options', () => {
  assert.equal(findOption('broker', 'toString'), null)
  assert.equal(findOption('topic', '__proto__'), null)
})

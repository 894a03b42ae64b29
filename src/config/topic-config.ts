import type { LogConfig, TopicCompressionType } from '#storage/log/log-config.js'
import type { LogTiering } from '#storage/log/tiering/tiering-types.js'
import type { BrokerConfig } from './broker-config.js'
import { type CopyWriter, parseCopyWriter } from './copy-writer.js'
import type { ConfigMap } from './layers.js'
import { longText, type TypedValue } from './option.js'
import { brokerOptionOf, type TopicValues } from './options.js'
import { logTieringOf } from './tiering/remote-retention.js'
import { tieringSettingsOf } from './tiering/tiering-settings.js'
import { type SubjectNameStrategy, strategyOf, topicOptions } from './topic-options.js'
import { validValue } from './values.js'

/** The options of a topic. Times are in ms, sizes in bytes, and Infinity means no limit. */
export interface TopicConfig extends LogConfig {
  readonly minInsyncReplicas: number
  readonly uncleanLeaderElectionEnable: boolean
  readonly maxDecompressedMessageBytes: number
  readonly leaderReplicationThrottledReplicas: readonly string[]
  readonly followerReplicationThrottledReplicas: readonly string[]
  readonly remoteLogDeleteOnDisable: boolean
  /** The local retention and copy settings; null unless the topic is tiered and this node has an object store. */
  readonly tiering: LogTiering | null
  readonly errorsDeadletterqueueGroupEnable: boolean
  /** How the schema ids of produced records are validated; null if they are not. */
  readonly schemaValidation: SchemaValidation | null
  /** The only writer of a copy; null for an ordinary topic. */
  readonly copyWriter: CopyWriter | null
}

/** The subject name strategy for validating keys and for validating values; null turns that validation off. */
export type SchemaValidation = Readonly<Record<'key' | 'value', SubjectNameStrategy | null>>

/** The default of a topic option: its parsed value, and the text that DescribeConfigs shows. */
export interface TopicDefault {
  readonly value: TypedValue
  readonly text: string | null
}

export type TopicOptionName = keyof typeof topicOptions

export const TOPIC_OPTION_NAMES = Object.keys(topicOptions) as readonly TopicOptionName[]

interface TopicBase {
  readonly defaults: ReadonlyMap<TopicOptionName, TopicDefault>
  readonly config: TopicConfig
}

const bases = new WeakMap<BrokerConfig, TopicBase>()

function baseOf(broker: BrokerConfig): TopicBase {
  let base = bases.get(broker)
  if (base === undefined) {
    const defaults = new Map(TOPIC_OPTION_NAMES.map(name => [name, defaultOf(broker, name)]))
    base = { defaults, config: configOf(broker, valuesOver(defaults, new Map())) }
    bases.set(broker, base)
  }
  return base
}

/** Returns the default of each topic option, taken from the matching broker option if there is one. */
export function topicDefaults(broker: BrokerConfig): ReadonlyMap<TopicOptionName, TopicDefault> {
  return baseOf(broker).defaults
}

function defaultOf(broker: BrokerConfig, name: TopicOptionName): TopicDefault {
  switch (name) {
    case 'segment.ms':
      return durationDefault(broker, 'log.roll.ms', broker.logRollMs)
    case 'segment.jitter.ms':
      return durationDefault(broker, 'log.roll.jitter.ms', broker.logRollJitterMs)
    case 'retention.ms':
      return durationDefault(broker, 'log.retention.ms', broker.logRetentionMs)
    case 'flush.ms':
      return durationDefault(broker, 'log.flush.interval.ms', broker.logFlushIntervalMs)
    default: {
      const serverName = topicOptions[name].synonyms[0]
      if (serverName === undefined) return textDefault(name, topicOptions[name].defaultText)
      const option = brokerOptionOf(serverName)
      return textDefault(name, broker.effective.get(serverName) ?? option?.defaultText ?? null)
    }
  }
}

function textDefault(name: TopicOptionName, text: string | null): TopicDefault {
  return validValue(name, topicOptions[name], text) ?? { value: null, text: null }
}

/** Builds a topic default from a broker duration. It is shown in ms even if it was set in minutes or hours. */
function durationDefault(broker: BrokerConfig, serverName: string, ms: number): TopicDefault {
  const given = validValue(serverName, brokerOptionOf(serverName), broker.effective.get(serverName))
  return { value: ms, text: given?.value === ms ? given.text : longText(ms) }
}

function valuesOver(defaults: ReadonlyMap<TopicOptionName, TopicDefault>, overrides: ConfigMap): TopicValues {
  const values: Record<string, TypedValue> = {}
  for (const [name, byDefault] of defaults) {
    values[name] = validValue(name, topicOptions[name], overrides.get(name))?.value ?? byDefault.value
  }
  return values as unknown as TopicValues
}

/**
 * Returns a topic's effective options: the broker's defaults plus `overrides`. The overrides were validated when they
 * were set. If one is unknown or invalid anyway, it is ignored.
 */
export function topicConfigOf(broker: BrokerConfig, overrides: ConfigMap): TopicConfig {
  return overrides.size === 0 ? baseOf(broker).config : configOf(broker, topicValuesOf(broker, overrides))
}

export function topicValuesOf(broker: BrokerConfig, overrides: ConfigMap): TopicValues {
  return valuesOver(baseOf(broker).defaults, overrides)
}

function configOf(broker: BrokerConfig, values: TopicValues): TopicConfig {
  const policy = values['cleanup.policy']
  const isTiered = values['remote.storage.enable'] && tieringSettingsOf(broker) !== null
  // Never compact a tiered topic, even if the broker's default policy changes: it would lose its remote records.
  const compact = policy.includes('compact') && !isTiered
  return Object.freeze({
    segmentBytes: values['internal.segment.bytes'] ?? values['segment.bytes'],
    segmentMs: values['segment.ms'],
    segmentJitterMs: values['segment.jitter.ms'],
    segmentIndexBytes: values['segment.index.bytes'],
    indexIntervalBytes: values['index.interval.bytes'],
    retentionMs: values['retention.ms'],
    retentionBytes: values['retention.bytes'],
    cleanupPolicy: Object.freeze({ delete: policy.includes('delete'), compact }),
    fileDeleteDelayMs: values['file.delete.delay.ms'],
    flushMessages: values['flush.messages'],
    flushMs: values['flush.ms'],
    maxMessageBytes: values['max.message.bytes'],
    compressionType: values['compression.type'] as TopicCompressionType,
    compressionGzipLevel: values['compression.gzip.level'],
    compressionLz4Level: values['compression.lz4.level'],
    compressionZstdLevel: values['compression.zstd.level'],
    messageTimestampType: values['message.timestamp.type'] as LogConfig['messageTimestampType'],
    messageTimestampBeforeMaxMs: values['message.timestamp.before.max.ms'],
    messageTimestampAfterMaxMs: values['message.timestamp.after.max.ms'],
    deleteRetentionMs: values['delete.retention.ms'],
    minCompactionLagMs: values['min.compaction.lag.ms'],
    maxCompactionLagMs: values['max.compaction.lag.ms'],
    minCleanableDirtyRatio: values['min.cleanable.dirty.ratio'],
    minInsyncReplicas: values['min.insync.replicas'],
    uncleanLeaderElectionEnable: values['unclean.leader.election.enable'],
    maxDecompressedMessageBytes: values['max.decompressed.message.bytes'],
    leaderReplicationThrottledReplicas: values['leader.replication.throttled.replicas'],
    followerReplicationThrottledReplicas: values['follower.replication.throttled.replicas'],
    remoteLogDeleteOnDisable: values['remote.log.delete.on.disable'],
    tiering: isTiered ? logTieringOf(values) : null,
    errorsDeadletterqueueGroupEnable: values['errors.deadletterqueue.group.enable'],
    copyWriter: parseCopyWriter(values['ottla.copy.writer']),
    schemaValidation: schemaValidationOf(
      values['confluent.key.schema.validation'] && values['confluent.key.subject.name.strategy'],
      values['confluent.value.schema.validation'] && values['confluent.value.subject.name.strategy'],
    ),
  })
}

function schemaValidationOf(key: string | false, value: string | false): SchemaValidation | null {
  return key || value ? { key: key ? strategyOf(key) : null, value: value ? strategyOf(value) : null } : null
}

/** Reads the options of topics, groups and client metrics subscriptions. */

import { ErrorCode, errorName } from '#protocol/errors.js'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { ListConfigResources } from '#protocol/messages/list-config-resources.js'
import { batches } from '../../../base/lists.js'
import { COPY_WRITER_OPTION, type CopyWriter, parseCopyWriter } from '../../../config/copy-writer.js'
import { CONFIG_SOURCES } from '../../../config/describe.js'
import { findOption } from '../../../config/options.js'
import { MIN_ISR } from '../../../config/replica-defaults.js'
import type { Client } from '../../../kafka-client/client.js'
import { checked, hasCode, isTemporary, refusal } from '../../../kafka-client/failure.js'
import { ResourceType } from '../../../metadata/image.js'
import type { SavedTopic } from '../saved.js'

const DAY_MS = 86_400_000
/** A topic has about 40 configs. A larger response would hold up a mirror's checkpoints, which share the connection. */
const RESOURCES_PER_REQUEST = 100
export const KINDS = {
  topic: { resourceType: 2, ownSource: 1 },
  group: { resourceType: 32, ownSource: 8 },
  subscription: { resourceType: 16, ownSource: 7 },
} as const
export const GONE: readonly number[] = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.GROUP_ID_NOT_FOUND]

export type SavedOptions = Pick<SavedTopic, 'options' | 'inherited'>

/**
 * Reads the options of the named resources. `refusals` has an error message for each that cannot be read. The writers
 * of copies are state of this one cluster, so they are in `writers` and not among the options.
 */
export async function readOptions(client: Client, kind: keyof typeof KINDS, names: readonly string[]) {
  const { resourceType, ownSource } = KINDS[kind]
  const found = new Map<string, SavedOptions>()
  const refusals = new Map<string, string>()
  const writers = new Map<string, CopyWriter>()
  // Brokers before Kafka 4.0 have no group configs, and log an error for each request for them.
  const isOld = kind === 'group' && names.length > 0 && !(await isKafka4(client))
  for (const some of batches(isOld ? [] : names, RESOURCES_PER_REQUEST)) {
    const resources = some.map(resourceName => ({ resourceType, resourceName, configurationKeys: null }))
    const results = await client.retrying(async () => {
      const { results } = await client.toAny(DescribeConfigs, { resources })
      const failed = results.find(one => !GONE.includes(one.errorCode) && isTemporary(refusal(one, kind)))
      if (failed !== undefined) checked(failed, `${kind} '${failed.resourceName}'`)
      return results
    })
    for (const { errorCode, resourceName, configs } of results) {
      // Skip deleted topics and groups. Also skip INVALID_REQUEST: the broker does not support this resource type.
      if (GONE.includes(errorCode) || errorCode === ErrorCode.INVALID_REQUEST) continue
      if (errorCode !== ErrorCode.NONE) {
        refusals.set(resourceName, `The options of ${kind} '${resourceName}' cannot be read: ${errorName(errorCode)}.`)
        continue
      }
      const writer = parseCopyWriter(configs.find(({ name }) => name === COPY_WRITER_OPTION)?.value)
      if (writer !== null) writers.set(resourceName, writer)
      const valuesOf = (isWanted: (config: (typeof configs)[number]) => boolean) =>
        Object.fromEntries(
          configs.filter(one => one.value !== null && isWanted(one)).map(one => [one.name, one.value!]),
        )
      // The default minimum ISR follows from the topic's replicas, so the target must choose its own.
      const varies = ({ name, configSource, value }: (typeof configs)[number]) =>
        name === MIN_ISR && configSource === CONFIG_SOURCES.default && value !== '1'
      found.set(resourceName, {
        options: valuesOf(({ configSource, name }) => configSource === ownSource && name !== COPY_WRITER_OPTION),
        inherited: valuesOf(one => one.configSource !== ownSource && hasBrokerDefault(one.name) && !varies(one)),
      })
    }
  }
  return { found, refusals, writers }
}

export interface Listing {
  /** The groups that have options, whether they exist or not. Null if the cluster cannot list them. */
  readonly groups: readonly string[] | null
  readonly subscriptions: readonly string[]
}

export async function listConfigResources(client: Client): Promise<Listing> {
  const { BROKER, CLIENT_METRICS, GROUP } = ResourceType
  try {
    const request = { resourceTypes: [BROKER, CLIENT_METRICS, GROUP] }
    const { configResources } = await client.retrying(async () =>
      checked(await client.toAny(ListConfigResources, request), 'the cluster'),
    )
    const named = (type: number) =>
      configResources.filter(one => one.resourceType === type).map(one => one.resourceName)
    // Version 0 of this API lists only client metrics subscriptions. So if the response has no brokers, it says nothing
    // about groups either.
    return {
      groups: named(BROKER).length > 0 ? named(GROUP) : null,
      subscriptions: named(CLIENT_METRICS),
    }
  } catch (error) {
    if (!hasCode(error, ErrorCode.UNSUPPORTED_VERSION)) throw error
    return { groups: null, subscriptions: [] }
  }
}

/** Whether the cluster runs Kafka 4.0 or later, or Ottla. */
export function isKafka4(client: Client): Promise<boolean> {
  return client.supports(ConsumerGroupHeartbeat, 1)
}

function hasBrokerDefault(name: string): boolean {
  return (findOption('topic', name)?.synonyms.length ?? 0) > 0
}

function optionOf({ options, inherited }: SavedOptions, name: string): string | undefined {
  return options[name] ?? inherited[name]
}

/** Whether the topic is compacted. If its options are unknown, assume that it is. */
export function mayBeCompacted(options: SavedOptions): boolean {
  return optionOf(options, 'cleanup.policy')?.includes('compact') ?? true
}

/** Whether the topic sets `max.compaction.lag.ms`, whose default is the largest long. */
export function hasCompactionDeadline(options: SavedOptions): boolean {
  return Number(optionOf(options, 'max.compaction.lag.ms')) <= Number.MAX_SAFE_INTEGER
}

/** The minimum time for which the topic keeps a tombstone, or 0 if that is unknown. */
export function tombstoneMsOf(options: SavedOptions): number {
  return Number(optionOf(options, 'delete.retention.ms') ?? 0)
}

/** Classifies a topic by its retention, so that records which expire together share data objects. */
export function lifetimeOf(options: SavedOptions): string {
  if (mayBeCompacted(options)) return 'compacted'
  const ms = Number(optionOf(options, 'retention.ms'))
  if (ms >= 0 && ms <= 2 * DAY_MS) return 'days'
  const isLimited = (ms >= 0 && ms <= 35 * DAY_MS) || Number(optionOf(options, 'retention.bytes')) >= 0
  return isLimited ? 'weeks' : 'years'
}

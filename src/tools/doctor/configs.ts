import { ErrorCode } from '#protocol/errors.js'
import { DescribeConfigs, type DescribeConfigsRequest } from '#protocol/messages/describe-configs.js'
import { NO_EFFECT_TAG } from '#protocol/ottla/no-effect-tag.js'
import { batches } from '../../base/lists.js'
import { type ConfigLayers, MIN_ISR_OF_TOPICS } from '../../broker/overridden-settings.js'
import type { NamedValue } from '../../config/alter.js'
import { CONFIG_SOURCES } from '../../config/describe.js'
import type { ConfigMap } from '../../config/layers.js'
import { LISTENER_PREFIX } from '../../config/listener-options.js'
import { ResourceType } from '../../metadata/image.js'
import { type BrokerLink, nullIfUnsupported } from './connect.js'

/** The first version of DescribeConfigs that has tagged fields. */
const FLEXIBLE_VERSION = 4
const TOPICS_PER_REQUEST = 1000

/** Reads a broker's options. Returns 'other broker' if the connection leads to a different node. */
export async function brokerOptions(link: BrokerLink, nodeId: number): Promise<ConfigMap | 'other broker' | 'hidden'> {
  const [result] = await describe(link, resourcesOfNode(nodeId))
  if (result?.errorCode === ErrorCode.NONE) return valuesOf(result)
  return result?.errorMessage?.includes('Unexpected broker id') ? 'other broker' : 'hidden'
}

/** Reads a broker's configs, grouped by source (static or dynamic). They are empty if the user may not read them. */
export async function configLayers(
  link: BrokerLink,
  nodeId: number,
): Promise<ConfigLayers & { readonly ofListeners: readonly ListenerOption[] }> {
  const [result] = await describe(link, resourcesOfNode(nodeId), true)
  const synonyms = result?.configs.flatMap(config => config.synonyms) ?? []
  const layer = (wanted: number) => valuesOf({ configs: synonyms.filter(({ source }) => source === wanted) })
  const minIsr = await minIsrOfTopics(link, [...MIN_ISR_OF_TOPICS.keys()])
  return {
    nodeId,
    staticConfig: layer(CONFIG_SOURCES.staticBroker),
    clusterConfig: layer(CONFIG_SOURCES.dynamicDefaultBroker),
    brokerConfig: layer(CONFIG_SOURCES.dynamicBroker),
    minIsrOf: topic => minIsr.get(topic),
    ofListeners: await listenerOptions(link, nodeId, result?.configs.map(({ name }) => name) ?? []),
  }
}

/** A broker config whose name has a listener prefix. */
export interface ListenerOption {
  readonly nodeId: number
  readonly name: string
  /** Why the broker ignores the config. Null if the broker gives no reason; Apache Kafka never gives one. */
  readonly reason: string | null
}

/** Reads the broker configs whose names have a listener prefix. `names` lists all configs of the broker. */
async function listenerOptions(
  { peer }: BrokerLink,
  nodeId: number,
  names: readonly string[],
): Promise<ListenerOption[]> {
  const configurationKeys = names.filter(name => name.startsWith(LISTENER_PREFIX))
  if (configurationKeys.length === 0) return []
  const request = { resources: resourcesOfNode(nodeId, configurationKeys), ...NO_EFFECT_TAG.request }
  const response = await peer.send(DescribeConfigs, FLEXIBLE_VERSION, request).catch(nullIfUnsupported)
  if (response === null) return []
  const reasons = new Map(NO_EFFECT_TAG.read(response)?.options.map(({ name, reason }) => [name, reason]))
  return configurationKeys.map(name => ({ nodeId, name, reason: reasons.get(name) ?? null }))
}

/** Reads each topic's min.insync.replicas. Omits topics whose options the user may not read. */
export async function minIsrOfTopics(link: BrokerLink, topics: readonly string[]): Promise<Map<string, number>> {
  const found = new Map<string, number>()
  const configurationKeys = ['min.insync.replicas']
  for (const names of batches(topics, TOPICS_PER_REQUEST)) {
    const resources = names.map(resourceName => ({ resourceType: ResourceType.TOPIC, resourceName, configurationKeys }))
    for (const result of await describe(link, resources)) {
      const value = valuesOf(result).get('min.insync.replicas')
      if (value !== undefined) found.set(result.resourceName, Number(value))
    }
  }
  return found
}

/** Sends DescribeConfigs. Returns no results if a proxy or hosted service lacks that API. */
async function describe({ peer }: BrokerLink, resources: DescribeConfigsRequest['resources'], includeSynonyms = false) {
  const response = await peer.send(DescribeConfigs, 1, { resources, includeSynonyms }).catch(nullIfUnsupported)
  return response?.results ?? []
}

export function resourcesOfNode(nodeId: number, configurationKeys: string[] | null = null) {
  return [{ resourceType: ResourceType.BROKER, resourceName: String(nodeId), configurationKeys }]
}

export function valuesOf({ configs }: { readonly configs: readonly NamedValue[] }): ConfigMap {
  return new Map(configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value]])))
}

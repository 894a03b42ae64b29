import {
  brokerOptionOf,
  brokerSynonyms,
  CLUSTER_WIDE_LISTENER_OPTIONS,
  findOption,
  listenerBaseName,
} from './options.js'
import { parseValue } from './values.js'

/** Option values as text by name, as in properties files and ConfigRecords. */
export type ConfigMap = ReadonlyMap<string, string>

export const EMPTY_CONFIG: ConfigMap = new Map()

/**
 * Merges layers of broker options; later layers win. A value also replaces its synonyms in earlier layers. For example,
 * a dynamic log.retention.ms overrides a static log.retention.hours.
 */
export function overlay(...layers: readonly ConfigMap[]): ConfigMap {
  const [first = EMPTY_CONFIG, ...rest] = layers
  const result = new Map(first)
  for (const layer of rest) {
    for (const [name, value] of layer) {
      // Remove the option's synonyms. Skip that for a per-listener option: other listeners need the general value.
      if (listenerBaseName(name) === null) for (const synonym of brokerSynonyms(name)) result.delete(synonym)
      result.set(name, value)
    }
  }
  return result
}

/** The key store and trust store options. They can be changed dynamically only with a listener prefix. */
const SECURITY_OPTIONS = new Set([
  'ssl.key.password',
  'ssl.keystore.certificate.chain',
  'ssl.keystore.key',
  'ssl.keystore.location',
  'ssl.keystore.password',
  'ssl.keystore.type',
  'ssl.truststore.certificates',
  'ssl.truststore.location',
  'ssl.truststore.password',
  'ssl.truststore.type',
])

/** Returns the names in `config` that cannot be set dynamically. Unknown names can, as plugins may use them. */
export function readOnlyNames(config: ConfigMap): readonly string[] {
  return [...config.keys()].filter(name => findOption('broker', name)?.mode === 'read-only')
}

/** Returns the TLS store options in `config` that lack the listener prefix that a dynamic change requires. */
export function bareSecurityNames(config: ConfigMap): readonly string[] {
  return [...config.keys()].filter(name => SECURITY_OPTIONS.has(name))
}

/** Options that can be set only for single brokers, not for the whole cluster. */
export function perBrokerNames(config: ConfigMap): readonly string[] {
  return [...config.keys()].filter(name => {
    const base = listenerBaseName(name)
    if (base !== null) return !CLUSTER_WIDE_LISTENER_OPTIONS.includes(base)
    return findOption('broker', name)?.mode === 'per-broker'
  })
}

/** The valid options of a dynamic layer, and a message for each ignored one. */
export interface UsableLayer {
  readonly config: ConfigMap
  readonly ignored: readonly string[]
}

/**
 * Removes invalid entries from the cluster's or a broker's dynamic options, as Kafka does. The metadata log may contain
 * values that another software version accepted under different rules.
 */
export function usableLayer(config: ConfigMap, perBroker: boolean): UsableLayer {
  if (config.size === 0) return { config, ignored: [] }
  const usable = new Map(config)
  const ignored: string[] = []
  const leaveOut = (names: readonly string[], why: string): void => {
    for (const name of names) if (usable.delete(name)) ignored.push(`${name} is ignored: ${why}`)
  }
  leaveOut(readOnlyNames(config), 'it cannot change while the broker runs')
  leaveOut(bareSecurityNames(config), 'it needs the prefix of a listener')
  if (!perBroker) leaveOut(perBrokerNames(config), 'it cannot be the same for the whole cluster')
  for (const [name, text] of [...usable]) {
    const option = brokerOptionOf(name)
    const parsed = option === null ? null : parseValue(listenerBaseName(name) ?? name, option, text)
    if (parsed !== null && !parsed.ok) leaveOut([name], parsed.message)
  }
  return { config: usable, ignored }
}

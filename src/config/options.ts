import { autoBalanceOptions } from './broker-options/auto-balance.js'
import { groupsOptions } from './broker-options/groups.js'
import { consoleOptions, httpOptions } from './broker-options/http.js'
import { kraftOptions } from './broker-options/kraft.js'
import { logOptions } from './broker-options/log.js'
import { metadataOptions } from './broker-options/metadata.js'
import { metricsOptions } from './broker-options/metrics.js'
import { networkOptions } from './broker-options/network.js'
import { noWaitingOptions } from './broker-options/no-waiting.js'
import { oauthOptions } from './broker-options/oauth.js'
import { quorumOptions } from './broker-options/quorum.js'
import { quotaOptions } from './broker-options/quota.js'
import { registryOptions } from './broker-options/registry.js'
import { replicationOptions, throttleOptions } from './broker-options/replication.js'
import { saslOptions, securityOptions } from './broker-options/sasl.js'
import { serverOptions } from './broker-options/server.js'
import { shareCoordinatorOptions } from './broker-options/share-coordinator.js'
import { shareStreamsGroupsOptions } from './broker-options/share-streams-groups.js'
import { sslOptions } from './broker-options/ssl.js'
import { tieredOptions } from './broker-options/tiered.js'
import { transactionOptions } from './broker-options/transaction.js'
import { clientMetricsOptions } from './client-metrics-options.js'
import { groupOptions } from './group-options.js'
import type { AnyOption, OptionScope, OptionTable, ValueOfOption } from './option.js'
import { topicOptions } from './topic-options.js'

type Merged<Tables> = Tables extends [infer First, ...infer Rest] ? First & Merged<Rest> : unknown

/** Merges tables into an object without a prototype, which V8 fills much faster than an object literal with spreads. */
function mergeTables<Tables extends OptionTable[]>(...tables: Tables): Merged<Tables> {
  return Object.assign(Object.create(null), ...tables)
}

/**
 * All broker options, in the order in which Kafka declares them. DescribeConfigs uses this order for options in the
 * same hash bucket.
 */
export const brokerOptions = mergeTables(
  tieredOptions,
  serverOptions,
  kraftOptions,
  metadataOptions,
  networkOptions,
  replicationOptions,
  groupsOptions,
  shareStreamsGroupsOptions,
  logOptions,
  shareCoordinatorOptions,
  transactionOptions,
  quorumOptions,
  metricsOptions,
  quotaOptions,
  securityOptions,
  sslOptions,
  saslOptions,
  oauthOptions,
  throttleOptions,
  consoleOptions,
  httpOptions,
  registryOptions,
  noWaitingOptions,
  autoBalanceOptions,
)

type BrokerOptions = typeof brokerOptions

export type BrokerOptionName = keyof BrokerOptions

/** The parsed values of all broker options by name. */
export type BrokerValues = { readonly [N in BrokerOptionName]: ValueOfOption<BrokerOptions[N]> }

/** The parsed values of all topic options by name. */
export type TopicValues = { readonly [N in keyof typeof topicOptions]: ValueOfOption<(typeof topicOptions)[N]> }

const TABLES: Readonly<Record<OptionScope, OptionTable>> = {
  broker: brokerOptions,
  topic: topicOptions,
  group: groupOptions,
  'client-metrics': clientMetricsOptions,
}

export function optionsOf(scope: OptionScope): OptionTable {
  return TABLES[scope]
}

export function findOption(scope: OptionScope, name: string): AnyOption | null {
  const table = TABLES[scope]
  return Object.hasOwn(table, name) ? (table[name] as AnyOption) : null
}

const LISTENER_OPTION = /^listener\.name\.[^.]*\.(.*)$/

/** Listener options whose name also contains a mechanism: listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config. */
const MECHANISM_OPTIONS = [
  'sasl.jaas.config',
  'sasl.login.callback.handler.class',
  'sasl.login.class',
  'sasl.server.callback.handler.class',
  'connections.max.reauth.ms',
]

/** Listener options that can also be set for the whole cluster. */
export const CLUSTER_WIDE_LISTENER_OPTIONS = ['max.connections', 'max.connection.creation.rate', 'num.network.threads']

/** The prefix of the options that are set for one listener. */
export function listenerPrefix(listenerName: string): string {
  return `listener.name.${listenerName.toLowerCase()}.`
}

/** The part of a name after `listener.name.<listener>.`, or null if it has no such prefix. */
export function listenerBaseName(name: string): string | null {
  return LISTENER_OPTION.exec(name)?.[1] ?? null
}

/**
 * Returns all names that set a broker option, highest precedence first. These are its variants in other units
 * (log.retention.ms, .minutes, .hours), or a listener's option followed by the general one.
 */
export function brokerSynonyms(name: string): readonly string[] {
  const synonyms = findOption('broker', name)?.synonyms
  if (synonyms !== undefined && synonyms.length > 0) return synonyms
  const base = listenerBaseName(name)
  if (base === null) return [name]
  return [name, MECHANISM_OPTIONS.find(option => base.endsWith(option)) ?? base]
}

/** Looks up a broker option's definition. `listener.name.<listener>.<option>` has the definition of `<option>`. */
export function brokerOptionOf(name: string): AnyOption | null {
  const exact = findOption('broker', name)
  if (exact !== null) return exact
  for (const synonym of brokerSynonyms(name)) {
    const option = findOption('broker', synonym)
    if (option !== null) return option
  }
  // Any SASL option may also have a mechanism prefix, such as "plain." in listener.name.x.plain.sasl.*. Strip it.
  const ofMechanism = /^[^.]+\.(sasl\..*)$/.exec(listenerBaseName(name) ?? '')
  return ofMechanism === null ? null : findOption('broker', ofMechanism[1]!)
}

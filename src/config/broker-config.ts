import { checkBrokerValues } from './broker-checks.js'
import { retentionMsOf, rollJitterMsOf, rollMsOf } from './durations.js'
import { type ConfigMap, EMPTY_CONFIG, overlay, usableLayer } from './layers.js'
import type { Endpoint, SecurityProtocol } from './listeners.js'
import type { TypedValue } from './option.js'
import {
  type BrokerOptionName,
  type BrokerValues,
  brokerOptionOf,
  brokerOptions,
  findOption,
  listenerPrefix,
} from './options.js'
import { clientMessage } from './problem.js'
import { type HostPort, validValue } from './values.js'

/** A voter of a static controller quorum. */
export interface QuorumVoter extends HostPort {
  readonly nodeId: number
}

/** Identity and addresses of a node. They come from the static configuration and never change. */
export interface NodeConfig {
  readonly nodeId: number
  readonly roles: { readonly broker: boolean; readonly controller: boolean }
  /** All entries of `listeners`, in their order. */
  readonly listeners: readonly Endpoint[]
  /** The entries of `listeners` for clients and brokers. */
  readonly brokerListeners: readonly Endpoint[]
  /** The entries of `listeners` at which controllers and brokers reach this controller. */
  readonly controllerListeners: readonly Endpoint[]
  /** True if a controller listener was written without a host, but is bound to loopback. See `confineController`. */
  readonly isControllerConfined?: boolean
  /** The addresses in Metadata responses. Port 0 stands for the port to which that listener is actually bound. */
  readonly advertisedListeners: readonly Endpoint[]
  /** The addresses at which other nodes can reach this controller, as published in its registration. */
  readonly advertisedControllerListeners: readonly Endpoint[]
  /** The security protocol of each listener name, including listeners that only other nodes have. */
  readonly securityProtocols: ReadonlyMap<string, SecurityProtocol>
  readonly interBrokerListenerName: string
  /** The names of the controller listeners. This node uses the first to reach controllers. */
  readonly controllerListenerNames: readonly string[]
  /** The voters of a static quorum. Empty for a dynamic quorum, whose voters are in the metadata log. */
  readonly quorumVoters: readonly QuorumVoter[]
  readonly quorumBootstrapServers: readonly HostPort[]
  readonly logDirs: readonly string[]
  readonly metadataLogDir: string
  readonly rack: string | null
}

/** The log directories and the metadata log directory, each once. */
export function directoriesOf({ logDirs, metadataLogDir }: NodeConfig): string[] {
  return [...new Set([...logDirs, metadataLogDir])]
}

/** The configuration after a change of dynamic options, and the options that were ignored. */
export interface AppliedConfig {
  readonly config: BrokerConfig
  /** One log line for each ignored option. */
  readonly ignored: readonly string[]
}

type ValueTable = Record<string, TypedValue>

let defaults: ValueTable | null = null
let defaultEntries: [string, TypedValue][] | null = null

/** Creates an object without a prototype. V8 stores it as a hash table, instead of making a hidden class per option. */
const newTable = (): ValueTable => Object.create(null)

function defaultValues(): ValueTable {
  if (defaults !== null) return defaults
  defaults = newTable()
  for (const name in brokerOptions) {
    const option = brokerOptions[name as BrokerOptionName]
    defaults[name] = validValue(name, option, option.defaultText)?.value ?? null
  }
  return defaults
}

/** Parses the values and fills in defaults. An invalid value silently becomes the default, so validate first. */
export function parseBrokerValues(effective: ConfigMap): BrokerValues {
  // `Object.assign` takes three times as long, because it sorts the keys of the hash table in each call.
  defaultEntries ??= Object.entries(defaultValues())
  const values = newTable()
  for (const [name, value] of defaultEntries) values[name] = value
  for (const [name, text] of effective) {
    const parsed = validValue(name, findOption('broker', name), text)
    if (parsed !== null) values[name] = parsed.value
  }
  return values as unknown as BrokerValues
}

/**
 * The options of a broker at one moment. Immutable: a dynamic change creates a new one. Precedence: this broker's
 * dynamic options, the cluster's dynamic options, the static configuration, defaults.
 */
export class BrokerConfig {
  readonly node: NodeConfig
  /** The static configuration, with both node.id and broker.id. */
  readonly staticConfig: ConfigMap
  /** The valid dynamic options of the cluster. */
  readonly clusterConfig: ConfigMap
  /** The valid dynamic options of this broker. */
  readonly brokerConfig: ConfigMap
  /** All layers combined, including unknown options and those of single listeners. */
  readonly effective: ConfigMap
  /** The parsed value of every option. */
  readonly values: BrokerValues

  private constructor(node: NodeConfig, staticConfig: ConfigMap, clusterConfig: ConfigMap, brokerConfig: ConfigMap) {
    this.node = node
    this.staticConfig = staticConfig
    this.clusterConfig = clusterConfig
    this.brokerConfig = brokerConfig
    this.effective = overlay(staticConfig, clusterConfig, brokerConfig)
    this.values = parseBrokerValues(this.effective)
  }

  /** Creates a configuration without dynamic options. `staticConfig` must already be validated. */
  static ofStatic(node: NodeConfig, staticConfig: ConfigMap): BrokerConfig {
    return new BrokerConfig(node, staticConfig, EMPTY_CONFIG, EMPTY_CONFIG)
  }

  get<N extends BrokerOptionName>(name: N): BrokerValues[N] {
    return this.values[name]
  }

  /** Whether a number differs from its default. A default that is only written down has no other meaning. */
  isChanged(name: BrokerOptionName): boolean {
    return this.values[name] !== defaultValues()[name]
  }

  /** The value for one listener: `listener.name.<listener>.<name>` if it is set, otherwise the broker's value. */
  getForListener<N extends BrokerOptionName>(listenerName: string, name: N): BrokerValues[N] {
    const full = listenerPrefix(listenerName) + name
    const text = this.effective.get(full)
    const parsed = text === undefined ? null : validValue(name, brokerOptionOf(full), text)
    return parsed === null ? this.values[name] : (parsed.value as BrokerValues[N])
  }

  /** Age at which a segment is rolled, in ms. */
  get logRollMs(): number {
    return rollMsOf(this.values)
  }

  /** The maximum random jitter that is subtracted from the segment roll time, in ms. */
  get logRollJitterMs(): number {
    return rollJitterMsOf(this.values)
  }

  /** Age at which records are deleted, in ms; -1 for never. */
  get logRetentionMs(): number {
    return retentionMsOf(this.values)
  }

  /** Time after which a log is flushed, in ms; Infinity for never. */
  get logFlushIntervalMs(): number {
    return this.values['log.flush.interval.ms'] ?? this.values['log.flush.scheduler.interval.ms']
  }

  /**
   * Returns a copy with new dynamic options. Invalid options are ignored. If a new value conflicts with other options,
   * that option keeps its current value, while the remaining changes still take effect.
   */
  withDynamic(clusterConfig: ConfigMap, brokerConfig: ConfigMap): AppliedConfig {
    const cluster = usableLayer(clusterConfig, false)
    const broker = usableLayer(brokerConfig, true)
    const ignored = [...cluster.ignored, ...broker.ignored]
    const next = new BrokerConfig(this.node, this.staticConfig, cluster.config, broker.config)
    if (checkBrokerValues(next.values).length === 0) return { config: next, ignored }
    const consistent = this.#withConsistentPartOf(next)
    return { config: consistent.config, ignored: [...ignored, ...consistent.ignored] }
  }

  /**
   * Applies as many of the changes in `next` as keep the options consistent, one change at a time. A change may depend
   * on another, so refused changes are retried until a round makes no progress.
   */
  #withConsistentPartOf(next: BrokerConfig): AppliedConfig {
    const cluster = new Map(next.clusterConfig)
    const broker = new Map(next.brokerConfig)
    const changes = [...undoChanges(cluster, this.clusterConfig), ...undoChanges(broker, this.brokerConfig)]
    const refused = new Map(changes.map(change => [change, '']))
    for (let count = Infinity; refused.size < count;) {
      count = refused.size
      for (const change of refused.keys()) {
        const { layer, name, before, after } = change
        setOrDelete(layer, name, after)
        const [problem] = checkBrokerValues(parseBrokerValues(overlay(this.staticConfig, cluster, broker)))
        if (problem === undefined) refused.delete(change)
        else {
          refused.set(change, `the change of ${name} is not applied: ${clientMessage(problem)}`)
          setOrDelete(layer, name, before)
        }
      }
    }
    return { config: new BrokerConfig(this.node, this.staticConfig, cluster, broker), ignored: [...refused.values()] }
  }
}

/** The change of one option in a dynamic layer. Undefined means that the option is not set. */
interface LayerChange {
  readonly layer: Map<string, string>
  readonly name: string
  readonly before: string | undefined
  readonly after: string | undefined
}

/**
 * Resets the options in `layer` to their values in `current`, and returns the changes that it undid. Per-listener and
 * unknown options keep their new values, because they cannot conflict with other options.
 */
function undoChanges(layer: Map<string, string>, current: ConfigMap): readonly LayerChange[] {
  const changes = [...new Set([...layer.keys(), ...current.keys()])]
    .map(name => ({ layer, name, before: current.get(name), after: layer.get(name) }))
    .filter(({ name, before, after }) => before !== after && findOption('broker', name) !== null)
  for (const { name, before } of changes) setOrDelete(layer, name, before)
  return changes
}

function setOrDelete(layer: Map<string, string>, name: string, value: string | undefined): void {
  if (value === undefined) layer.delete(name)
  else layer.set(name, value)
}

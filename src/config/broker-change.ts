import { AUTHORIZER_OPTIONS } from './authorizer.js'
import { checkBrokerValues } from './broker-checks.js'
import { type BrokerConfig, parseBrokerValues } from './broker-config.js'
import { inHashOrder, trimText } from './java-text.js'
import { bareSecurityNames, type ConfigMap, overlay, perBrokerNames, readOnlyNames } from './layers.js'
import { type BrokerOptionName, type BrokerValues, brokerOptionOf, brokerOptions, listenerBaseName } from './options.js'
import { clientMessage } from './problem.js'
import { optionWithVariable } from './providers.js'
import { readNode } from './start.js'
import { retentionChangeProblem } from './tiering/remote-retention.js'
import { isKnownClass, parseValue, splitList } from './values.js'

/**
 * Validates dynamic broker options. Returns Kafka's INVALID_REQUEST message, or null if they are valid.
 *
 * `proposed` is the complete new set of dynamic options, for one broker (`perBroker`) or for the cluster. Pass null as
 * `broker` if the options are for another broker; they are then not checked against the rest of its configuration.
 */
export function checkBrokerChange(proposed: ConfigMap, perBroker: boolean, broker: BrokerConfig | null): string | null {
  return (
    namesProblem(
      readOnlyNames(proposed).filter(name => !AUTHORIZER_OPTIONS.includes(name)),
      'Cannot update these configs dynamically',
    ) ??
    namesProblem(
      bareSecurityNames(proposed),
      'These security configs can be dynamically updated only per-listener using the listener prefix',
    ) ??
    typesProblem(proposed) ??
    (perBroker
      ? null
      : namesProblem(
          perBrokerNames(proposed),
          'Cannot update these configs at default cluster level, broker id must be specified',
        )) ??
    (broker === null ? null : outcomeProblem(proposed, perBroker, broker))
  )
}

/** Returns an error if a dynamic option uses a config provider, as in ${file:...}. Only static options may. */
export function variableProblem(options: ConfigMap, staticConfig: ConfigMap): string | null {
  const option = optionWithVariable(options, staticConfig)
  return option === undefined
    ? null
    : `${option}: variables of config.providers work only in configs that are set at start`
}

function namesProblem(names: readonly string[], message: string): string | null {
  return names.length === 0 ? null : `${message}: [${inHashOrder(names).join(', ')}]`
}

const DECLARED_ORDER = new Map(Object.keys(brokerOptions).map((name, index) => [name, index]))

/** The error for the first invalid value, in the order in which the options are declared. */
function typesProblem(proposed: ConfigMap): string | null {
  const base = (name: string): string => listenerBaseName(name) ?? name
  const order = (name: string): number => DECLARED_ORDER.get(base(name)) ?? 0
  for (const [name, text] of [...proposed].sort(([a], [b]) => order(a) - order(b))) {
    const option = brokerOptionOf(name)
    if (option === null) continue
    if (option.rule?.rule === 'list') {
      // A dynamic broker option must not have duplicate list entries, unlike static options and topic options.
      const entries = splitList(trimText(text))
      if (new Set(entries).size < entries.length) return `Configuration '${base(name)}' values must not be duplicated.`
    }
    const parsed = parseValue(base(name), option, text)
    if (!parsed.ok) return parsed.message
  }
  return null
}

/** The error if the resulting configuration would be invalid, or if a value would change by too much at once. */
function outcomeProblem(proposed: ConfigMap, perBroker: boolean, broker: BrokerConfig): string | null {
  const effective = perBroker
    ? overlay(broker.staticConfig, broker.clusterConfig, proposed)
    : overlay(broker.staticConfig, proposed, broker.brokerConfig)
  const values = parseBrokerValues(effective)
  // Report only problems that this change introduces. An existing one, such as a listener setting that was stored
  // through another node and is invalid here, must not block unrelated changes.
  const known = readNode(broker.values, broker.effective).problems.map(clientMessage)
  const problems = [...checkBrokerValues(values), ...readNode(values, effective).problems].map(clientMessage)
  const problem = problems.find(message => !known.includes(message))
  if (problem !== undefined) return problem
  const step =
    connectionsProblem(broker, values, effective) ??
    threadsProblem(broker, values, proposed) ??
    cleanerThreadsProblem(broker.values['log.cleaner.threads'], values['log.cleaner.threads']) ??
    retentionChangeProblem(broker.values, values) ??
    metricReportersProblem(broker.values, values)
  return step === null ? null : componentRefusal(step)
}

/** Adds the wording that Kafka puts around the error when a broker component rejects a dynamic change. */
export function componentRefusal(message: string): string {
  const refusal = `org.apache.kafka.common.config.ConfigException: ${message}`
  return `Invalid value ${refusal} for configuration Invalid dynamic configuration`
}

/** These limits must not drop to 0 while the broker runs, because a listener would refuse all connections. */
const CONNECTION_OPTIONS = ['max.connections', 'max.connection.creation.rate'] as const

function connectionsProblem(broker: BrokerConfig, values: BrokerValues, effective: ConfigMap): string | null {
  const limit = (config: ConfigMap, all: BrokerValues, listener: string, option: (typeof CONNECTION_OPTIONS)[number]) =>
    Number(config.get(`listener.name.${listener.toLowerCase()}.${option}`) ?? all[option])
  for (const { name } of broker.node.brokerListeners) {
    for (const option of CONNECTION_OPTIONS) {
      const after = limit(effective, values, name, option)
      if (after <= 0 && after !== limit(broker.effective, broker.values, name, option))
        return `Invalid ${option} ${after}`
    }
  }
  return null
}

/** The sizes of thread pools. As in Kafka, one change can at most double or halve them. */
const THREAD_OPTIONS: readonly BrokerOptionName[] = [
  'num.io.threads',
  'num.replica.fetchers',
  'num.recovery.threads.per.data.dir',
  'background.threads',
  'num.network.threads',
  'remote.log.reader.threads',
  'remote.log.manager.copier.thread.pool.size',
  'remote.log.manager.expiration.thread.pool.size',
  'remote.log.manager.follower.thread.pool.size',
]

function threadsProblem(broker: BrokerConfig, values: BrokerValues, proposed: ConfigMap): string | null {
  for (const option of THREAD_OPTIONS) {
    const problem = threadStepProblem(option, broker.values[option] as number, values[option] as number)
    if (problem !== null) return problem
  }
  const networkThreads = 'num.network.threads'
  for (const [name, text] of proposed) {
    if (listenerBaseName(name) !== networkThreads) continue
    const before = broker.effective.get(name)
    const count = before === undefined ? broker.values[networkThreads] : Number(before)
    const problem = threadStepProblem(networkThreads, count, Number(text))
    if (problem !== null) return problem
  }
  return null
}

function threadStepProblem(option: string, before: number, after: number): string | null {
  const failed = `Dynamic thread count update validation failed for ${option}=${after}`
  if (after <= 0) return `${failed}, value should be at least 1`
  if (after < Math.trunc(before / 2)) return `${failed}, value should be at least half the current value ${before}`
  if (after > before * 2) return `${failed}, value should not be greater than double the current value ${before}`
  return null
}

function cleanerThreadsProblem(before: number, after: number): string | null {
  if (after < Math.trunc(before / 2)) {
    return `Log cleaner threads cannot be reduced to less than half the current value ${before}`
  }
  if (after > before * 2)
    return `Log cleaner threads cannot be increased to more than double the current value ${before}`
  return null
}

function metricReportersProblem(before: BrokerValues, after: BrokerValues): string | null {
  const known = before['metric.reporters']
  if (after['metric.reporters'].every(name => isKnownClass(name) || known.includes(name))) return null
  return (
    'Validation of dynamic config update of Set(metric.reporters) failed with class class ' +
    'kafka.server.DynamicMetricsReporters'
  )
}

import { checkBrokerChange } from './broker-change.js'
import type { BrokerConfig } from './broker-config.js'
import { isInt } from './java-text.js'
import { type ConfigMap, usableLayer } from './layers.js'
import type { OptionScope } from './option.js'
import { findOption } from './options.js'
import { MIN_ISR } from './replica-defaults.js'
import {
  untieringProblem,
  validateClientMetricsConfigs,
  validateGroupConfigs,
  validateTopicConfigs,
} from './resource-checks.js'

/** The errors of an invalid change of options. */
export type ConfigErrorName = 'INVALID_CONFIG' | 'INVALID_REQUEST' | 'INVALID_TOPIC_EXCEPTION' | 'UNKNOWN_SERVER_ERROR'

export interface AlterError {
  readonly name: ConfigErrorName
  readonly message: string | null
}

/** One operation of IncrementalAlterConfigs: 0 sets, 1 deletes, 2 appends to a list, 3 subtracts from a list. */
export interface ConfigOperation {
  readonly name: string
  readonly configOperation: number
  readonly value: string | null
}

export const OPERATIONS = { set: 0, delete: 1, append: 2, subtract: 3 } as const

/** One option in AlterConfigs and CreateTopics. */
export interface NamedValue {
  readonly name: string
  readonly value: string | null
}

/** The result of a change: the new options, or an error. */
export type Altered =
  | {
      readonly ok: true
      /** All dynamic options of the resource after the change. */
      readonly config: ConfigMap
      /** The changed options. Null deletes an option. */
      readonly changes: readonly NamedValue[]
    }
  | { readonly ok: false; readonly error: AlterError }

/** The resource to change. */
export interface AlterTarget {
  readonly scope: OptionScope
  /** The name in the request: a topic, group, subscription or node id; empty for the whole cluster. */
  readonly resourceName: string
  /** Why `resourceName` is not a legal topic name. Unset if it is legal, or if the resource is not a topic. */
  readonly topicNameProblem?: string | null
  /** The current dynamic options of the resource in the metadata log. */
  readonly current: ConfigMap
  /** The configuration of the broker that validates the change. */
  readonly broker: BrokerConfig
  /** Whether the options belong to another broker. If so, they cannot be checked against its static configuration. */
  readonly isOfOtherBroker?: boolean
  /** Whether eligible leader replicas are enabled. If so, min.insync.replicas cannot be set per broker. */
  readonly eligibleLeaderReplicas: boolean
}

/** The INVALID_REQUEST message for a resource that occurs more than once in a request. */
export const DUPLICATE_RESOURCE = 'Each resource must appear at most once.'

/** The longest value in bytes, as in Kafka. */
const VALUE_BYTES_MAX = 32_767

const RESOURCE_SCOPES: Readonly<Record<number, OptionScope>> = {
  2: 'topic',
  4: 'broker',
  16: 'client-metrics',
  32: 'group',
}

/** Maps a config resource type code to its option scope. Returns null for other codes, such as BROKER_LOGGER. */
export function scopeOfResourceType(resourceType: number): OptionScope | null {
  return RESOURCE_SCOPES[resourceType] ?? null
}

export function unknownResourceType(resourceType: number): AlterError {
  return invalidRequest(`Unknown resource type ${resourceType}`)
}

function invalidRequest(message: string): AlterError {
  return { name: 'INVALID_REQUEST', message }
}

function invalidConfig(message: string): AlterError {
  return { name: 'INVALID_CONFIG', message }
}

function refused(error: AlterError): Altered {
  return { ok: false, error }
}

/** Applies IncrementalAlterConfigs to one resource. The caller checks afterwards whether a topic exists. */
export function alterIncrementally(target: AlterTarget, operations: readonly ConfigOperation[]): Altered {
  // Report errors in Kafka's order: a wrong broker id, then invalid operations, then any other bad resource name.
  const malformed = entriesProblem(operations) ?? brokerProblem(target)
  if (malformed !== null) return refused(malformed)
  const applied = applyIncremental(target.scope, target.current, operations)
  if (!applied.ok) return applied
  const misnamed = nameProblem(target)
  if (misnamed !== null) return refused(misnamed)
  return checked(target, applied.config, applied.changes)
}

/** Applies AlterConfigs to one resource: the given options replace all current ones. */
export function alterLegacy(target: AlterTarget, given: readonly NamedValue[]): Altered {
  const malformed = entriesProblem(given) ?? brokerProblem(target) ?? nameProblem(target)
  if (malformed !== null) return refused(malformed)
  const config = new Map<string, string>()
  for (const { name, value } of given) if (value !== null) config.set(name, value)
  const set = [...config].filter(([name, value]) => isChange(target.scope, target.current.get(name), value))
  const deleted = [...target.current.keys()].filter(name => !config.has(name))
  const changes = [
    ...set.map(([name, value]): NamedValue => ({ name, value })),
    ...deleted.map((name): NamedValue => ({ name, value: null })),
  ]
  return checked(target, config, changes)
}

/** Validates the options given for a new topic. If a name occurs twice, the last value wins. */
export function configsOfNewTopic(broker: BrokerConfig, given: readonly NamedValue[]): Altered {
  const missing = given.filter(({ value }) => value === null).map(({ name }) => name)
  if (missing.length > 0) {
    return refused(invalidConfig(`Null value not supported for topic configs: ${missing.join(',')}`))
  }
  const config = new Map(given.map(({ name, value }) => [name, value as string]))
  const problem = tooLongProblem(config) ?? validateTopicConfigs(config, broker)
  if (problem !== null) return refused(invalidConfig(problem))
  return { ok: true, config, changes: [...config].map(([name, value]) => ({ name, value })) }
}

/** The error for duplicate names and missing values, which are invalid for any resource; null if there are none. */
export function entriesProblem(
  entries: readonly (NamedValue & { readonly configOperation?: number })[],
): AlterError | null {
  const names = entries.map(({ name }) => name)
  if (new Set(names).size < names.length) return invalidRequest('Error due to duplicate config keys')
  const missing = entries.filter(
    ({ configOperation, value }) => value === null && configOperation !== OPERATIONS.delete,
  )
  if (missing.length === 0) return null
  return invalidRequest(`Null value not supported for : ${missing.map(({ name }) => name).join(', ')}`)
}

function nameProblem({ scope, resourceName, topicNameProblem = null }: AlterTarget): AlterError | null {
  if (scope === 'topic' && resourceName === '') return invalidRequest('Default topic resources are not allowed.')
  if (scope === 'group' && resourceName === '') return invalidRequest('Default group resources are not allowed.')
  if (scope === 'client-metrics' && resourceName === '') return invalidRequest("Subscription name can't be empty")
  if (scope !== 'topic' || topicNameProblem === null) return null
  return { name: 'INVALID_TOPIC_EXCEPTION', message: topicNameProblem }
}

function brokerProblem({ scope, resourceName, broker }: AlterTarget): AlterError | null {
  if (scope !== 'broker' || resourceName === '') return null
  if (!isInt(resourceName)) {
    return invalidRequest(`Node id must be an integer, but it is: ${resourceName}`)
  }
  const nodeId = broker.node.nodeId
  if (Number(resourceName) === nodeId) return null
  return invalidRequest(`Unexpected broker id, expected ${nodeId}, but received ${resourceName}`)
}

/** Applies operations to the dynamic options of a resource, without validating the result. */
export function applyIncremental(
  scope: OptionScope,
  current: ConfigMap,
  operations: readonly ConfigOperation[],
): Altered {
  const config = new Map(current)
  const changes: NamedValue[] = []
  for (const operation of operations) {
    const { name, configOperation } = operation
    const error = operationProblem(scope, name, configOperation)
    if (error !== null) return refused(error)
    const value = newValueOf(scope, current, operation)
    if (value === null) config.delete(name)
    else config.set(name, value)
    if (isChange(scope, current.get(name), value)) changes.push({ name, value })
  }
  return { ok: true, config, changes }
}

/** Whether a value counts as changed. Broker options always do, so that setting one again reloads certificates. */
function isChange(scope: OptionScope, before: string | undefined, after: string | null): boolean {
  return scope === 'broker' || (before ?? null) !== after
}

function newValueOf(scope: OptionScope, current: ConfigMap, operation: ConfigOperation): string | null {
  const { name, configOperation, value } = operation
  if (configOperation === OPERATIONS.set) return value
  if (configOperation === OPERATIONS.delete) return null
  const before = splitParts(current.get(name) ?? findOption(scope, name)?.defaultText ?? '')
  const parts = javaSplit(value ?? '')
  const after = configOperation === OPERATIONS.append ? appended(scope, before, parts) : subtracted(before, parts)
  return after.join(',')
}

function operationProblem(scope: OptionScope, name: string, operation: number): AlterError | null {
  if (operation === OPERATIONS.set || operation === OPERATIONS.delete) return null
  if (operation === OPERATIONS.append) return listProblem(scope, name, 'append')
  if (operation === OPERATIONS.subtract) return listProblem(scope, name, 'subtract')
  if (scope === 'broker') return invalidRequest(`Unknown operations type ${operation}`)
  return { name: 'UNKNOWN_SERVER_ERROR', message: null }
}

function listProblem(scope: OptionScope, name: string, operation: 'append' | 'subtract'): AlterError | null {
  const option = findOption(scope, name)
  if (scope === 'broker') {
    if (option === null || option.dynamicOnly) return invalidConfig(`Unknown config name: ${name}`)
    if (option.type === 'LIST') return null
    return invalidConfig(`Config value ${operation} is not allowed for config key: ${name}`)
  }
  if (scope === 'topic' && option?.type === 'LIST') return null
  return invalidConfig(`Can't ${operation.toUpperCase()} to key ${name} because its type is not LIST.`)
}

/** Splits at commas like Java's String.split, in which trailing commas add no entries. */
function javaSplit(text: string): string[] {
  return text.replace(/,+$/, '').split(',')
}

function splitParts(text: string): string[] {
  return text.split(',').filter(part => part !== '')
}

function appended(scope: OptionScope, before: readonly string[], parts: readonly string[]): readonly string[] {
  // For a broker option, keep duplicates within `parts`, so that validation refuses them. Otherwise drop them.
  const added = parts.filter(part => !before.includes(part))
  return [...before, ...(scope === 'broker' ? added : new Set(added))]
}

function subtracted(before: readonly string[], parts: readonly string[]): readonly string[] {
  const result = [...before]
  for (const part of parts) {
    const index = result.indexOf(part)
    if (index >= 0) result.splice(index, 1)
  }
  return result
}

function tooLongProblem(config: ConfigMap): string | null {
  if ([...config.values()].every(value => Buffer.byteLength(value) <= VALUE_BYTES_MAX)) return null
  return `The configuration value cannot be added because it exceeds the maximum value size of ${VALUE_BYTES_MAX} bytes.`
}

/** With ELR enabled, refuses to set min.insync.replicas for one broker or to delete the cluster-wide value. */
function minIsrProblem(target: AlterTarget, changes: readonly NamedValue[]): string | null {
  const change = changes.find(({ name }) => name === MIN_ISR)
  if (change === undefined || target.scope !== 'broker' || !target.eligibleLeaderReplicas) return null
  if (target.resourceName !== '') return `Broker-level ${MIN_ISR} cannot be altered while ELR is enabled.`
  return change.value === null ? `Cluster-level ${MIN_ISR} cannot be removed while ELR is enabled.` : null
}

/** Drops already stored options that this broker ignores as invalid, so that they do not block unrelated changes. */
function withoutStale(
  target: AlterTarget,
  config: ConfigMap,
  changes: readonly NamedValue[],
  perBroker: boolean,
): ConfigMap {
  const usable = usableOptions(target, perBroker)
  const changed = new Set(changes.map(({ name }) => name))
  return new Map([...config].filter(([name, value]) => changed.has(name) || usable.get(name) === value))
}

function usableOptions({ current, broker, isOfOtherBroker }: AlterTarget, perBroker: boolean): ConfigMap {
  if (isOfOtherBroker === true) return usableLayer(current, perBroker).config
  if (perBroker) return broker.withDynamic(broker.clusterConfig, current).config.brokerConfig
  return broker.withDynamic(current, broker.brokerConfig).config.clusterConfig
}

/** Validates the result of a change. */
function checked(target: AlterTarget, config: ConfigMap, changes: readonly NamedValue[]): Altered {
  if (target.scope === 'broker') {
    const perBroker = target.resourceName !== ''
    const problem = checkBrokerChange(
      withoutStale(target, config, changes, perBroker),
      perBroker,
      target.isOfOtherBroker === true ? null : target.broker,
    )
    if (problem !== null) return refused(invalidRequest(problem))
  }
  const problem = tooLongProblem(config) ?? minIsrProblem(target, changes)
  if (problem !== null) return refused(invalidConfig(problem))
  const error = resourceProblem(target, config)
  return error === null ? { ok: true, config, changes } : refused(error)
}

function resourceProblem(target: AlterTarget, config: ConfigMap): AlterError | null {
  if (target.scope === 'client-metrics') return validateClientMetricsConfigs(config)
  if (target.scope === 'broker') return null
  const validate = target.scope === 'topic' ? validateTopicConfigs : validateGroupConfigs
  const problem = validate(config, target.broker) ?? untieringProblem(target.current, config)
  return problem === null ? null : invalidConfig(problem)
}

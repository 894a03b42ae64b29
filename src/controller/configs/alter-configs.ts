import { ApiError, ErrorCode } from '#protocol/errors.js'
import { duplicatesIn } from '../../base/lists.js'
import {
  type AlterError,
  type Altered,
  type AlterTarget,
  alterIncrementally,
  alterLegacy,
  type ConfigOperation,
  DUPLICATE_RESOURCE,
  entriesProblem,
  type NamedValue,
  scopeOfResourceType,
  unknownResourceType,
} from '../../config/alter.js'
import type { OptionScope } from '../../config/option.js'
import { MIN_ISR, STORED_MIN_ISR_DEFAULT } from '../../config/replica-defaults.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import { configRecord } from '../../metadata/image-to-records.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { minIsrConfiguredRecord } from '../../metadata/replica-marks.js'
import { ALL_PERMISSIONS, type Permissions } from '../../security/acl/authorizer.js'
import { configDenial } from '../../security/acl/config-resources.js'
import { isCordoned, isElrEnabled } from '../cluster-view.js'
import {
  batchTooLargeError,
  type Command,
  type ControllerContext,
  type ItemError,
  itemError,
  NO_ERROR,
  toItemError,
  USER_RECORDS_MAX,
} from '../command.js'
import { topicNameProblem } from '../topic-name.js'
import { checkCopyChanges } from '../topics/copy-guard.js'
import { hasDefaultMinIsr, needsDefaultMinIsr } from '../topics/default-min-isr.js'
import { checkRegistryOptions } from '../topics/registry-guard.js'

/** The fields that AlterConfigs and IncrementalAlterConfigs share. */
export interface AlteredResource<Entry> {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly Entry[]
}

/** Computes the options of a resource after a change. */
export type Apply<Entry> = (target: AlterTarget, entries: readonly Entry[]) => Altered

export interface AlterResponse extends ItemError {
  readonly resourceType: number
  readonly resourceName: string
}

export interface AlterResult {
  readonly throttleTimeMs: number
  readonly responses: readonly AlterResponse[]
}

/**
 * The kind of listener that received the request. A broker accepts changes only to its own options and the cluster-wide
 * ones. A controller accepts changes for any broker, which has validated them before forwarding them.
 */
export type AskedNode = 'broker' | 'controller'

/** Handles IncrementalAlterConfigs. Each resource succeeds or fails independently. Results are in request order. */
export function incrementalAlterConfigs(
  resources: readonly AlteredResource<ConfigOperation>[],
  validateOnly: boolean,
  asked: AskedNode = 'broker',
  permissions: Permissions = ALL_PERMISSIONS,
): Command<AlterResult> {
  return alter(resources, validateOnly, asked, permissions, alterIncrementally)
}

/** AlterConfigs: replaces all options of a resource. */
export function legacyAlterConfigs(
  resources: readonly AlteredResource<NamedValue>[],
  validateOnly: boolean,
  asked: AskedNode = 'broker',
  permissions: Permissions = ALL_PERMISSIONS,
): Command<AlterResult> {
  return alter(resources, validateOnly, asked, permissions, alterLegacy)
}

/**
 * Whether this AlterConfigs deletes all options of a cordoned, fenced or unregistered broker. Any node accepts such a
 * request, so that the options can be deleted after the broker has left. Kafka allows it only while the broker is
 * registered. That is too early: without its `cordoned.log.dirs`, the broker could get new replicas.
 */
export function clearsLeavingBroker(
  { cluster, configs }: MetadataImage,
  { resourceType, resourceName, configs: entries }: AlteredResource<unknown>,
  apply: unknown,
): boolean {
  if (apply !== alterLegacy || resourceType !== ResourceType.BROKER || entries.length > 0) return false
  if (!/^\d+$/.test(resourceName) || configs.of(resourceType, resourceName).size === 0) return false
  const id = Number(resourceName)
  return (cluster.broker(id)?.fenced ?? true) || isCordoned(cluster, id)
}

function alter<Entry extends NamedValue>(
  resources: readonly AlteredResource<Entry>[],
  validateOnly: boolean,
  asked: AskedNode,
  permissions: Permissions,
  apply: Apply<Entry>,
): Command<AlterResult> {
  return context => {
    const duplicates = duplicatesIn(resources.map(resourceKey))
    const records: MetadataRecord[] = []
    const responses = resources.map(resource => {
      const { resourceType, resourceName } = resource
      const error = duplicates.has(resourceKey(resource))
        ? itemError(ErrorCode.INVALID_REQUEST, DUPLICATE_RESOURCE)
        : (checkPermission(permissions, resource, asked) ??
          alterOne(context, resource, asked, permissions, apply, records))
      return { ...error, resourceType, resourceName }
    })
    if (isElrEnabled(context.image)) for (const record of clearElrRecords(records)) records.push(record)
    if (records.length > USER_RECORDS_MAX) throw batchTooLargeError()
    return { records: validateOnly ? [] : records, response: { throttleTimeMs: 0, responses } }
  }
}

function checkPermission(
  permissions: Permissions,
  resource: AlteredResource<unknown>,
  asked: AskedNode,
): ItemError | null {
  const denial = configDenial(permissions, 'ALTER_CONFIGS', resource)
  // Omit the message when a broker denies a change of broker options, as Kafka does.
  const isOfBroker = asked === 'broker' && resource.resourceType === ResourceType.BROKER
  return denial !== null && isOfBroker ? itemError(denial.errorCode) : denial
}

export function resourceKey({ resourceType, resourceName }: Omit<AlteredResource<unknown>, 'configs'>): string {
  return `${resourceType}:${resourceName}`
}

function alterOne<Entry extends NamedValue>(
  context: ControllerContext,
  { resourceType, resourceName, configs }: AlteredResource<Entry>,
  asked: AskedNode,
  permissions: Permissions,
  apply: Apply<Entry>,
  records: MetadataRecord[],
): ItemError {
  const { image, config } = context
  const scope = scopeOfResourceType(resourceType)
  if (scope === null) return refused(entriesProblem(configs) ?? unknownResourceType(resourceType))

  const isClearing = clearsLeavingBroker(image, { resourceType, resourceName, configs }, apply)
  if (scope === 'broker' && asked === 'controller' && !isClearing) {
    const problem = brokerProblem(context, resourceName)
    if (problem !== null) return problem
  }

  const isOfOtherBroker = isClearing || (asked === 'controller' && isOtherNode(context, scope, resourceName))
  const target: AlterTarget = {
    scope,
    // For another broker's options, pass this node's id, because the validation accepts no other id.
    resourceName: isOfOtherBroker ? String(context.identity.nodeId) : resourceName,
    isOfOtherBroker,
    topicNameProblem: scope === 'topic' ? topicNameProblem(resourceName) : null,
    current: image.configs.of(resourceType, resourceName),
    broker: config,
    eligibleLeaderReplicas: isElrEnabled(image),
  }

  const altered = apply(target, configs)
  if (!altered.ok) return refused(altered.error)
  if (scope === 'topic' && image.topics.byName(resourceName) === undefined) {
    return itemError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `The topic '${resourceName}' does not exist.`)
  }

  let { changes } = altered
  try {
    if (scope === 'topic') {
      checkRegistryOptions(context, resourceName, altered.config)
      changes = checkCopyChanges(image, resourceName, changes, apply === alterLegacy, permissions)
      changes = keepDefaultMinIsr(context, resourceName, changes)
    }
  } catch (error) {
    if (error instanceof ApiError) return toItemError(error)
    throw error
  }

  for (const { name, value } of changes) {
    records.push(configRecord(resourceType, resourceName, name, value))
    if (scope !== 'broker' || resourceName !== '' || name !== MIN_ISR || value !== '1') continue
    // AlterConfigs must repeat every stored value, so only a new value shows that the user has chosen it.
    if (apply !== alterLegacy || target.current.get(name) !== value) records.push(minIsrConfiguredRecord())
  }
  return NO_ERROR
}

/** Returns the changes of a topic, in which a deletion of min.insync.replicas leads to the default instead of to 1. */
function keepDefaultMinIsr(context: ControllerContext, topic: string, changes: readonly NamedValue[]) {
  const { topics, configs } = context.image
  return changes.flatMap(change => {
    const isDeletion = change.name === MIN_ISR && change.value === null
    if (!isDeletion || !needsDefaultMinIsr(context, topics.byName(topic)!.partitions)) return change
    return hasDefaultMinIsr(configs.of(ResourceType.TOPIC, topic)) ? [] : { ...change, value: STORED_MIN_ISR_DEFAULT }
  })
}

function refused({ name, message }: AlterError): ItemError {
  return itemError(ErrorCode[name], message)
}

/** Checks that `name` is a registered node's id or the cluster default ''. Returns an error, or null. */
function brokerProblem({ image: { cluster } }: ControllerContext, name: string): ItemError | null {
  if (name === '') return null
  const id = /^[+-]?\d{1,10}$/.test(name) ? Number(name) : Number.NaN
  if (!(Math.abs(id) <= 0x7fffffff)) {
    return itemError(ErrorCode.INVALID_REQUEST, 'Unable to parse broker name as a base 10 number.')
  }
  if (id < 0) return itemError(ErrorCode.INVALID_REQUEST, 'Invalid negative broker ID.')
  if (cluster.brokers.has(id) || cluster.controllers.has(id)) return null
  return itemError(ErrorCode.BROKER_ID_NOT_REGISTERED, `No node with id ${id} found.`)
}

/** Whether `name` is the id of a registered node other than this one. */
function isOtherNode({ image, identity }: ControllerContext, scope: OptionScope, name: string): boolean {
  if (scope !== 'broker' || !/^\d{1,10}$/.test(name)) return false
  const id = Number(name)
  return id !== identity.nodeId && (image.cluster.brokers.has(id) || image.cluster.controllers.has(id))
}

/** Builds ClearElrRecords, because a new min.insync.replicas invalidates the ELR. The name '' means all topics. */
export function clearElrRecords(records: readonly MetadataRecord[]): readonly MetadataRecord[] {
  const topicNames = new Set<string>()
  for (const record of records) {
    if (record.type !== 'ConfigRecord' || record.value.name !== MIN_ISR) continue
    const { resourceType, resourceName } = record.value
    if (resourceType === ResourceType.TOPIC) topicNames.add(resourceName)
    else if (resourceType === ResourceType.BROKER && resourceName === '') topicNames.add('')
  }
  return [...topicNames].map(topicName => ({ type: 'ClearElrRecord', version: 0, value: { topicName } }))
}

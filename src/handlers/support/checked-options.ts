import { ErrorCode } from '#protocol/errors.js'
import type { ListenerKind } from '#protocol/schema.js'
import { duplicatesIn } from '../../base/lists.js'
import type { NamedValue } from '../../config/alter.js'
import { componentRefusal } from '../../config/broker-change.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { isElrEnabled } from '../../controller/cluster-view.js'
import { itemError } from '../../controller/command.js'
import type { AlteredResource, AlterResult, Apply } from '../../controller/configs/alter-configs.js'
import { ResourceType } from '../../metadata/image.js'
import { type Handler, permissionsOf } from '../../request/handler.js'
import type { OwnOptionsServices } from './own-options.js'

/** Why options cannot take effect, or null. */
export type OptionsProblem = string | null | Promise<string | null>

export interface CheckedOptionsServices extends OwnOptionsServices {
  /**
   * Checks changed options against the listeners, files and OAuth providers of this node.
   *
   * `next`: the resulting configuration of this node; null if the options belong to another node.
   */
  readonly checkOptions?: (changes: readonly NamedValue[], next: BrokerConfig | null) => OptionsProblem
}

/**
 * Wraps a handler that alters configs. The wrapper refuses broker options that cannot take effect, and passes the
 * remaining resources to `inner`. The controller cannot make this check, because it reads no files.
 */
export function withCheckedOptions<Services, Entry>(
  inner: Handler<Services>,
  apply: Apply<Entry>,
): Handler<Services & CheckedOptionsServices> {
  return {
    api: inner.api,
    handle: async (services, request: { readonly resources: readonly AlteredResource<Entry>[] }, context) => {
      // Skip a forwarded request, because the broker that forwarded it has made the check.
      const candidates = context.isForwarded || services.checkOptions === undefined ? [] : ofBrokers(request.resources)
      // Run no checks for an unauthorized client: the errors would reveal which files exist. `inner` refuses it anyway.
      const isAllowed = () => permissionsOf(services, inner.api, context).allows('ALTER_CONFIGS', 'CLUSTER')
      const checked = candidates.length > 0 && isAllowed() ? candidates : []
      const found = checked.map(resource => checkResource(services, resource, context.listenerKind, apply))
      // Avoid a needless `await`: it would let the connection's later requests overtake this one.
      const problems = found.some(problem => problem instanceof Promise) ? await Promise.all(found) : found

      const refused = new Map(checked.map((resource, at) => [resource, problems[at] as string | null]))
      const resources = request.resources.filter(resource => (refused.get(resource) ?? null) === null)
      if (resources.length === request.resources.length) return inner.handle(services, request, context)

      const result: AlterResult = await inner.handle(services, { ...request, resources }, context)
      let next = 0
      const responses = request.resources.map(resource => {
        const { resourceType, resourceName } = resource
        const problem = refused.get(resource) ?? null
        if (problem === null) return result.responses[next++]!
        return { ...itemError(ErrorCode.INVALID_REQUEST, componentRefusal(problem)), resourceType, resourceName }
      })
      return { ...result, responses }
    },
  }
}

/** Selects the BROKER resources. Skips any that the request names twice, because the controller refuses those. */
function ofBrokers<Entry>(resources: readonly AlteredResource<Entry>[]): readonly AlteredResource<Entry>[] {
  const brokers = resources.filter(({ resourceType }) => resourceType === ResourceType.BROKER)
  const duplicates = duplicatesIn(brokers.map(({ resourceName }) => resourceName))
  return brokers.filter(({ resourceName }) => !duplicates.has(resourceName))
}

function checkResource<Entry>(
  { metadata: { image }, config, checkOptions }: CheckedOptionsServices,
  { resourceType, resourceName, configs }: AlteredResource<Entry>,
  listenerKind: ListenerKind,
  apply: Apply<Entry>,
): OptionsProblem {
  const broker = config()
  const ownName = String(broker.node.nodeId)
  const isOfOtherBroker = resourceName !== '' && resourceName !== ownName
  // Skip the check: a broker listener refuses changes to another node's options anyway.
  if (isOfOtherBroker && listenerKind === 'broker') return null

  const current = image.configs.of(resourceType, resourceName)
  const target = {
    scope: 'broker',
    current,
    broker,
    isOfOtherBroker,
    eligibleLeaderReplicas: isElrEnabled(image),
  } as const
  const altered = apply({ ...target, resourceName: isOfOtherBroker ? ownName : resourceName }, configs)
  if (!altered.ok) return null

  // AlterConfigs resends every option, so skip those whose value is unchanged. But always check a key store or trust
  // store location, because setting it again reloads the file.
  const changes = altered.changes.filter(
    ({ name, value }) => value !== current.get(name) || name.endsWith('store.location'),
  )

  if (isOfOtherBroker) return checkOptions!(changes, null)
  const [cluster, own] =
    resourceName === '' ? [altered.config, broker.brokerConfig] : [broker.clusterConfig, altered.config]
  return checkOptions!(changes, broker.withDynamic(cluster, own).config)
}

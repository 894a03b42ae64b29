import { ErrorCode } from '#protocol/errors.js'
import { duplicatesIn } from '../../base/lists.js'
import { type AlterTarget, DUPLICATE_RESOURCE } from '../../config/alter.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { isElrEnabled } from '../../controller/cluster-view.js'
import { type ItemError, itemError } from '../../controller/command.js'
import {
  type AlteredResource,
  type AlterResponse,
  type AlterResult,
  type Apply,
  clearsLeavingBroker,
  resourceKey,
} from '../../controller/configs/alter-configs.js'
import type { PublishedMetadata } from '../../metadata/delta.js'
import { ResourceType } from '../../metadata/image.js'
import type { Permissions } from '../../security/acl/authorizer.js'
import type { SplitRequest } from './forwarded.js'

/** What a broker needs to validate changes of its own options. */
export interface OwnOptionsServices {
  readonly metadata: PublishedMetadata
  readonly config: () => BrokerConfig
}

interface AlterRequest<Entry> {
  readonly resources: readonly AlteredResource<Entry>[]
}

/**
 * Splits a config change request into a part for the controller and a part for this node. Changes to this broker's
 * options or to the cluster-wide defaults are validated here, because the controller does not know this broker's static
 * configuration. Invalid changes are refused without being forwarded.
 *
 * `apply` computes a resource's options after the change.
 */
export function splitOptions<Entry>(
  request: AlterRequest<Entry>,
  services: OwnOptionsServices,
  permissions: Permissions,
  apply: Apply<Entry>,
  isForThisNode: (resource: AlteredResource<Entry>) => boolean,
): SplitRequest {
  const { resources } = request
  const duplicates = duplicatesIn(resources.map(resourceKey))

  const refused = new Map<AlteredResource<Entry>, ItemError>()
  for (const resource of resources) {
    const problem = duplicates.has(resourceKey(resource))
      ? itemError(ErrorCode.INVALID_REQUEST, DUPLICATE_RESOURCE)
      : ownOptionsProblem(services, permissions, resource, apply)
    if (problem !== null) refused.set(resource, problem)
  }

  const part = (wanted: boolean): AlterRequest<Entry> | null => {
    const some = resources.filter(resource => isForThisNode(resource) === wanted && !refused.has(resource))
    return some.length === 0 && !(resources.length === 0 && !wanted) ? null : { ...request, resources: some }
  }

  return {
    forController: part(false),
    forThisNode: part(true),
    merge: (fromController, fromThisNode) => {
      // Match results by resource, because a Kafka controller reorders them: it lists denied resources first.
      const results = new Map(
        [fromController, fromThisNode].flatMap(responsesOf).map(each => [resourceKey(each), each]),
      )
      const responses = resources.map(resource => {
        const problem = refused.get(resource)
        if (problem === undefined) return results.get(resourceKey(resource))!
        return { ...problem, resourceType: resource.resourceType, resourceName: resource.resourceName }
      })
      return { throttleTimeMs: 0, responses }
    },
  }
}

function responsesOf(result: object | null): readonly AlterResponse[] {
  return (result as AlterResult | null)?.responses ?? []
}

/** Validates a change of this broker's options or of the cluster-wide defaults. Returns the error, or null. */
function ownOptionsProblem<Entry>(
  { metadata, config }: OwnOptionsServices,
  permissions: Permissions,
  { resourceType, resourceName, configs }: AlteredResource<Entry>,
  apply: Apply<Entry>,
): ItemError | null {
  if (resourceType !== ResourceType.BROKER) return null
  // Check the permission first, because validation errors reveal options and files of this broker.
  if (!permissions.allows('ALTER_CONFIGS', 'CLUSTER')) return itemError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
  const { image } = metadata
  const isOfOtherBroker = resourceName !== String(config().node.nodeId)
  if (isOfOtherBroker && clearsLeavingBroker(image, { resourceType, resourceName, configs }, apply)) return null
  const target: AlterTarget = {
    scope: 'broker',
    resourceName,
    current: image.configs.of(resourceType, resourceName),
    broker: config(),
    eligibleLeaderReplicas: isElrEnabled(image),
  }
  const altered = apply(target, configs)
  return altered.ok ? null : itemError(ErrorCode[altered.error.name], altered.error.message)
}

import { ErrorCode } from '#protocol/errors.js'
import { ListConfigResources } from '#protocol/messages/list-config-resources.js'
import type { PublishedMetadata } from '../metadata/delta.js'
import { type MetadataImage, ResourceType } from '../metadata/image.js'
import { clusterHandler } from '../request/handler.js'
import { endpointOf } from './support/cluster-endpoints.js'
import { inOrderOfHash } from './support/response-order.js'

/** The resource types in the order of the response. */
const typesInOrder: readonly number[] = [
  ResourceType.GROUP,
  ResourceType.CLIENT_METRICS,
  ResourceType.BROKER_LOGGER,
  ResourceType.BROKER,
  ResourceType.TOPIC,
]

/**
 * ListConfigResources 0-1.
 * Behaviour: lists the resources that DescribeConfigs can describe: groups and client metrics subscriptions with
 *            options, all registered brokers and their loggers, even if the broker is fenced, and all topics.
 *            UNSUPPORTED_VERSION for an unknown resource type.
 * Needs:     DESCRIBE_CONFIGS on the cluster.
 * Versions:  0 client metrics subscriptions only, 1 requested types; an empty list requests all.
 */
export const listConfigResources = clusterHandler(
  ListConfigResources,
  'DESCRIBE_CONFIGS',
  ({ metadata }: { readonly metadata: PublishedMetadata }, request, { apiVersion, listenerName }) => {
    const asked = apiVersion === 0 ? [ResourceType.CLIENT_METRICS] : request.resourceTypes
    if (asked.some(type => !typesInOrder.includes(type))) {
      return { throttleTimeMs: 0, errorCode: ErrorCode.UNSUPPORTED_VERSION, configResources: [] }
    }
    const types = typesInOrder.filter(type => asked.length === 0 || asked.includes(type))
    const configResources = types.flatMap(resourceType =>
      listNames(metadata.image, resourceType, listenerName).map(resourceName => ({ resourceName, resourceType })),
    )
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, configResources }
  },
)

function listNames(image: MetadataImage, resourceType: number, listenerName: string): readonly string[] {
  switch (resourceType) {
    case ResourceType.TOPIC:
      return inOrderOfHash([...image.topics.all()].map(topic => topic.name))
    case ResourceType.BROKER:
    case ResourceType.BROKER_LOGGER:
      return [...image.cluster.brokers.values()]
        .filter(broker => endpointOf(broker, listenerName) !== undefined)
        .map(broker => String(broker.id))
    default:
      return image.configs.resourceNames(resourceType)
  }
}

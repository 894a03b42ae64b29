import { ApiError, ErrorCode } from '#protocol/errors.js'
import {
  DescribeConfigs,
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
} from '#protocol/messages/describe-configs.js'
import { entryOf } from '../base/lists.js'
import type { BrokerConfig } from '../config/broker-config.js'
import {
  CONFIG_SOURCES,
  type DescribedConfig,
  type DescribeQuestion,
  describeBroker,
  describeClientMetrics,
  describeClusterDefault,
  describeGroup,
  describeTopic,
  undescribable,
} from '../config/describe.js'
import { topicNameProblem } from '../controller/topic-name.js'
import type { PublishedMetadata } from '../metadata/delta.js'
import { ResourceType } from '../metadata/image.js'
import { handler } from '../request/handler.js'
import { configDenial } from '../security/acl/config-resources.js'
import { findAutomaticDefaults, syncDefaults, withDefaults } from './support/automatic-defaults.js'
import type { BrokerLoggers } from './support/broker-loggers.js'
import { reportNoEffects } from './support/no-effects.js'
import { RepeatedItems } from './support/repeated-items.js'

export interface DescribeConfigsServices {
  readonly brokerId: number
  readonly metadata: PublishedMetadata
  readonly config: () => BrokerConfig
  readonly loggers: BrokerLoggers
  readonly isDataTemporary?: boolean | undefined
}

type Resource = DescribeConfigsRequest['resources'][number]
type Result = DescribeConfigsResponse['results'][number]

const resourceTypes: readonly number[] = Object.values(ResourceType)

/** Kafka's standard message for INVALID_REQUEST. */
const MALFORMED =
  'This most likely occurs because of a request being malformed by the client library or the message was sent to an ' +
  'incompatible broker. See the broker logs for more details.'

/**
 * DescribeConfigs 1-4.
 * Behaviour: returns the options of topics, this broker, the cluster's dynamic defaults, groups, client metrics
 *            subscriptions and loggers, with the source of each value. A list of keys selects options. Secrets are
 *            null. An unknown resource type makes the whole request invalid. A resource that the request names twice
 *            has two results (see `RepeatedItems` for the limit).
 * Needs:     DESCRIBE_CONFIGS on the topic or group, and on the cluster for other resources.
 * Versions:  1 sources and synonyms, 3 types and documentation, 4 flexible.
 */
export const describeConfigs = handler(
  DescribeConfigs,
  (services: DescribeConfigsServices, request, _context, permissions) => {
    const { resources, includeSynonyms, includeDocumentation } = request
    if (resources.some(({ resourceType }) => !resourceTypes.includes(resourceType))) {
      throw new ApiError(ErrorCode.INVALID_REQUEST, MALFORMED)
    }

    const { configs } = services.metadata.image
    const repeated = new RepeatedItems()
    const described = new Map<string, Map<string, Result>>()

    const allowed: Resource[] = []
    const denied: Result[] = []
    for (const resource of resources) {
      const denial = configDenial(permissions, 'DESCRIBE_CONFIGS', resource)
      if (denial === null) allowed.push(resource)
      else denied.push(failure(resource, denial.errorCode, denial.errorMessage))
    }

    const results = allowed.map(resource => {
      const { resourceType, resourceName } = resource
      // Any made-up name of a group or a subscription returns all the defaults. So those without configs of their own
      // count as repetitions of one resource.
      const needNotExist = resourceType === ResourceType.GROUP || resourceType === ResourceType.CLIENT_METRICS
      const hasDefaults = needNotExist && resourceName !== '' && configs.of(resourceType, resourceName).size === 0
      const name = hasDefaults ? String(resourceType) : `${resourceType}:${resourceName}`
      const known = entryOf(described, name, () => new Map<string, Result>())
      const { configurationKeys: keys } = resource
      const keyList = JSON.stringify(keys ?? [])
      const result = known.get(keyList) ?? describe(services, resource, { keys, includeSynonyms, includeDocumentation })
      if (known.size > 0) repeated.add(result)
      known.set(keyList, result)
      return { ...result, resourceName }
    })

    return { throttleTimeMs: 0, results: [...results, ...denied], ...reportNoEffects(request, services.config().node) }
  },
)

function describe(services: DescribeConfigsServices, resource: Resource, question: DescribeQuestion): Result {
  const { metadata, config, brokerId, loggers, isDataTemporary = false } = services
  const { resourceType, resourceName } = resource
  // As in Kafka, a successful result has an empty error message instead of null.
  const success = (configs: readonly DescribedConfig[]): Result => {
    return { errorCode: ErrorCode.NONE, errorMessage: '', resourceType, resourceName, configs }
  }
  const problem = undescribable(resourceType, resourceName, brokerId)
  if (problem !== null) return failure(resource, ErrorCode.INVALID_REQUEST, problem)
  const { configs, topics } = metadata.image
  const overrides = configs.of(resourceType, resourceName)
  switch (resourceType) {
    case ResourceType.TOPIC: {
      const illegal = topicNameProblem(resourceName)
      if (illegal !== null) return failure(resource, ErrorCode.INVALID_TOPIC_EXCEPTION, illegal)
      if (topics.byName(resourceName) === undefined) return failure(resource, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, '')
      return success(withDefaults(describeTopic(config(), overrides, question), syncDefaults(isDataTemporary)))
    }
    case ResourceType.BROKER: {
      if (resourceName === '') return success(describeClusterDefault(config(), question))
      const defaults = findAutomaticDefaults(config(), metadata.image, isDataTemporary)
      return success(withDefaults(describeBroker(config(), question), defaults))
    }
    case ResourceType.BROKER_LOGGER:
      return success(describeLoggers(loggers, question))
    case ResourceType.CLIENT_METRICS:
      return success(describeClientMetrics(overrides, question))
    default:
      return success(describeGroup(config(), overrides, question))
  }
}

function describeLoggers(loggers: BrokerLoggers, { keys }: DescribeQuestion): readonly DescribedConfig[] {
  const isWanted = (name: string): boolean => keys === null || keys.length === 0 || keys.includes(name)
  return [...loggers.levels()]
    .filter(([name]) => isWanted(name))
    .map(([name, value]) => ({
      name,
      value,
      readOnly: false,
      configSource: CONFIG_SOURCES.dynamicBrokerLogger,
      isSensitive: false,
      synonyms: [],
      configType: 0,
      documentation: '',
    }))
}

function failure({ resourceType, resourceName }: Resource, errorCode: ErrorCode, errorMessage: string): Result {
  return { errorCode, errorMessage, resourceType, resourceName, configs: [] }
}

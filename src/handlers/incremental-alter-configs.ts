import { ErrorCode } from '#protocol/errors.js'
import {
  IncrementalAlterConfigs,
  type IncrementalAlterConfigsRequest,
} from '#protocol/messages/incremental-alter-configs.js'
import type { ListenerKind } from '#protocol/schema.js'
import { duplicatesIn } from '../base/lists.js'
import { alterIncrementally, DUPLICATE_RESOURCE } from '../config/alter.js'
import { type ItemError, itemError, NO_ERROR } from '../controller/command.js'
import {
  type AlterResponse,
  incrementalAlterConfigs as incrementalAlterConfigsCommand,
} from '../controller/configs/alter-configs.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { ResourceType } from '../metadata/image.js'
import { SEED_MARKS, seedMarkRecord } from '../metadata/seed-marks.js'
import { handler } from '../request/handler.js'
import { DENIALS, type Permissions } from '../security/acl/authorizer.js'
import { applyLoggerOperations, type BrokerLoggers, loggerProblem } from './support/broker-loggers.js'
import type { SplitRequest } from './support/forwarded.js'
import { type OwnOptionsServices, splitOptions } from './support/own-options.js'

export interface IncrementalAlterConfigsServices {
  readonly brokerId: number
  readonly controller: ControllerRequests
  readonly loggers: BrokerLoggers
}

/**
 * IncrementalAlterConfigs 0-1.
 * Behaviour: the controller sets, deletes, appends to or subtracts from dynamic options of topics, brokers, the
 *            cluster, groups and client metrics subscriptions. The changes are in effect when the response arrives.
 *            Logger levels are set on this node only, and last until it restarts. Each resource succeeds or fails
 *            alone. A resource that the request names twice fails. On a controller listener, the logger resource
 *            `ottla.seed` stores the marks of seeds.
 * Needs:     ALTER_CONFIGS on the topic or group, and on the cluster for other resources. Loggers on a controller
 *            listener need CLUSTER_ACTION instead.
 * Versions:  1 flexible.
 */
export const incrementalAlterConfigs = handler(
  IncrementalAlterConfigs,
  async (
    { brokerId, controller, loggers }: IncrementalAlterConfigsServices,
    request,
    { listenerKind },
    permissions,
  ) => {
    const { resources, validateOnly } = request
    const forController = resources.filter(resource => !isLogger(resource))
    const results = new Map<unknown, AlterResponse>()
    if (forController.length > 0) {
      const command = incrementalAlterConfigsCommand(forController, validateOnly, listenerKind, permissions)
      const { responses } = await controller.run(command, { untilPublished: true })
      for (const [i, resource] of forController.entries()) results.set(resource, responses[i]!)
    }
    const loggerResources = resources.filter(isLogger)
    const duplicates = duplicatesIn(loggerResources.map(({ resourceName }) => resourceName))
    for (const resource of loggerResources) {
      const { resourceType, resourceName, configs } = resource
      const isMarks = listenerKind === 'controller' && resourceName === SEED_MARKS.resourceName
      const problem = duplicates.has(resourceName)
        ? { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: DUPLICATE_RESOURCE }
        : (loggerDenial(permissions, listenerKind) ??
          (isMarks ? null : loggerProblem(loggers, brokerId, resourceName, configs)))
      if (problem === null && !validateOnly) {
        if (isMarks) await controller.run(() => ({ records: configs.map(seedMarkRecord), response: undefined }))
        else applyLoggerOperations(loggers, configs)
      }
      results.set(resource, { ...(problem ?? NO_ERROR), resourceType, resourceName })
    }
    return { throttleTimeMs: 0, responses: resources.map(resource => results.get(resource)!) }
  },
)

function loggerDenial(permissions: Permissions, listenerKind: ListenerKind): ItemError | null {
  if (listenerKind === 'controller') return permissions.allows('CLUSTER_ACTION', 'CLUSTER') ? null : DENIALS.CLUSTER
  return permissions.allows('ALTER_CONFIGS', 'CLUSTER') ? null : itemError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
}

type Resource = IncrementalAlterConfigsRequest['resources'][number]

const isLogger = ({ resourceType }: Pick<Resource, 'resourceType'>): boolean =>
  resourceType === ResourceType.BROKER_LOGGER

/** Splits a request: this broker changes its logger levels itself, and everything else goes to the controller. */
export function splitIncremental(
  request: IncrementalAlterConfigsRequest,
  services: OwnOptionsServices,
  permissions: Permissions,
): SplitRequest {
  return splitOptions(request, services, permissions, alterIncrementally, isLogger)
}

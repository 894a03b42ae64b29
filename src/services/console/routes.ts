import type { Logger } from '../../runtime/ports.js'
import { accessRoutes } from './api/access/routes.js'
import { clusterRoutes } from './api/cluster/routes.js'
import { configRoutes } from './api/configs/routes.js'
import { groupRoutes } from './api/groups/routes.js'
import { healthRoutes } from './api/health/routes.js'
import { messageRoutes } from './api/messages/routes.js'
import { nodeRoutes } from './api/nodes/routes.js'
import { runRoutes } from './api/nodes/run-routes.js'
import { schemaRoutes } from './api/schemas/routes.js'
import { timelineRoutes } from './api/timeline/routes.js'
import { topicRoutes } from './api/topics/routes.js'
import { trafficRoutes } from './api/traffic/routes.js'
import { transactionRoutes } from './api/transactions/routes.js'
import type { ConsoleRoute, TicketRoute } from './route.js'

/** The routes of all views. `closed` is aborted when the console closes. */
export function consoleRoutes(
  closed: AbortSignal,
  logger: Logger,
  clusterName: string | null = null,
): (ConsoleRoute | TicketRoute)[] {
  return [
    ...accessRoutes,
    ...clusterRoutes(clusterName),
    ...configRoutes,
    ...groupRoutes,
    ...healthRoutes,
    ...messageRoutes(closed, logger),
    ...nodeRoutes,
    ...runRoutes(closed),
    ...schemaRoutes,
    ...timelineRoutes(),
    ...topicRoutes,
    ...trafficRoutes,
    ...transactionRoutes,
  ]
}

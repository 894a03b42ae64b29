import { accessRoutes } from './api/access/routes.js'
import { configRoutes } from './api/configs/routes.js'
import { groupRoutes } from './api/groups/routes.js'
import { nodeRoutes } from './api/nodes/routes.js'
import type { ConsoleRoute } from './route.js'

/** The routes of all views. */
export function consoleRoutes(): ConsoleRoute[] {
  return [...accessRoutes(), ...configRoutes(), ...groupRoutes(), ...nodeRoutes()]
}

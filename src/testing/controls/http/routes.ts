import { json, type Route, text } from '../../../services/http/route.js'
import type { HttpControls } from '../control-types.js'
import { controlRoute } from './control-route.js'
import { dataRoutes } from './data-routes.js'
import { FaultRoutes } from './fault-routes.js'
import { lifecycleRoutes } from './lifecycle-routes.js'

/** The test controls over HTTP. See docs/testing/http-controls.md#routes. */
export function controlRoutes(controls: HttpControls): readonly Route[] {
  const faults = new FaultRoutes(controls)
  return [
    ...dataRoutes(controls),
    ...faults.routes,
    ...lifecycleRoutes(controls, () => faults.onReset()),
    controlRoute('trace', null, options => {
      const { requests, rebalances, dropped, warnings } = controls.trace(options)
      return json({ requests, rebalances, dropped, warnings })
    }),
    controlRoute('trace/text', null, options => text(`${controls.trace(options).text}\n`)),
  ]
}

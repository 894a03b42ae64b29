import { HttpError } from '../../../base/http.js'
import { json, type Route } from '../../../services/http/route.js'
import type { HttpControls } from '../control-types.js'
import type { Snapshot } from '../lifecycle/lifecycle-types.js'
import { BODY, controlRoute, Handles } from './control-route.js'

const SNAPSHOTS_MAX = 1000
const SNAPSHOT_BYTES_MAX = 1024 * 1024 * 1024

/** The routes for the clock, nodes, resets and snapshots. `onReset` is called after `reset` and `restore`. */
export function lifecycleRoutes(controls: HttpControls, onReset: () => void): Route[] {
  const snapshots = new Handles<Snapshot>('snapshot')
  const keep = (snapshot: Snapshot): number => {
    const bytes = [...snapshots.byId.values()].reduce((sum, each) => sum + each.bytes, snapshot.bytes)
    if (snapshots.byId.size < SNAPSHOTS_MAX && bytes <= SNAPSHOT_BYTES_MAX) return snapshots.add(snapshot)
    const limit = `${SNAPSHOTS_MAX} snapshots with ${SNAPSHOT_BYTES_MAX / (1024 * 1024)} MiB`
    throw new HttpError(409, `the node keeps at most ${limit}: call /test/snapshot/remove`)
  }
  return [
    controlRoute('clock/now', [], () => json({ now: controls.clock.now() })),
    controlRoute('clock/advance', ['duration'], async ({ duration }) => {
      await controls.clock.advance(duration)
    }),
    ...(['stop', 'kill', 'start'] as const).map(name =>
      controlRoute(name, ['node'], async ({ node }) => {
        await controls.node(BODY.at('node').integer(node, 0))[name]()
      }),
    ),
    controlRoute('reset', [], async () => {
      await controls.reset()
      onReset()
    }),
    controlRoute('snapshot', [], async () => json({ id: keep(await controls.snapshot()) })),
    controlRoute('restore', ['id'], async ({ id }) => {
      await controls.restore(snapshots.get(id))
      onReset()
    }),
    controlRoute('snapshot/remove', ['id'], ({ id }) => {
      snapshots.get(id)
      snapshots.byId.delete(id)
    }),
  ]
}

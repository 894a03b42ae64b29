import { HttpError } from '../../../base/http.js'
import { json, type Route } from '../../../services/http/route.js'
import type { Fault, FaultControls, PartitionControls } from '../faults/fault-types.js'
import { BODY, controlRoute, Handles } from './control-route.js'

/** The number of fault ids that are remembered. Beyond it, the oldest faults that have ended are forgotten. */
const KEPT_MAX = 10_000

/** The routes for request faults and for network cuts between nodes. */
export class FaultRoutes {
  readonly routes: readonly Route[]
  /** The faults by id. `times` is the hit limit; it is set to 0 on removal, so that the fault counts as ended. */
  readonly #faults = new Handles<{ readonly fault: Fault; times: number }>('fault')

  constructor(controls: FaultControls & Partial<PartitionControls>) {
    const { partition = needsCluster, heal = needsCluster } = controls
    this.routes = [
      controlRoute('fault', null, options => json({ id: this.#add(controls.fault(options), options.times) })),
      controlRoute('fault/hits', ['id'], ({ id }) => json({ hits: this.#faults.get(id).fault.hits })),
      controlRoute('fault/hit', ['id', 'count', 'timeout'], async ({ id, ...options }, { signal }) => {
        const { fault } = this.#faults.get(id)
        await fault.hit({ ...options, signal })
        return json({ hits: fault.hits })
      }),
      controlRoute('fault/remove', ['id'], ({ id }) => {
        const kept = this.#faults.get(id)
        kept.fault.remove()
        kept.times = 0
      }),
      controlRoute('partition', ['sides'], ({ sides }) => {
        partition.apply(controls, BODY.at('sides').list(sides) as number[][])
      }),
      controlRoute('heal', [], () => {
        heal.call(controls)
      }),
    ]
  }

  /** Marks all faults as ended, because a reset removes them. */
  onReset(): void {
    for (const kept of this.#faults.byId.values()) kept.times = 0
  }

  #add(fault: Fault, times = Infinity): number {
    const { byId } = this.#faults
    for (const [id, kept] of byId) {
      if (byId.size < KEPT_MAX) break
      if (kept.fault.hits >= kept.times) byId.delete(id)
    }
    return this.#faults.add({ fault, times })
  }
}

function needsCluster(): void {
  throw new HttpError(409, 'partition and heal need a cluster')
}

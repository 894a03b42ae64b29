import type { Millis } from '#src/runtime/ports.js'
import { SeededRandom } from '../support/random.js'

export const CHECK_INTERVAL_MS: Millis = 200

/** What happens in a run with automatic balancing. The nodes 1 to 3 are the voters; the others are only brokers. */
export interface BalancePlan {
  readonly topic: string
  readonly partitions: number
  readonly replicationFactor: number
  /** This node goes for good during the faults. If it joins late, it goes while it gets a replica. */
  readonly doomedNode: number
  /** This node joins when the cluster is calm again. It has the highest id. */
  readonly lastNode: number
  /** The nodes that do not start with the cluster. */
  readonly lateNodes: readonly number[]
  /** How often another disk is the full one; Infinity if none is. */
  readonly crowdingMs: Millis
  /** The mean pause of the administrator; Infinity if there is none. */
  readonly adminMs: Millis
  /** The run does not wait to see whether a converged cluster stays calm, and does not kill the last controller. */
  readonly isBrief: boolean
  readonly options: ReadonlyMap<string, string>
}

/** It has its own generator, so that seeds without balancing stay as they are. */
export function drawBalance(seed: number): BalancePlan {
  const random = new SeededRandom(Math.imul(seed + 29, 0x7feb352d) >>> 0)
  return {
    topic: 'balanced',
    partitions: 5 + random.below(4),
    replicationFactor: random.pick([2, 3, 3]),
    doomedNode: 4,
    lastNode: 6,
    lateNodes: random.below(2) === 0 ? [5, 6] : [4, 5, 6],
    crowdingMs: random.pick([3000, 3000, 15_000, Infinity]),
    adminMs: random.pick([2000, 6000, Infinity]),
    isBrief: false,
    options: new Map([
      ['auto.balance.enable', 'true'],
      ['auto.balance.check.interval.ms', String(CHECK_INTERVAL_MS)],
      ['auto.balance.node.timeout.ms', String(random.pick([1000, 4000]))],
      ['auto.balance.parallel.moves', String(random.pick([1, 2, 10]))],
      ['auto.balance.throttle.bytes.per.second', String(random.pick([10_000, 1_000_000]))],
      ['log.segment.delete.delay.ms', String(random.pick([0, 1000]))],
    ]),
  }
}

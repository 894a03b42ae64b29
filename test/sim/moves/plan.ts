import { SeededRandom } from '../../support/random.js'
import type { Plan } from '../plan.js'
import { type Choices, drawSickPlan, planTopic } from '../sick/plan.js'

/** A topic with three replicas, which stays writable while one node restarts. */
export const WIDE_TOPIC = 'wide'
/** A topic with two replicas, so that three brokers are enough to move one of them. */
const NARROW_TOPIC = 'narrow'

const AUTOMATIC_ELECTIONS = Object.entries({ 'leader.imbalance.check.interval.seconds': '2' })

/** Draws a cluster without faults. In half of them, the controller elects preferred leaders every two seconds. */
export function drawMovesPlan(seed: number, choices: Choices): Plan {
  const plan = drawSickPlan(seed, 'none', choices)
  const isAutomatic = new SeededRandom(Math.imul(seed + 47, 0x846ca68b) >>> 0).below(2) === 0
  return {
    ...plan,
    options: new Map([...plan.options, ...(isAutomatic ? AUTOMATIC_ELECTIONS : [])]),
    topics: [planTopic(WIDE_TOPIC, 3, 3, 2), planTopic(NARROW_TOPIC, 2, 2, 1)],
  }
}

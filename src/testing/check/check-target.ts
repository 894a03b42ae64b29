import type { TestControls } from '../controls/control-types.js'
import type { Controls } from '../controls/controls.js'
import type { CheckControls } from './check-types.js'

/** The broker or cluster on which a check runs. */
export interface CheckTarget {
  readonly kafka: TestControls & { readonly bootstrapServers: string; readonly registryUrl: string | null }
  readonly inside: Controls
}

/** Thrown if the check cannot go on, although the consumer has made no mistake that the check could prove. */
export class NotShown extends Error {}

/** Adds the method `check` to a broker or cluster. Its code is loaded on first use. */
export function withCheck<Kafka extends CheckTarget['kafka']>(kafka: Kafka, inside: Controls): Kafka & CheckControls {
  const check: CheckControls['check'] = async options => (await import('./check.js')).check({ kafka, inside }, options)
  return Object.assign(kafka, { check })
}

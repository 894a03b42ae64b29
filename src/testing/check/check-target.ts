import type { TestControls } from '../controls/control-types.js'
import type { Controls } from '../controls/controls.js'
import type { CheckControls } from './check-types.js'

/** The broker or cluster on which a check runs. */
export interface CheckTarget {
  readonly kafka: TestControls & { readonly bootstrapServers: string; readonly registryUrl: string | null }
  readonly inside: Controls
}

/** Ends a check with the verdict 'not shown': the check cannot continue, but has not proved a bug in the consumer. */
export class NotShown extends Error {}

/** Thrown if a scenario could not be carried out. The other scenarios still run. */
export class Missed extends Error {}

/** Thrown if a scenario does not apply to the consumer. It counts as missed only if the user has asked for it. */
export class Inapplicable extends Error {}

/** Adds the method `check` to a broker or cluster. Its code is loaded on first use. */
export function withCheck<Kafka extends CheckTarget['kafka']>(kafka: Kafka, inside: Controls): Kafka & CheckControls {
  const check: CheckControls['check'] = async options => (await import('./check.js')).check({ kafka, inside }, options)
  return Object.assign(kafka, { check })
}

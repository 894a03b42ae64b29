import { check, inParallel, type SuiteContext } from '../harness/checks.js'

/** A named check that is collected in a list and runs later. */
export interface Step {
  readonly name: string
  readonly run: () => Promise<unknown>
}

export function runSteps(context: SuiteContext, steps: readonly Step[], jobs = 1): Promise<void> {
  return inParallel(steps, jobs, ({ name, run }) => check(context, name, run))
}

import { check, inParallel, type SuiteContext } from '../../harness/checks.js'
import { matchesAny } from '../../harness/selection.js'

/** Checks by their names. Each throws if it fails. */
export type Checks = Readonly<Record<string, () => Promise<unknown>>>

/** Runs the checks whose names contain one of the texts, or all without texts. Returns the names of those that ran. */
export async function runChecks(context: SuiteContext, checks: Checks, jobs: number, texts: readonly string[] = []) {
  const names = Object.keys(checks).filter(name => matchesAny(name, texts))
  await inParallel(names, jobs, name => check(context, name, checks[name]!))
  return names.map(name => ({ name }))
}

/** Chooses the commands of a run from the table of suites. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { UsageError } from '../flags.js'
import { FORMS, type Form, folderOf, PARTS, SUITES, type Suite } from '../suites.js'
import type { Job } from './schedule.js'

/**
 * The build step that is removed from npm scripts. Everything is built already, and building again could change files
 * that other suites are running.
 */
const BUILD = /^node build\.mjs \w+ && /

/** One command of a suite. */
export interface Step extends Job {
  /** The name of the suite, followed by a number if the suite has several commands. */
  readonly name: string
  readonly part: string
  /** The command line that the runner passes to a shell. */
  readonly shellLine: string
  /** The command that a developer types to run this step. */
  readonly command: string
  /** The command with its variables unexpanded, which is the same in every run. */
  readonly id: string
  /** True if the step runs only when there is time for it. */
  readonly takesTurns: boolean
}

export interface RunPlan {
  /** The parts and suites to run. */
  readonly names: readonly string[]
  /** The files that have changed. If this is given, the suites that guard them run. */
  readonly changed?: readonly string[] | undefined
  readonly isLong: boolean
  readonly seed: number
  readonly hasNewSeeds: boolean
  readonly mayPull: boolean
}

/** Returns the steps of a run. Throws if a name is unknown, or if it has only long forms and the run is not long. */
export function stepsOf(plan: RunPlan): Step[] {
  const { names, changed, isLong } = plan
  if (names.length === 0 && changed === undefined) {
    const forms: Form[] = isLong ? ['short', 'long', 'inTurn'] : ['gate']
    return SUITES.flatMap(suite => stepsOfSuite(suite, forms, plan, true))
  }

  // Whoever chooses a suite gets all of it: no command waits for its turn.
  const chosen = new Set([...names.flatMap(name => suitesNamed(name, isLong)), ...suitesGuarding(changed ?? [])])
  const forms = isLong ? FORMS : (['gate', 'short'] as const)
  return SUITES.filter(suite => chosen.has(suite)).flatMap(suite => stepsOfSuite(suite, forms, plan, false))
}

/** Returns the suites that guard one of these files. */
export function suitesGuarding(files: readonly string[]): Suite[] {
  return SUITES.filter(suite => {
    const guarded = [...suite.guards, ...(suite.script === undefined ? [`test/${folderOf(suite)}`] : [])]
    return files.some(file => guarded.some(path => `${file}/`.startsWith(`${path}/`)))
  })
}

function suitesNamed(name: string, isLong: boolean): Suite[] {
  const named = SUITES.filter(suite => suite.name === name || suite.part === name)
  if (named.length === 0) {
    throw new UsageError(`There is no part or suite ${name}. The parts are: ${Object.keys(PARTS).join(' ')}`)
  }
  if (!isLong && !named.some(({ gate, short }) => gate ?? short)) {
    throw new UsageError(`${name} has no short form: add --long`)
  }
  return named
}

function stepsOfSuite(suite: Suite, forms: readonly Form[], plan: RunPlan, takesTurns: boolean): Step[] {
  const { name, part, script = 'compat', load, hasFixedPorts = false } = suite
  const variables: Record<string, string> = {
    SEED: String(plan.seed),
    NEW_SEEDS: plan.hasNewSeeds ? '--new-seeds' : '',
    NO_PULL: plan.mayPull ? '' : '--no-pull',
  }
  const scripts: Record<string, string> = JSON.parse(readFileSync('package.json', 'utf8')).scripts
  const all = FORMS.flatMap(form => Object.entries(suite[form] ?? {}).map(([line, budget]) => ({ form, line, budget })))

  return all.flatMap(({ form, line, budget }, index) => {
    if (!forms.includes(form)) return []
    const written = `${suite.script === undefined ? name : ''} ${line}`.trim()
    const args = written.replace(/\$(\w+)/g, (word, key) => variables[key] ?? assert.fail(`${name}: what is ${word}?`))
    const command = commandOf(script, args.trim())
    return {
      name: all.length > 1 ? `${name}-${index + 1}` : name,
      part,
      command,
      id: commandOf(script, written),
      // Run `npm test` unchanged, to check the exact command that the README gives.
      shellLine: script === 'test' ? command : `${scripts[script]!.replace(BUILD, '')} ${args}`,
      // In the gate, a failure of the first steps saves the rest. A long run is there to report all that is wrong.
      load: load === 'first' && form !== 'gate' ? 'all-cpus' : load,
      hasFixedPorts,
      budget,
      takesTurns: takesTurns && form === 'inTurn',
    }
  })
}

export function commandOf(script: string, args: string): string {
  return `npm ${script === 'test' ? '' : 'run '}${script}${args === '' ? '' : ` -- ${args}`}`
}

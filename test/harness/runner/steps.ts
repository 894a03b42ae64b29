import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { UsageError } from '../flags.js'
import { PARTS, SUITES } from '../suites.js'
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
}

export interface RunPlan {
  /** The parts and suites to run. An empty list selects all of them. */
  readonly names: readonly string[]
  readonly isLong: boolean
  readonly seed: number
  readonly mayPull: boolean
}

/**
 * Returns the steps of a run.
 * Throws if a name is unknown, or if a named suite lacks the requested short or long form.
 */
export function stepsOf({ names, isLong, seed, mayPull }: RunPlan): Step[] {
  for (const name of names) {
    const named = SUITES.filter(suite => suite.name === name || suite.part === name)
    if (named.length === 0) {
      throw new UsageError(`There is no part or suite ${name}. The parts are: ${Object.keys(PARTS).join(' ')}`)
    }
    if (!isLong && named.every(({ short }) => short === undefined))
      throw new UsageError(`${name} has no short form: add --long`)
  }
  const variables: Record<string, string> = {
    SEED: String(seed),
    NEW_SEEDS: '--new-seeds',
    NO_PULL: mayPull ? '' : '--no-pull',
  }
  const scripts: Record<string, string> = JSON.parse(readFileSync('package.json', 'utf8')).scripts
  const chosen = SUITES.filter(({ name, part }) => names.length === 0 || names.includes(name) || names.includes(part))
  return chosen.flatMap(({ name, part, script, short = [], long = [''], budget, load, ...traits }) =>
    (isLong ? long : short).map((line, index, lines) => {
      const own = line.replace(
        /\$(\w+)/g,
        (word, variable) => variables[variable] ?? assert.fail(`${name}: what is ${word}?`),
      )
      const args = `${script === undefined ? name : ''} ${own}`.trim()
      const command = commandOf(script ?? 'compat', args)
      return {
        name: lines.length > 1 ? `${name}-${index + 1}` : name,
        part,
        command,
        // Run `npm test` unchanged, to check the exact command that the README gives.
        shellLine: script === 'test' ? command : `${scripts[script ?? 'compat']!.replace(BUILD, '')} ${args}`,
        load,
        hasFixedPorts: traits.hasFixedPorts ?? false,
        ...(isLong || budget === undefined ? {} : { budget }),
      }
    }),
  )
}

export function commandOf(script: string, args: string): string {
  return `npm ${script === 'test' ? '' : 'run '}${script}${args === '' ? '' : ` -- ${args}`}`
}

/** Runs the suites for `.ci/run`. That script has already installed the dependencies and compiled the modules. */
import { spawnSync } from 'node:child_process'
import { createHash, randomInt } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { join, resolve } from 'node:path'
import { describeFlags, describeList, number, parseFlags, text, toggle, UsageError } from '../flags.js'
import { cacheDirectory } from '../folders.js'
import { run } from '../process.js'
import { PARTS } from '../suites.js'
import { Journal } from './journal.js'
import { Run } from './run.js'
import { stepsOf, suitesGuarding } from './steps.js'
import { Turns } from './turns.js'

const FLAGS = {
  since: text('REV', 'run the suites that guard the files that differ from REV, also uncommitted ones'),
  long: toggle('run the long forms too, with new seeds'),
  minutes: number('the time within which the forms that take turns must end; all others always run', 115),
  'new-seeds': toggle('use new seeds without --long'),
  resume: toggle('leave out the commands that passed when they last ran'),
  cores: number('how many cores the suites share', availableParallelism()),
  'no-pull': toggle('do not pull the base image for the long form of the suite docker'),
  list: toggle('print the commands instead of running them'),
  help: toggle('print this text'),
}

const USAGE = `.ci/run [options] [PART | SUITE]...

Without arguments, runs the gate: all that each change must pass. With --long alone, runs what the gate leaves out:
all short forms, all mutants, new seeds, and then as many long forms as fit, in turns. With names or --since, runs
only these suites. test/harness/suites.ts has the table of suites.

${describeList(Object.entries(PARTS).map(([part, rows]) => [part, Object.keys(rows).join(' ')]))}

${describeFlags(FLAGS)}`

/**
 * A command that runs longer than this counts as hung.
 * The limit allows for installations when the caches are empty.
 */
const TIMEOUT_MINUTES = { short: 40, long: 60 }

async function main(): Promise<number> {
  const { flags, operands } = parseFlags(FLAGS, process.argv.slice(2), true)
  if (flags.help) return print(USAGE)
  if (!Number.isInteger(flags.cores) || flags.cores < 1) throw new UsageError('--cores: expected 1 or more')

  const form = flags.long ? 'long' : 'short'
  const folder = resolve('.cache', 'ci', form)
  const hasNewSeeds = flags.long || flags['new-seeds']
  const journal = new Journal(join(folder, 'passed.json'), hasNewSeeds ? randomInt(2 ** 30) : 1, flags.resume)
  const changed = flags.since === undefined ? undefined : await filesChangedSince(flags.since)
  const steps = stepsOf({
    names: operands,
    changed,
    isLong: flags.long,
    seed: journal.seed,
    hasNewSeeds,
    mayPull: !flags['no-pull'],
  })
  const withLongForms = suitesGuarding(changed ?? []).filter(({ long, inTurn }) => !flags.long && (long ?? inTurn))
  if (withLongForms.length > 0)
    print(`--long adds more of these suites: ${withLongForms.map(({ name }) => name).join(' ')}`)
  if (steps.length === 0) return print(`No suite has a short form for the ${changed?.length} changed files.`)
  if (flags.list)
    return print(describeList(steps.map(step => [step.name, `${step.command}${step.takesTurns ? '  (in turn)' : ''}`])))

  if (spawnSync(process.execPath, ['build.mjs', 'all'], { stdio: 'inherit' }).status !== 0) return 1
  print(`Bundled and checked the types in ${Math.round(process.uptime())} s.`)
  if (!flags.resume) journal.forget(steps.map(({ command }) => command))
  const version = await describeCheckout()
  const timeoutMs = TIMEOUT_MINUTES[form] * 60_000
  print(`${steps.length} commands on ${flags.cores} cores. Their output and logs are in ${folder}`)
  const [limitMs, turns] = [flags.minutes * 60_000, new Turns(join(cacheDirectory, 'turns.json'))]
  const suites = new Run(steps, { cores: flags.cores, folder, timeoutMs, limitMs, turns, journal, version, print })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => suites.interrupt())
  return await suites.complete()
}

/** Returns the files that this branch and its working tree have changed since they left `revision`. */
async function filesChangedSince(revision: string): Promise<string[]> {
  const changed = await run('git', ['diff', '--name-only', '--no-renames', '-z', '--merge-base', revision, '--'])
  if (changed.code !== 0) throw new UsageError(`--since ${revision}: ${changed.stderr.trim()}`)
  const added = await run('git', ['ls-files', '--others', '--exclude-standard', '-z'])
  return `${changed.stdout}${added.stdout}`.split('\0').filter(Boolean)
}

async function describeCheckout(): Promise<string> {
  const git = async (...args: string[]) => (await run('git', args).catch(() => undefined))?.stdout.trim() ?? ''
  const changes = (await git('status', '--porcelain')) + (await git('diff', 'HEAD'))
  const commit = await git('rev-parse', '--short', 'HEAD')
  return changes === '' ? commit : `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, 6)}`
}

function print(text: string): number {
  console.log(text)
  return 0
}

process.exitCode = await main().catch(error => {
  console.error(error instanceof UsageError ? `${error.message}\nSee .ci/run --help` : error)
  return 2
})

/** Runs the suites for `.ci/run`. That script has already installed the dependencies and built the project. */
import { createHash, randomInt } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { join, resolve } from 'node:path'
import { describeFlags, describeList, number, parseFlags, toggle, UsageError } from '../flags.js'
import { run } from '../process.js'
import { PARTS } from '../suites.js'
import { Journal } from './journal.js'
import { Run } from './run.js'
import { stepsOf } from './steps.js'

const FLAGS = {
  long: toggle('run the suites in full; the tests with random input get new seeds'),
  'new-seeds': toggle('give the simulators, chaos and the soak a random seed'),
  resume: toggle('leave out the commands that passed when they last ran'),
  cores: number('how many cores the suites share', availableParallelism()),
  'no-pull': toggle('do not pull the base image for the long form of the suite docker'),
  list: toggle('print the commands instead of running them'),
  help: toggle('print this text'),
}

const USAGE = `.ci/run [options] [PART | SUITE]...

Runs all that a change must pass, in the short form. test/harness/suites.ts has the table of suites.

${describeList(Object.entries(PARTS).map(([part, rows]) => [part, Object.keys(rows).join(' ')]))}

${describeFlags(FLAGS)}`

/**
 * A command that runs longer than this counts as hung.
 * The limit allows for installations when the caches are empty.
 */
const TIMEOUT_MINUTES = { short: 40, long: 150 }

async function main(): Promise<number> {
  const { flags, operands } = parseFlags(FLAGS, process.argv.slice(2), true)
  if (flags.help) return print(USAGE)
  if (!Number.isInteger(flags.cores) || flags.cores < 1) throw new UsageError('--cores: expected 1 or more')

  const form = flags.long ? 'long' : 'short'
  const folder = resolve('.cache', 'ci', form)
  const journal = new Journal(join(folder, 'passed.json'), flags['new-seeds'] ? randomInt(2 ** 30) : 1, flags.resume)
  const steps = stepsOf({ names: operands, isLong: flags.long, seed: journal.seed, mayPull: !flags['no-pull'] })
  if (flags.list) return print(describeList(steps.map(({ name, command }) => [name, command])))

  if (!flags.resume) journal.forget(steps.map(({ command }) => command))
  const version = await describeCheckout()
  const timeoutMs = TIMEOUT_MINUTES[form] * 60_000
  print(`${steps.length} commands on ${flags.cores} cores. Their output and logs are in ${folder}`)
  const suites = new Run(steps, { cores: flags.cores, folder, timeoutMs, journal, version, print })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => suites.interrupt())
  return await suites.complete()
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

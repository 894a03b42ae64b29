/** What all suites share: the command line, the help text, the report, interrupts and the exit status. */
import { existsSync } from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { type CheckResult, cleanUpAllParts, openChecks, part, type SuiteContext } from './checks.js'
import {
  choices,
  describeFlags,
  describeList,
  type Flags,
  type FlagValues,
  parseFlags,
  toggle,
  UsageError,
} from './flags.js'
import { cacheDirectory, logDirectory } from './folders.js'
import { endAllProcesses } from './process.js'

/** The command line of one run. */
export interface Selection<Declared extends Flags> {
  readonly flags: FlagValues<Declared>
  readonly operands: readonly string[]
  /** The parts that `--only` names, or else all. */
  readonly parts: readonly string[]
  /** True if `--only` was given. The named parts then run even if they normally need `--long`. */
  readonly isNarrowed: boolean
}

export interface SuiteDefinition<Declared extends Flags> {
  /** The first paragraph of the help text. */
  readonly about: string
  /** The operands in the help text, such as `[PAGE]...`. If this is absent, the suite accepts no operands. */
  readonly operands?: string
  /** The names of the parts, each with a line for the help text. A suite with parts gets the flag `--only`. */
  readonly parts?: Readonly<Record<string, string | { readonly about: string }>>
  readonly flags?: Declared
  /** Installs what `run` needs. A suite with this function gets the flag `--install`, which only installs. */
  readonly install?: (selection: Selection<Declared>) => Promise<unknown>
  readonly run: (context: SuiteContext, selection: Selection<Declared>) => Promise<unknown>
}

/**
 * Runs a suite and exits the process.
 * The status is 0 if checks have run and all have passed, and 2 for a usage error.
 */
export type SuiteMain = (command: string, args: readonly string[]) => Promise<never>

let hasEndedInOrder = false

export function defineSuite<const Declared extends Flags = Record<never, never>>(
  definition: SuiteDefinition<Declared>,
): SuiteMain {
  return async (command, args) => {
    try {
      return await exitAfterOutput(await runSuite(definition, command, args))
    } catch (error) {
      console.error(error instanceof UsageError ? `${error.message}\nSee ${command} --help` : error)
      return await exitAfterOutput(2)
    }
  }
}

async function runSuite<Declared extends Flags>(
  definition: SuiteDefinition<Declared>,
  command: string,
  args: readonly string[],
): Promise<number> {
  const partNames = Object.keys(definition.parts ?? {})
  const declared: Flags = {
    ...(partNames.length > 0 ? { only: { ...choices(partNames, ''), help: 'only run these parts' } } : {}),
    ...definition.flags,
    ...(definition.install ? { install: toggle(`only install what is needed, into ${cacheDirectory}`) } : {}),
    help: toggle('print this text'),
  }
  const { flags, operands } = parseFlags(declared, args, definition.operands !== undefined)
  if (flags.help) {
    const parts = Object.entries(definition.parts ?? {}).map(
      ([name, one]) => [name, typeof one === 'string' ? one : one.about] as const,
    )
    const usage = `${command} [options] ${definition.operands ?? ''}`.trim()
    console.log([usage, definition.about, describeList(parts), describeFlags(declared)].filter(Boolean).join('\n\n'))
    return 0
  }

  const only = partNames.length > 0 ? (flags.only as string[] | undefined) : undefined
  const selection = { flags: flags as FlagValues<Declared>, operands, parts: only ?? partNames, isNarrowed: !!only }
  const report = new Report()
  watchProcess(report)
  await definition.install?.(selection)
  if (definition.install !== undefined && flags.install) return 0

  const match = typeof flags.match === 'string' ? flags.match : ''
  const root: SuiteContext = { bootstrap: '', prefix: '', match, report: report.add, defer: () => {} }
  let misuse: UsageError | undefined
  await part(root, '', context =>
    definition.run(context, selection).catch(error => {
      if (!(error instanceof UsageError)) throw error
      misuse = error
    }),
  )
  if (misuse !== undefined) throw misuse

  // Wait one turn of the event loop, so that an unhandled rejection from the last check is still reported.
  await nextTurn()
  for (const { name } of openChecks) report.fail(name, 'the suite has ended without waiting for this check')
  if (match !== '' && !report.names.some(name => name.includes(match))) {
    report.fail('--match selects a check', `no check has "${match}" in its name`)
  }
  return report.end()
}

/**
 * Runs the clean-ups after a signal or an uncaught error.
 * If the process exits early otherwise, marks the run as failed.
 */
function watchProcess(report: Report): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => abort(report, 130))
  process.on('uncaughtException', error => {
    report.fail('no error is left uncaught', error?.stack ?? String(error))
    void abort(report, 1)
  })
  process.once('exit', () => {
    if (hasEndedInOrder || report.names.length + openChecks.size === 0) return
    console.error(
      ['FAIL the process has ended early', ...[...openChecks].map(({ name }) => name)].join('\n       in: '),
    )
    process.exitCode ||= 1
  })
}

async function abort(report: Report, status: number): Promise<void> {
  if (report.isInterrupted) return
  report.isInterrupted = true
  endAllProcesses()
  await cleanUpAllParts()
  await exitAfterOutput(status)
}

/** Flushes the output and exits. The exit is explicit, because clients of a failed check may still be reconnecting. */
export async function exitAfterOutput(status: number): Promise<never> {
  hasEndedInOrder = true
  for (const stream of [process.stdout, process.stderr]) await new Promise(resolve => stream.write('', resolve))
  process.exit(status)
}

/** Prints the result of each check as it arrives, and at the end how many passed. */
class Report {
  /**
   * True after an interrupt.
   * Later results are ignored, since checks then fail only because their processes are killed.
   */
  isInterrupted = false
  readonly names: string[] = []
  readonly #startedAt = Date.now()
  readonly #failed: string[] = []
  #passed = 0

  readonly add = ({ check, tookMs, error, remark }: CheckResult): void => {
    if (this.isInterrupted) return
    this.names.push(check)
    if (error === undefined) this.#passed++
    else this.#failed.push(check)
    console.log(`${error === undefined ? 'ok  ' : 'FAIL'} ${check} (${Math.round(tookMs)} ms)`)
    for (const details of [remark, error]) if (details) console.log(details.replace(/^/gm, '       '))
  }

  fail(check: string, error: string): void {
    this.add({ check, tookMs: 0, error })
  }

  /** Returns the exit status. */
  end(): number {
    if (this.isInterrupted) return this.#failed.length > 0 ? 1 : 130
    const failed = this.#failed
    if (failed.length > 0) console.log(`\nfailed:\n${failed.map(name => `  ${name}`).join('\n')}`)
    if (failed.length > 0 && existsSync(logDirectory)) console.log(`logs: ${logDirectory}`)
    const seconds = Math.round((Date.now() - this.#startedAt) / 1000)
    console.log(`\n${this.#passed} passed, ${failed.length} failed (${seconds} s)`)
    return failed.length > 0 || this.#passed === 0 ? 1 : 0
  }
}

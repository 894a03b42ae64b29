import { cpus } from 'node:os'
import { join } from 'node:path'
import type { Journal } from './journal.js'
import { RunningStep, type StepResult, type Times } from './running-step.js'
import { inStartOrder, nextJob } from './schedule.js'
import type { Step } from './steps.js'
import { stepsThatFit, type Turns } from './turns.js'

/** Only this many lines at the end of the output are shown, because the failed checks are listed there. */
const OUTPUT_LINES_SHOWN = 300
/** What Node's test runner prints for a test that has passed. */
const PASSED_TEST = /^ *# Subtest: .*\n|^ *ok \d+ .*\n *---\n(.*\n)+? *\.\.\.\n/gm

export interface RunSettings {
  readonly cores: number
  /** The folder in which each step gets a subfolder for its logs. */
  readonly folder: string
  /** A step that takes longer than this counts as hung. */
  readonly timeoutMs: number
  /** A step that takes turns starts only if its budget ends within this time from the start of the run. */
  readonly limitMs: number
  readonly turns: Turns
  readonly journal: Journal
  /** The version of the checkout. */
  readonly version: string
  readonly print: (line: string) => void
}

/**
 * One run of the steps. Those that take turns get the time that the others leave. If a step with the load 'first' fails,
 * the run ends. Other failures do not stop the run.
 */
export class Run {
  readonly #steps: readonly Step[]
  readonly #settings: RunSettings
  readonly #running = new Map<Step, RunningStep>()
  readonly #results = new Map<Step, StepResult>()
  readonly #passed = new Set<Step>()
  readonly #startedAt = performance.now()
  readonly #cpuAtStart = cpuTimes()
  #waiting: Step[] = []
  #isInterrupted = false

  constructor(steps: readonly Step[], settings: RunSettings) {
    this.#steps = steps
    this.#settings = settings
  }

  /** Resolves with the exit status. */
  async complete(): Promise<number> {
    const { cores, journal, turns, version, print } = this.#settings
    for (const step of this.#steps) {
      const earlier = journal.passed(step.command)
      if (earlier === undefined) continue
      this.#passed.add(step)
      const when = earlier.version === version ? 'earlier' : `on ${earlier.version}`
      print(this.#line('ok', step, earlier, `${earlier.summary} (${when})`))
    }

    const open = this.#steps.filter(step => !this.#passed.has(step))
    await this.#runAll(open.filter(step => !step.takesTurns))

    // Most steps end before their budget, so choose again until no more fit.
    const inTurn = turns.inOrder(
      open.filter(step => step.takesTurns),
      journal.seed,
    )
    while (!this.#isInterrupted) {
      const fitting = stepsThatFit(
        inTurn.filter(step => !this.#results.has(step)),
        this.#secondsLeft(),
        cores,
      )
      if (fitting.length === 0) break
      await this.#runAll(fitting)
    }
    return this.#summarize()
  }

  async #runAll(steps: readonly Step[]): Promise<void> {
    this.#waiting = inStartOrder(steps)
    while (this.#waiting.length > 0 || this.#running.size > 0) {
      const step = nextJob(this.#waiting, [...this.#running.keys()], this.#settings.cores)
      if (step !== undefined) this.#start(step)
      else await this.#finishOne()
      this.#waiting = this.#waiting.filter(({ takesTurns, budget }) => !takesTurns || budget <= this.#secondsLeft())
    }
  }

  #secondsLeft(): number {
    return (this.#settings.limitMs - (performance.now() - this.#startedAt)) / 1000
  }

  /** Ends the running steps, and starts no more. */
  interrupt(): void {
    this.#isInterrupted = true
    this.#waiting = []
    for (const running of this.#running.values()) void running.interrupt()
  }

  #start(step: Step): void {
    const { folder, timeoutMs, print } = this.#settings
    this.#waiting = this.#waiting.filter(other => other !== step)
    this.#running.set(step, new RunningStep(step, join(folder, step.name), timeoutMs))
    print(`${this.#clock()} start ${step.name}`)
  }

  async #finishOne(): Promise<void> {
    const { journal, turns, version, print } = this.#settings
    const ends = [...this.#running].map(async ([step, { result }]) => ({ step, result: await result }))
    const { step, result } = await Promise.race(ends)
    this.#running.delete(step)
    if (this.#isInterrupted) return

    const { hasPassed, seconds, cpuSeconds, summary, output, logFile } = result
    this.#results.set(step, result)
    print(this.#line(hasPassed ? 'ok' : 'FAIL', step, result, summary))
    if (hasPassed) {
      this.#passed.add(step)
      journal.add(step.command, { seconds, cpuSeconds, summary, version })
      if (step.takesTurns) turns.passed(step, Date.now())
      return
    }
    const shown = output.replace(PASSED_TEST, '').trimEnd().split('\n').slice(-OUTPUT_LINES_SHOWN)
    print(`${shown.map(line => `  | ${line}`).join('\n')}\n  whole output: ${logFile}\n  repeat it: ${step.command}`)
    if (step.load === 'first') this.#waiting = []
  }

  #summarize(): number {
    const { print, journal, version } = this.#settings
    const results = [...this.#results]
    const failed = results.filter(([, { hasPassed }]) => !hasPassed)
    const unfinished = this.#steps.filter(step => !this.#passed.has(step) && !this.#results.has(step))
    const leftOut = unfinished.filter(step => step.takesTurns)
    const notRun = unfinished.length - leftOut.length
    print('')
    if (leftOut.length > 0) {
      print(`These ${leftOut.length} commands were left out for lack of time. They come first in the next long run:`)
      print(`${leftOut.map(({ command }) => `  ${command}`).join('\n')}\n`)
    }
    for (const part of new Set(this.#steps.map(step => step.part))) {
      const own = this.#steps.filter(step => step.part === part && !leftOut.includes(step))
      if (own.length > 0)
        print(`${part}: ${own.filter(step => this.#passed.has(step)).length} of ${own.length} commands passed`)
    }

    for (const [{ name, budget, load }, times] of results) {
      const seconds = load === 'background' ? times.cpuSeconds : times.seconds
      if (seconds > budget) print(`over budget: ${name} took ${seconds} s of ${budget} s`)
    }
    for (const [{ command }, { logFile }] of failed) print(`failed: ${command}\n        ${logFile}`)
    if (failed.length + notRun > 0) print('To run only what has not passed, repeat this command with --resume.')

    const [now, before] = [cpuTimes(), this.#cpuAtStart]
    const busyPercent = Math.round((100 * (now.busy - before.busy)) / Math.max(1, now.all - before.all))
    print(`\nThe suites took ${this.#clock().trim()} min, and the cores were ${busyPercent} % busy.`)
    const outdated = [...this.#passed].filter(({ command }) => journal.passed(command)!.version !== version)
    if (outdated.length > 0) print(`${outdated.length} of the commands passed on other code than this.`)
    print(`commands: ${this.#passed.size} passed, ${failed.length} failed${notRun > 0 ? `, ${notRun} skipped` : ''}`)
    return this.#isInterrupted ? 130 : failed.length > 0 ? 1 : 0
  }

  #line(mark: string, step: Step, { seconds, cpuSeconds }: Times, summary: string): string {
    const times = `${String(seconds).padStart(5)} s, CPU${String(cpuSeconds).padStart(5)} s`
    return `${this.#clock()} ${mark.padEnd(5)} ${step.name.padEnd(16)}${times}  ${summary}`
  }

  #clock(): string {
    const seconds = Math.round((performance.now() - this.#startedAt) / 1000)
    return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`.padStart(6)
  }
}

function cpuTimes(): { busy: number; all: number } {
  const all = cpus().reduce((sum, { times }) => sum + Object.values(times).reduce((a, b) => a + b), 0)
  return { all, busy: cpus().reduce((rest, { times }) => rest - times.idle, all) }
}

import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join, resolve } from 'node:path'
import { removeUnlessMounted } from '../folders.js'
import { Program } from '../program.js'
import type { Step } from './steps.js'

/** How long an interrupted suite may take to remove its nodes, mounts and containers. */
const CLEAN_UP_MS_MAX = 120_000
const LOWEST_PRIORITY = 19

export interface Times {
  readonly seconds: number
  /** Of the suite and the processes that it has waited for. */
  readonly cpuSeconds: number
}

export interface StepResult extends Times {
  readonly hasPassed: boolean
  /** The counts of its checks, or why it has none. */
  readonly summary: string
  readonly output: string
  readonly logFile: string
}

/** The process of a step, with its own temporary folder and its own folder for logs. */
export class RunningStep {
  readonly result: Promise<StepResult>
  readonly #program: Program
  readonly #timesFile: string
  #isLate = false

  constructor(step: Step, logs: string, timeoutMs: number) {
    rmSync(logs, { recursive: true, force: true })
    mkdirSync(logs, { recursive: true })
    // The name is short, because the path of a Unix socket is limited. Some suites run programs as other users.
    const temporary = realpathSync(mkdtempSync(join(tmpdir(), 'ci-')))
    chmodSync(temporary, 0o1777)

    const PATH = `${resolve('node_modules/.bin')}${delimiter}${process.env.PATH}`
    // With the trap, the shell waits for an interrupted suite to clean up.
    const script = `trap : TERM; ${step.shellLine} < /dev/null; status=$?; times > "$0"; exit $status`
    this.#timesFile = join(logs, 'times.txt')
    this.#program = new Program(step.name, ['bash', '-c', script, this.#timesFile], {
      logFile: join(logs, 'output.txt'),
      env: { PATH, TMPDIR: temporary, OTTLA_TEST_LOGS: logs },
      niceness: 0,
    })
    if (step.load === 'background') this.#program.yieldCpu(LOWEST_PRIORITY)
    this.result = this.#untilEnd(timeoutMs).finally(() => removeUnlessMounted(temporary))
  }

  /** Asks the suite to clean up, and kills it if that takes too long. */
  async interrupt(): Promise<void> {
    this.#program.signalGroup('SIGTERM')
    await this.#program.ended(CLEAN_UP_MS_MAX)
  }

  async #untilEnd(timeoutMs: number): Promise<StepResult> {
    const startedAt = performance.now()
    const late = setTimeout(() => {
      this.#isLate = true
      void this.interrupt()
    }, timeoutMs)
    const status = await this.#program.exited
    clearTimeout(late)
    // A failed suite may have left processes behind.
    this.#program.signalGroup('SIGKILL')

    const output = this.#program.output()
    return {
      hasPassed: status === 0 && !this.#isLate,
      seconds: Math.round((performance.now() - startedAt) / 1000),
      cpuSeconds: readCpuSeconds(this.#timesFile),
      summary: this.#isLate ? 'did not end in time' : summaryOf(output),
      output,
      logFile: this.#program.logFile,
    }
  }
}

/** Adds up the output of the shell's command `times`. A shell that was killed has left none. */
function readCpuSeconds(file: string): number {
  const times = [...(existsSync(file) ? readFileSync(file, 'utf8') : '').matchAll(/(\d+)m(\d+)[.,](\d+)s/g)]
  return Math.round(times.reduce((sum, [, minutes, whole, part]) => sum + 60 * +minutes! + +`${whole}.${part}`, 0))
}

/** Reads the counts of our report or of Node's test runner. Other programs say in their last line what they did. */
function summaryOf(output: string): string {
  const ours = output.match(/^\d+ passed, \d+ failed|^SKIPPED: .*/gm)?.at(-1)
  const [, passed, failed] = /^[#ℹ] pass (\d+)\n[#ℹ] fail (\d+)$/m.exec(output) ?? []
  return passed !== undefined ? `${passed} passed, ${failed} failed` : (ours ?? output.trimEnd().split('\n').at(-1)!)
}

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
  /** The CPU time of the suite, including the child processes that it has waited for. */
  readonly cpuSeconds: number
}

export interface StepResult extends Times {
  readonly hasPassed: boolean
  /** The numbers of passed and failed checks, or the reason why no check has run. */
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
    // Keep the folder's name short, because Unix socket paths have a length limit. Make it writable for everyone,
    // because some suites run programs as other users.
    const temporary = realpathSync(mkdtempSync(join(tmpdir(), 'ci-')))
    chmodSync(temporary, 0o1777)

    const PATH = [resolve('node_modules/.bin'), process.env.PATH].join(delimiter)
    // With the trap, the shell waits for an interrupted suite to clean up.
    const script = `trap : TERM; ${step.shellLine} < /dev/null; status=$?; times > "$0"; exit $status`
    this.#timesFile = join(logs, 'times.txt')
    this.#program = new Program(step.name, ['sh', '-c', script, this.#timesFile], {
      logFile: join(logs, 'output.txt'),
      env: { PATH, TMPDIR: temporary, OTTLA_TEST_LOGS: logs },
      niceness: 0,
    })
    if (step.load === 'background') this.#program.yieldCpu(LOWEST_PRIORITY)
    // A background step makes little progress until the other steps have ended, so it gets twice the time.
    const limitMs = step.load === 'background' ? 2 * timeoutMs : timeoutMs
    this.result = this.#untilEnd(limitMs).finally(() => removeUnlessMounted(temporary))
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

/** Adds up the CPU times that the shell's `times` command has written to `file`. Returns 0 if the shell was killed. */
function readCpuSeconds(file: string): number {
  const times = [...(existsSync(file) ? readFileSync(file, 'utf8') : '').matchAll(/(\d+)m(\d+)[.,](\d+)s/g)]
  return Math.round(times.reduce((sum, [, minutes, whole, part]) => sum + 60 * +minutes! + +`${whole}.${part}`, 0))
}

/**
 * Extracts the numbers of passed and failed checks from the output of our harness or of Node's test runner. For any
 * other program, it returns the last line.
 */
function summaryOf(output: string): string {
  const ours = output.match(/^\d+ passed, \d+ failed|^SKIPPED: .*/gm)?.at(-1)
  const [, passed, failed] = /^[#ℹ] pass (\d+)\n[#ℹ] fail (\d+)$/m.exec(output) ?? []
  return passed !== undefined ? `${passed} passed, ${failed} failed` : (ours ?? output.trimEnd().split('\n').at(-1)!)
}

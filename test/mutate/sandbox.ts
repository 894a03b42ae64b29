/** A private copy of the project, in which one test file at a time runs against changed code. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { hasMounts, removeUnlessMounted } from '../harness/folders.js'

const POLL_MS = 50
const TICKS_PER_SECOND = 100

export interface Times {
  /** Seconds of CPU time. */
  readonly cpu: number
  /** The elapsed seconds, not counting the time that the process waited for a free core. */
  readonly elapsed: number
}

export interface Run extends Times {
  /** `busy` means that the run exceeded its `cpu` limit, and `stalled` that it exceeded its `elapsed` limit. */
  readonly end: 'passed' | 'failed' | 'busy' | 'stalled'
}

export function compiledPathOf(source: string): string {
  return `dist/${source.replace(/\.ts$/, '.js')}`
}

/**
 * Reads the CPU time and elapsed time of a process, both nearly independent of the machine's load. Without Linux's
 * /proc, it returns the wall time for both.
 */
function readTimes(pid: number, wall: number): Times {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ')
    const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0)
    const waitedNs = Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[1])
    return { cpu: ticks / TICKS_PER_SECOND, elapsed: wall - waitedNs / 1e9 }
  } catch {
    return { cpu: wall, elapsed: wall }
  }
}

export class Sandbox {
  readonly #root = mkdtempSync(join(tmpdir(), 'mutate-'))
  readonly reportPath = join(this.#root, 'infected')
  #pid: number | undefined

  /**
   * Fills the sandbox.
   * package.json and dist/ are copied, not linked: Node.js resolves `#src/` from their real path.
   */
  fill(): void {
    for (const name of readdirSync('.')) {
      const filter = (path: string) => !path.endsWith('.map')
      if (name === 'dist' || name === 'package.json') cpSync(name, join(this.#root, name), { recursive: true, filter })
      else symlinkSync(resolve(name), join(this.#root, name))
    }
  }

  /** Runs a test file until its first failure. `code` maps source paths to the compiled code that replaces them. */
  async run(test: string, code: ReadonlyMap<string, string>, limits: Times): Promise<Run> {
    const temporary = mkdtempSync(join(this.#root, 't'))
    const originals = new Map<string, Buffer>()
    for (const [source, text] of code) {
      const path = join(this.#root, compiledPathOf(source))
      originals.set(path, readFileSync(path))
      writeFileSync(path, text)
    }
    writeFileSync(this.reportPath, '')
    const run = await this.#watch(test, temporary, limits)
    for (const [path, bytes] of originals) writeFileSync(path, bytes)
    // A killed test may leave a slow disk mounted for a moment. In that case, the folder is removed with the sandbox.
    if (!hasMounts(temporary)) removeUnlessMounted(temporary)
    return run
  }

  async #watch(test: string, temporary: string, limits: Times): Promise<Run> {
    // Use the same environment as test/run.ts.
    // Temporary files go into the sandbox, as a killed test cannot delete them.
    const hidden = /^(NODE_EXTRA_CA_CERTS|NODE_TEST_CONTEXT|OTTLA_(PROFILE|BOOTSTRAP_SERVER|COMMAND_CONFIG|REGISTRY))$/
    const inherited = Object.fromEntries(Object.entries(process.env).filter(([name]) => !hidden.test(name)))
    const env = {
      ...inherited,
      DEFAULT_SEED: '1',
      OTTLA_CONFIG_DIR: join(this.#root, 'no-profiles'),
      TMPDIR: temporary,
    }
    const guard = join(this.#root, 'dist/test/support/buffer-guard.cjs')
    const args = ['--require', guard, '--test-reporter=tap', compiledPathOf(test)]
    const child = spawn(process.execPath, args, {
      cwd: this.#root,
      env,
      detached: true,
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    this.#pid = child.pid

    const start = performance.now()
    let times: Times = { cpu: 0, elapsed: 0 }
    let end: Run['end'] | undefined
    const stop = (reason: Run['end']) => {
      end ??= reason
      this.#kill()
    }
    const timer = setInterval(() => {
      times = readTimes(child.pid!, (performance.now() - start) / 1000)
      if (times.cpu > limits.cpu) stop('busy')
      if (times.elapsed > limits.elapsed) stop('stalled')
    }, POLL_MS)
    let unfinishedLine = ''
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      const lines = (unfinishedLine + text).split('\n')
      unfinishedLine = lines.pop()!
      if (lines.some(line => /^ *not ok \d(?!.* # TODO)/.test(line))) stop('failed')
    })

    const [status] = await once(child, 'exit')
    clearInterval(timer)
    this.#kill()
    child.stdout.destroy()
    return { ...times, end: end ?? (status === 0 ? 'passed' : 'failed') }
  }

  /** Ends the test's process group, which includes the nodes that it has started. */
  #kill(): void {
    try {
      if (this.#pid !== undefined) process.kill(-this.#pid, 'SIGKILL')
    } catch {
      // All processes of the group have already ended.
    }
    this.#pid = undefined
  }

  remove(): void {
    this.#kill()
    removeUnlessMounted(this.#root)
  }
}

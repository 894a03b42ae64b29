import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { startTimer } from './real-time.js'

export interface TreeOptions {
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string | undefined
  readonly onOutput: (text: string) => void
}

const IS_WINDOWS = process.platform === 'win32'
/** An environment variable that all descendants inherit. It identifies them even after they leave the process group. */
const MARK = 'OTTLA_PROCESS_TREE'
/**
 * A shell script that reads process group ids from its standard input. When the input ends, the script kills those
 * groups, and all processes that have this tree's MARK in their environment. The script gets the mark as $0.
 */
const GUARD =
  'while read id; do ids="$ids -$id"; done; kill -s KILL -- $ids; ' +
  'kill -s KILL $(grep -ls "$0" /proc/[0-9]*/environ | cut -d / -f 3)'

/** Matches the command line of a shell or package manager. Some pass a signal on to their child, and some do not. */
const LAUNCHER = /^(\S*node )?(\S*\/)?((ba|da|a|z|k)?sh|np[mx]|pnpm|yarn)(-cli)?(\.c?js)?( |$)/
const TERMINATE_POLL_MS = 100

interface ProcessEntry {
  readonly id: number
  readonly parent: number
  readonly group: number
  readonly command: string
}

/** A running command and all processes that it starts. They are all killed, even if our own process dies first. */
export class ProcessTree {
  /** How the command has ended, such as 'status 1'. It is set when all processes have closed their output. */
  outcome: string | null = null
  readonly #child: ChildProcess
  readonly #mark: string
  readonly #groups = new Set<number>()
  readonly #guard: ChildProcess | null

  private constructor(child: ChildProcess, mark: string) {
    this.#child = child
    this.#mark = mark
    this.#guard = IS_WINDOWS
      ? null
      : spawn('sh', ['-c', GUARD, mark], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
    for (const emitter of [this.#guard, this.#guard?.stdin]) emitter?.on('error', () => {})
    this.#addGroup(child.pid!)
    child.on('close', (status, signal) => {
      this.outcome = signal ?? `status ${status}`
    })
  }

  /** Rejects with the system's error if the program cannot be started. */
  static async start([program, ...args]: readonly string[], { env, cwd, onOutput }: TreeOptions): Promise<ProcessTree> {
    const mark = randomUUID()
    // Hide the variable of Node's test runner, which would make a Node.js child report its results to that runner.
    const { NODE_TEST_CONTEXT: _, ...inherited } = process.env
    // Standard input stays open, because some programs end when it closes.
    const child = spawn(program!, args, { cwd, env: { ...inherited, ...env, [MARK]: mark }, detached: !IS_WINDOWS })
    if (child.pid === undefined) throw (await once(child, 'error'))[0]
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', onOutput)
    return new ProcessTree(child, mark)
  }

  /** Finds the descendants that have process groups of their own, so that signals reach them too. Only on Linux. */
  survey(): void {
    if (process.platform !== 'linux') return
    for (const id of readdirSync('/proc').filter(name => /^\d+$/.test(name))) {
      try {
        if (!readFileSync(`/proc/${id}/environ`, 'latin1').includes(this.#mark)) continue
        // The fields after the program's name are the state, the parent and the process group.
        this.#addGroup(Number(readFileSync(`/proc/${id}/stat`, 'latin1').split(') ').at(-1)!.split(' ')[2]))
      } catch {
        // The process has ended, or belongs to another user.
      }
    }
  }

  /** Sends a signal to all processes of the tree. Does nothing on Windows, which has no such signals. */
  signal(name: 'SIGSTOP' | 'SIGCONT' | 'SIGTERM' | 'SIGKILL'): void {
    for (const group of IS_WINDOWS ? [] : this.#groups) {
      try {
        process.kill(-group, name)
      } catch {
        this.#groups.delete(group)
      }
    }
  }

  /**
   * Sends the program exactly one SIGTERM. A signal to the whole tree would arrive twice if a launcher passes it on. So
   * we signal the topmost processes that are not launchers. When those have ended, we signal what they left behind.
   */
  terminate(): void {
    this.survey()
    const list = () => listProcesses().filter(({ group }) => this.#groups.has(group))
    const unsignalled = new Set(list().map(({ id }) => id))
    const original = new Set(unsignalled)
    if (original.size === 0) this.signal('SIGTERM')
    const signalTopmost = (): void => {
      const alive = new Map(list().flatMap(each => (original.has(each.id) ? [[each.id, each] as const] : [])))
      const programs = [...alive.values()].filter(({ command }) => !LAUNCHER.test(command))
      const isTopmost = ({ parent }: ProcessEntry): boolean =>
        !alive.has(parent) || (!programs.includes(alive.get(parent)!) && isTopmost(alive.get(parent)!))
      for (const { id } of programs.length > 0 ? programs.filter(isTopmost) : alive.values()) {
        try {
          if (unsignalled.delete(id)) process.kill(id, 'SIGTERM')
        } catch {
          // The process has just ended.
        }
      }
      if ([...unsignalled].some(id => alive.has(id))) startTimer(TERMINATE_POLL_MS, signalTopmost)
    }
    signalTopmost()
  }

  kill(): void {
    if (IS_WINDOWS && this.outcome === null) spawnSync('taskkill', ['/T', '/F', '/PID', String(this.#child.pid)])
    this.signal('SIGKILL')
    this.survey()
    this.signal('SIGKILL')
    this.#groups.clear()
    this.#guard?.kill('SIGKILL')
    for (const stream of this.#child.stdio) stream?.destroy()
  }

  #addGroup(id: number): void {
    // Refuse the group ids 0 and 1: a signal to 0 would reach our own group, and one to -1 would reach every process.
    if (this.#groups.has(id) || !(id > 1)) return
    this.#groups.add(id)
    this.#guard?.stdin?.write(`${id}\n`)
  }
}

/** Lists the processes of the machine, without zombies. Slim Linux images have no `ps`, and macOS has no /proc. */
function listProcesses(): ProcessEntry[] {
  const fromProc = (id: string): string => {
    try {
      const fields = readFileSync(`/proc/${id}/stat`, 'latin1').split(') ').at(-1)!.split(' ', 3)
      return [id, ...fields, ...readFileSync(`/proc/${id}/cmdline`, 'latin1').split('\0')].join(' ')
    } catch {
      return ''
    }
  }
  const columns = ['pid=', 'state=', 'ppid=', 'pgid=', 'args='].flatMap(column => ['-o', column])
  const lines =
    process.platform === 'linux'
      ? readdirSync('/proc')
          .filter(name => /^\d+$/.test(name))
          .map(fromProc)
      : (spawnSync('ps', ['-A', ...columns], { encoding: 'utf8' }).stdout ?? '').split('\n')
  return lines.flatMap(line => {
    const [id, state = 'Z', parent, group, ...words] = line.trim().split(/\s+/)
    if (state.startsWith('Z')) return []
    return { id: Number(id), parent: Number(parent), group: Number(group), command: words.join(' ') }
  })
}

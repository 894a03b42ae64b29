import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { startTimer } from './real-time.js'

const IDLE_MS = 30_000
/** The size of the child's thread pool. libuv uses at most half of it for lookups. */
const POOL_THREADS = '128'

/** The script of the child. It kills itself when stdin closes, because a normal exit waits for hanging lookups. */
const SCRIPT = `
const { lookup } = require('node:dns')
require('node:readline').createInterface({ input: process.stdin }).on('line', line => {
  const [id, host, hints] = JSON.parse(line)
  lookup(host, { all: true, hints }, (error, found) => {
    const problem = error ? { ...error, code: error.code, message: error.message } : undefined
    process.stdout.write(JSON.stringify({ id, problem, addresses: found?.map(one => one.address) }) + '\\n')
  })
}).on('close', () => process.kill(process.pid, 'SIGKILL'))
`

interface Answer {
  readonly id: number
  readonly problem?: { readonly message: string }
  readonly addresses: readonly string[]
}

/**
 * A child process that looks up host names. Worker threads cannot do that: they share the thread pool of the process,
 * and Node.js has no synchronous lookup. The process ends when it has been idle for a while.
 */
export class LookupProcess {
  readonly #child: ChildProcess
  readonly #waiting = new Map<number, (answer: Answer | null) => void>()
  #nextId = 0
  #cancelExpiry = (): void => {}
  #state: 'running' | 'expired' | 'failed' = 'running'

  constructor() {
    const env = { ...process.env, NODE_OPTIONS: '', UV_THREADPOOL_SIZE: POOL_THREADS }
    this.#child = spawn(process.execPath, ['-e', SCRIPT], { env, stdio: ['pipe', 'pipe', 'ignore'], windowsHide: true })
    this.#child.on('error', () => this.#end('failed')).on('exit', () => this.#end('failed'))
    // stdin and stdout are missing if the spawn failed for lack of file descriptors.
    this.#child.stdin?.on('error', () => this.#end('failed'))
    if (this.#child.stdout) createInterface({ input: this.#child.stdout }).on('line', line => this.#onLine(line))
    for (const stream of [this.#child.stdin, this.#child.stdout]) (stream as Socket | null)?.unref?.()
  }

  get state(): 'running' | 'expired' | 'failed' {
    return this.#state
  }

  /** Looks up a host in the child process. Resolves with null if the child ends without an answer. */
  async lookUp(host: string, hints: number): Promise<readonly string[] | null> {
    const id = this.#nextId++
    this.#cancelExpiry()
    this.#child.ref()
    this.#child.stdin?.write(`${JSON.stringify([id, host, hints])}\n`)
    const answer = await new Promise<Answer | null>(resolve => this.#waiting.set(id, resolve))
    if (answer?.problem !== undefined) throw Object.assign(new Error(answer.problem.message), answer.problem)
    return answer?.addresses ?? null
  }

  #onLine(line: string): void {
    let answer: Answer
    try {
      answer = JSON.parse(line)
    } catch {
      // Ignore lines that are not JSON: a resolver library may print to stdout.
      return
    }
    const resolve = this.#waiting.get(answer?.id)
    if (resolve === undefined) return
    this.#waiting.delete(answer.id)
    resolve(answer)
    if (this.#waiting.size > 0) return
    this.#child.unref()
    this.#cancelExpiry = startTimer(IDLE_MS, () => this.#end('expired'))
  }

  #end(state: 'expired' | 'failed'): void {
    if (this.#state !== 'running') return
    this.#state = state
    this.#cancelExpiry()
    this.#child.stdin?.destroy()
    for (const resolve of this.#waiting.values()) resolve(null)
    this.#waiting.clear()
  }
}

import { type ChildProcess, spawn } from 'node:child_process'

/** How a child process ended, and its output. `code` is null if a signal ended it. */
export interface Finished {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
  readonly stdout: string
  readonly stderr: string
  readonly timedOut: boolean
}

export interface RunOptions {
  readonly cwd?: string
  readonly env?: Readonly<Record<string, string | undefined>>
  /** The content of standard input. Default: empty. */
  readonly input?: string | Uint8Array
  /** After this time the process gets SIGTERM, and SIGKILL five seconds later. Default: two minutes. */
  readonly timeoutMs?: number
  /** Called with each complete line of standard output. */
  readonly onLine?: (line: string) => void
  /** Called with each complete line of standard error. */
  readonly onErrorLine?: (line: string) => void
  /** Called once, with the running process. */
  readonly onStart?: (child: ChildProcess) => void
}

/** How much of each stream is kept, so that endless output does not fill the memory. */
const outputBytesMax = 16 * 1024 * 1024

const running = new Set<ChildProcess>()

/** Kills all running processes. Called when this process is interrupted. */
export function endAllProcesses(): void {
  for (const child of running) child.kill('SIGKILL')
}

/**
 * Returns the environment for a child process. Our own scripts run without NODE_EXTRA_CA_CERTS, because reading those
 * certificates triples the start time of Node.js, and only package managers need them.
 */
export function environmentOf(command: string, added: RunOptions['env']): NodeJS.ProcessEnv {
  const isOwnScript = command === process.execPath && process.platform !== 'win32'
  return { ...process.env, ...(isOwnScript ? { NODE_EXTRA_CA_CERTS: undefined } : {}), ...added }
}

/** Runs a program and waits until it ends. Rejects only if it cannot be started. */
export function run(command: string, args: readonly string[], options: RunOptions = {}): Promise<Finished> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, {
      cwd: options.cwd,
      env: environmentOf(command, options.env),
      stdio: ['pipe', 'pipe', 'pipe'],
    })
    running.add(child)
    let timedOut = false
    let kill: NodeJS.Timeout | undefined
    const timer = setTimeout(() => {
      timedOut = true
      child.kill('SIGTERM')
      kill = setTimeout(() => child.kill('SIGKILL'), 5_000)
    }, options.timeoutMs ?? 120_000)
    const stdout = collect(child.stdout, options.onLine)
    const stderr = collect(child.stderr, options.onErrorLine)
    // A program may end before it has read its input. Its exit status shows whether that is a failure.
    child.stdin.on('error', () => {})
    child.stdin.end(options.input)
    const settle = () => {
      running.delete(child)
      clearTimeout(timer)
      clearTimeout(kill)
    }
    child.on('error', error => {
      settle()
      reject(new Error(`cannot run ${command}: ${error.message}`))
    })
    child.on('close', (code, signal) => {
      settle()
      resolve({ code, signal, stdout: stdout(), stderr: stderr(), timedOut })
    })
    options.onStart?.(child)
  })
}

function collect(stream: NodeJS.ReadableStream, onLine: ((line: string) => void) | undefined): () => string {
  const chunks: string[] = []
  let kept = 0
  let rest = ''
  stream.setEncoding('utf8')
  stream.on('data', (chunk: string) => {
    if (kept < outputBytesMax) chunks.push(chunk)
    kept += chunk.length
    if (onLine === undefined) return
    const lines = (rest + chunk).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) onLine(line)
  })
  return () => {
    if (onLine !== undefined && rest !== '') onLine(rest)
    return chunks.join('')
  }
}

/** Runs a program. Throws with its output unless it exits with status 0. */
export async function runOrThrow(
  command: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<Finished> {
  const finished = await run(command, args, options)
  if (finished.code !== 0) throw new Error(`${[command, ...args].join(' ')}\n${describeEnd(finished)}`)
  return finished
}

/** Returns the standard output of a process. Throws unless it exited with status 0. */
export function outputOf(what: string, finished: Finished): string {
  if (finished.code !== 0) throw new Error(`${what} ${describeEnd(finished)}`)
  return finished.stdout
}

/** Describes how a process ended, with the last lines of its output. */
export function describeEnd(finished: Finished): string {
  const how = finished.timedOut
    ? 'did not end in time'
    : finished.code === null
      ? `was ended by ${finished.signal}`
      : `ended with status ${finished.code}`
  const tail = (text: string) => text.trimEnd().split('\n').slice(-30).join('\n')
  return [how, tail(finished.stdout), tail(finished.stderr)].filter(part => part !== '').join('\n')
}

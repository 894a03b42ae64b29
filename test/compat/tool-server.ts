import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import type { Finished, RunOptions } from '../harness/process.js'
import { oracleScript } from './broker.js'

type Server = ChildProcessByStdio<Writable, Readable, Readable>

/** How many characters of standard error are kept. */
const ERROR_CHARS_MAX = 4000
const JAVA_OPTIONS = '-Xmx256M -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xshare:auto'

/**
 * Runs Kafka's command line tools one after another in one Java process, which starts with the first tool. See
 * Serve.java.
 */
export class ToolServer {
  readonly #javaFlags: readonly string[]
  #server: Server | null = null
  #last: Promise<unknown> = Promise.resolve()

  constructor(javaFlags: readonly string[] = []) {
    this.#javaFlags = javaFlags
  }

  /** Runs a tool after the previous ones have ended. Uses only the options `input` and `timeoutMs`. */
  run(tool: string, args: readonly string[], { input = '', timeoutMs = 60_000 }: RunOptions): Promise<Finished> {
    const line = `${JSON.stringify({ tool, args, input: input.toString() })}\n`
    const finished = this.#last.then(() => this.#ask(line, timeoutMs))
    this.#last = finished
    return finished
  }

  end(): void {
    this.#server?.kill('SIGKILL')
    this.#server = null
  }

  /** Never rejects: if the Java process ends, the tool has ended too. */
  #ask(line: string, timeoutMs: number): Promise<Finished> {
    const server = (this.#server ??= start(this.#javaFlags))
    return new Promise(resolve => {
      let timedOut = false
      let errors = ''
      const settle = (finished: Finished) => {
        clearTimeout(timer)
        lines.close()
        server.stderr.removeAllListeners('data')
        server.removeAllListeners('close')
        resolve(finished)
      }
      const lines = createInterface({ input: server.stdout }).once('line', text => {
        settle({ ...(JSON.parse(text) as Result), signal: null, timedOut: false })
      })
      server.stderr.on('data', (text: string) => {
        errors = (errors + text).slice(-ERROR_CHARS_MAX)
      })
      server.once('close', (code, signal) => {
        if (this.#server === server) this.#server = null
        settle({ code, signal, stdout: '', stderr: errors, timedOut })
      })
      const timer = setTimeout(() => {
        timedOut = true
        server.kill('SIGKILL')
      }, timeoutMs)
      server.stdin.write(line)
    })
  }
}

interface Result {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

function start(javaFlags: readonly string[]): Server {
  const server = spawn('bash', [oracleScript, 'serve'], {
    env: { ...process.env, KAFKA_HEAP: [JAVA_OPTIONS, ...javaFlags].join(' ') },
    stdio: ['pipe', 'pipe', 'pipe'],
  })
  server.stderr.setEncoding('utf8')
  // Writing fails if the process has ended, which is handled elsewhere.
  server.stdin.on('error', () => {})
  return server
}

import type { SuiteContext } from '../harness/checks.js'
import type { Finished, RunOptions } from '../harness/process.js'
import { Program } from '../harness/program.js'
import { oracleScript } from './broker.js'

/** Returns a context that runs all Kafka tools in one Java process. That process stops when the part ends. */
export function withToolServer<Context extends SuiteContext>(context: Context): Context {
  const server = new ToolServer()
  context.defer(() => server.end())
  return { ...context, runTool: server.run.bind(server) }
}

/**
 * Runs Kafka's command line tools one after another in one Java process, which starts with the first tool. See
 * Serve.java.
 */
export class ToolServer {
  readonly #javaFlags: readonly string[]
  #server: Program | null = null
  #last: Promise<unknown> = Promise.resolve()
  #onAnswer: (line: string) => void = () => {}

  constructor(javaFlags: readonly string[] = []) {
    this.#javaFlags = javaFlags
  }

  /** Runs a tool after the previous ones have ended. Uses only the options `input` and `timeoutMs`. */
  run(tool: string, args: readonly string[], { input = '', timeoutMs = 60_000 }: RunOptions): Promise<Finished> {
    const line = JSON.stringify({ tool, args, input: input.toString() })
    const finished = this.#last.then(() => this.#ask(line, timeoutMs))
    this.#last = finished
    return finished
  }

  end(): void {
    this.#server?.kill()
    this.#server = null
  }

  /** Never rejects: if the Java process ends, the tool has ended too. */
  async #ask(line: string, timeoutMs: number): Promise<Finished> {
    if (this.#server?.isRunning !== true) {
      const env = { KAFKA_HEAP: ['-Xmx256M', ...this.#javaFlags].join(' ') }
      const options = { env, niceness: 0, onLine: (text: string) => this.#onAnswer(text) }
      this.#server = new Program('tool-server', ['bash', oracleScript, 'serve'], options)
    }
    const server = this.#server
    let timedOut = false
    const timer = setTimeout(() => {
      timedOut = true
      server.kill()
    }, timeoutMs)
    server.writeLine(line)
    const answer = await Promise.race([new Promise<string>(resolve => (this.#onAnswer = resolve)), server.exited])
    clearTimeout(timer)

    if (timedOut) await server.exited
    if (typeof answer === 'string') return { ...JSON.parse(answer), signal: null, timedOut: false }
    // The server's log also contains the results of earlier tools. Remove them from this tool's output.
    const stderr = server.lastLines().replace(/^\{"code".*\n?/gm, '')
    return { code: server.child.exitCode, signal: server.child.signalCode, stdout: '', stderr, timedOut }
  }
}

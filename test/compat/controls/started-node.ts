import { join, resolve } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { Program } from '../../harness/program.js'

export const OTTLA = resolve('dist/bundle/main.js')

export interface StartedNode {
  readonly bootstrap: string
  readonly url: string
  /** Calls a control, which must succeed. */
  control(name: string, body?: object): Promise<unknown>
  kill(): Promise<unknown>
}

/** The processes of one check. Their files are in `directory`. */
export class StartedNodes {
  readonly directory: string
  readonly #context: SuiteContext

  constructor(context: SuiteContext) {
    this.directory = temporaryFolder(context, 'controls')
    this.#context = context
  }

  /** Runs `ottla start` as a single node on free ports. */
  async single(flags: readonly string[]): Promise<StartedNode> {
    const port = await freePort()
    const data = flags.includes('--ephemeral') ? [] : ['--data', join(this.directory, 'data')]
    return await this.start([...flags, ...data, '--port', String(port)], port)
  }

  /** Runs `ottla start`, and waits for /readyz. */
  async start(flags: readonly string[], port: number): Promise<StartedNode> {
    const http = await freePort()
    const url = `http://127.0.0.1:${http}`
    const command = [process.execPath, OTTLA, 'start', ...flags, '--http', String(http)]
    const program = new Program('controls', command, { env: { TMPDIR: this.directory } })
    const kill = () => program.stop('SIGKILL')
    this.#context.defer(kill)
    await program.until(async () => (await fetch(`${url}/readyz`).catch(() => null))?.ok === true)
    const control = async (name: string, body = {}): Promise<unknown> => {
      const response = await fetch(`${url}/test/${name}`, { method: 'POST', body: JSON.stringify(body) })
      if (!response.ok) throw new Error(`${name}: ${response.status} ${await response.text()}`)
      return await response.json()
    }
    return { bootstrap: `127.0.0.1:${port}`, url, control, kill }
  }
}

export type Checks = Readonly<Record<string, (nodes: StartedNodes) => Promise<void>>>

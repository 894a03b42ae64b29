import assert from 'node:assert/strict'
import { join, resolve } from 'node:path'
import { freePort } from '../../harness/ports.js'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'

export const OTTLA = resolve('dist/bundle/main.js')

export interface StartedNode {
  readonly bootstrap: string
  readonly url: string
  /** Calls a control, which must succeed. */
  control(name: string, body?: object): Promise<unknown>
  kill(): Promise<void>
}

/** The processes of one check. Their files are in `directory`. */
export class StartedNodes {
  readonly directory: string
  readonly #programs: Program[] = []

  constructor(directory: string) {
    this.directory = directory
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
    const command = [
      'env',
      `TMPDIR=${this.directory}`,
      process.execPath,
      OTTLA,
      'start',
      ...flags,
      '--http',
      String(http),
    ]
    const program = new Program('controls', command)
    this.#programs.push(program)
    await eventually(async () => assert.ok(!program.isRunning || (await fetch(`${url}/readyz`)).ok), 60_000, 25)
    program.assertRunning()
    const control = async (name: string, body = {}): Promise<unknown> => {
      const response = await fetch(`${url}/test/${name}`, { method: 'POST', body: JSON.stringify(body) })
      if (!response.ok) throw new Error(`${name}: ${response.status} ${await response.text()}`)
      return await response.json()
    }
    return { bootstrap: `127.0.0.1:${port}`, url, control, kill: () => kill(program) }
  }

  async close(): Promise<void> {
    await Promise.all(this.#programs.map(kill))
  }
}

async function kill(program: Program): Promise<void> {
  if (program.isRunning) program.kill()
  await program.ended(30_000)
}

export type Checks = Readonly<Record<string, (nodes: StartedNodes) => Promise<void>>>

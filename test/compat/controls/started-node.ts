import { join } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { type NodeSetup, TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'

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
    const node = new TestNode({ port: await freePort(), name: 'controls' })
    const data = flags.includes('--ephemeral') ? [] : ['--data', join(this.directory, 'data')]
    node.command = [process.execPath, node.script, 'start', ...data, '--port', String(node.port)]
    return await this.start(node, flags)
  }

  /** Returns a node whose properties the caller has to write. */
  async add(id: number, listeners?: NodeSetup['listeners']): Promise<TestNode> {
    return new TestNode({
      id,
      port: await freePort(3),
      folder: this.directory,
      name: 'controls',
      ...(listeners && { listeners }),
    })
  }

  /** Runs `ottla start`, and waits for /readyz. */
  async start(node: TestNode, flags: readonly string[]): Promise<StartedNode> {
    const http = await freePort()
    const url = `http://127.0.0.1:${http}`
    node.launch({ flags: [...flags, '--http', String(http)], env: { TMPDIR: this.directory } })
    const kill = () => node.kill()
    this.#context.defer(kill)
    await node.program.until(async () => (await fetch(`${url}/readyz`).catch(() => null))?.ok === true)
    const control = async (name: string, body = {}): Promise<unknown> => {
      const response = await fetch(`${url}/test/${name}`, { method: 'POST', body: JSON.stringify(body) })
      if (!response.ok) throw new Error(`${name}: ${response.status} ${await response.text()}`)
      return await response.json()
    }
    return { bootstrap: node.address, url, control, kill }
  }
}

export type Checks = Readonly<Record<string, (nodes: StartedNodes) => Promise<void>>>

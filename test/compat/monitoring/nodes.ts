import assert from 'node:assert/strict'
import { join } from 'node:path'
import { TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { createTopicAt } from '../../support/plain-requests.js'
import { storeOptions } from '../../support/tiered-topic.js'
import { eventually } from '../../support/wait.js'

export const WAIT_MS = 60_000

/** A broker and controller with two log directories. */
export class MonitoredNode {
  readonly process: TestNode
  readonly address: string
  /** The label that Prometheus gives it. */
  readonly instance: string
  readonly httpUrl: string
  /** The log directory without the metadata. */
  readonly secondDirectory: string

  constructor(folder: string, id: number, port: number) {
    this.secondDirectory = join(folder, `second-${id}`)
    const directories = [join(folder, `first-${id}`), this.secondDirectory]
    this.process = new TestNode({ id, port, folder, directories, name: 'monitoring', niceness: 0 })
    this.address = this.process.address
    this.instance = `127.0.0.1:${port + 2}`
    this.httpUrl = `http://${this.instance}`
  }

  /** Starts the node unless it was started already. The heap is small, so that groups can fill their share. */
  start(heapMib = 128, moreDirectories: readonly string[] = []): void {
    const nodeFlags = [`--max-old-space-size=${heapMib}`, '--max-semi-space-size=4']
    const flags = ['--override', `log.dirs=${[...this.process.directories, ...moreDirectories]}`]
    if (this.process.mayEnd) this.process.launch({ nodeFlags, flags })
  }

  async stop(signal?: NodeJS.Signals): Promise<void> {
    await this.process.end(signal)
  }

  async restartWith(moreDirectories: readonly string[]): Promise<void> {
    await this.stop()
    this.start(undefined, moreDirectories)
    await this.expectReasons()
  }

  /** Waits until /readyz has exactly these reasons. */
  async expectReasons(...codes: readonly string[]): Promise<void> {
    const attempt = async () => {
      const response = await fetch(`${this.httpUrl}/readyz`)
      const { reasons } = (await response.json()) as { reasons: { code: string }[] }
      assert.deepEqual([response.status, reasons.map(({ code }) => code)], [codes.length === 0 ? 200 : 503, codes])
    }
    await eventually(attempt, WAIT_MS, 20)
  }

  /** `replicas` has the brokers of each partition. */
  async createTopic(name: string, replicas: number[][], config: Readonly<Record<string, string>> = {}): Promise<void> {
    await createTopicAt(this.address, placedTopic(name, replicas, config))
  }
}

export type Nodes = readonly [MonitoredNode, MonitoredNode, MonitoredNode]

export async function planNodes(folder: string, store: string): Promise<Nodes> {
  const port = await freePort(9)
  const nodeOf = (id: number) => new MonitoredNode(folder, id, port + 3 * (id - 1))
  const nodes = [nodeOf(1), nodeOf(2), nodeOf(3)] as const
  const options = {
    'offsets.topic.num.partitions': 1,
    'offset.metadata.max.bytes': 30_000,
    ...storeOptions(store, 1000),
  }
  for (const { process: node, instance } of nodes) {
    node.configure({ ...node.placeIn(nodes.map(one => one.process)), 'http.listener': instance, ...options })
  }
  return nodes
}

export async function startAll(nodes: readonly MonitoredNode[]): Promise<void> {
  for (const node of nodes) node.start()
  for (const node of nodes) await node.expectReasons()
}

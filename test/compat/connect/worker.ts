import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../harness/ports.js'
import type { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { startJava } from '../java.js'

const START_TIMEOUT_MS = 120_000

export interface WorkerSettings {
  readonly bootstrap: string
  /** The prefix for the group and the internal topics. */
  readonly prefix: string
  readonly folder: string
  readonly classpath: string
}

interface Status {
  readonly connector: { readonly state: string; readonly worker_id: string }
  readonly tasks: readonly { readonly state: string; readonly worker_id: string; readonly trace?: string }[]
}

/** A worker of Kafka Connect in distributed mode, with exactly-once support for source connectors. */
export class ConnectWorker {
  /** host:port of the REST interface, which is also the id of the worker. */
  readonly id: string
  readonly #program: Program

  private constructor(id: string, program: Program) {
    this.id = id
    this.#program = program
  }

  static async start(name: string, settings: WorkerSettings): Promise<ConnectWorker> {
    const port = await freePort()
    const file = join(settings.folder, `${name}.properties`)
    const lines = Object.entries(propertiesOf(settings, port)).map(([key, value]) => `${key}=${value}`)
    writeFileSync(file, `${lines.join('\n')}\n`)
    const main = 'org.apache.kafka.connect.cli.ConnectDistributed'
    const worker = new ConnectWorker(`localhost:${port}`, startJava(name, settings.classpath, [main, file]))
    await eventually(async () => {
      worker.#program.assertRunning()
      await worker.#request('GET', '/connectors')
    }, START_TIMEOUT_MS)
    return worker
  }

  /** Creates or changes a connector, as soon as the worker is a member of its group. */
  async configure(connector: string, config: Readonly<Record<string, string>>): Promise<void> {
    await eventually(() => this.#request('PUT', `/connectors/${connector}/config`, config), START_TIMEOUT_MS)
  }

  /** Returns the id of the worker that runs the only task of a connector. Throws unless both run. */
  async workerOf(connector: string): Promise<string> {
    const status = (await this.#request('GET', `/connectors/${connector}/status`)) as Status
    const states = [status.connector, ...status.tasks].map(({ state }) => state)
    assert.deepEqual(states, ['RUNNING', 'RUNNING'], JSON.stringify(status))
    return status.tasks[0]!.worker_id
  }

  /** Returns the position of a file source in its file. */
  async positionOf(connector: string): Promise<number> {
    const { offsets } = (await this.#request('GET', `/connectors/${connector}/offsets`)) as {
      offsets: readonly { offset: { position: number } }[]
    }
    return offsets[0]?.offset.position ?? 0
  }

  async kill(): Promise<void> {
    await this.#program.stop('SIGKILL')
  }

  async #request(method: string, path: string, body?: object): Promise<unknown> {
    const response = await fetch(`http://${this.id}${path}`, {
      method,
      headers: { 'content-type': 'application/json' },
      signal: AbortSignal.timeout(30_000),
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`${method} ${path} returned ${response.status}: ${text}`)
    return JSON.parse(text)
  }
}

function propertiesOf({ bootstrap, prefix }: WorkerSettings, port: number): Record<string, string> {
  const converter = 'org.apache.kafka.connect.storage.StringConverter'
  return {
    'bootstrap.servers': bootstrap,
    'group.id': `${prefix}workers`,
    'exactly.once.source.support': 'enabled',
    'key.converter': converter,
    'value.converter': converter,
    'config.storage.topic': `${prefix}configs`,
    'offset.storage.topic': `${prefix}offsets`,
    'offset.storage.partitions': '3',
    'status.storage.topic': `${prefix}status`,
    'status.storage.partitions': '1',
    'offset.flush.interval.ms': '1000',
    // Sink connectors do not read aborted transactions.
    'consumer.isolation.level': 'read_committed',
    // The tasks of a killed worker move as soon as its session expires.
    'scheduled.rebalance.max.delay.ms': '0',
    'session.timeout.ms': '10000',
    listeners: `http://localhost:${port}`,
    'plugin.discovery': 'service_load',
  }
}

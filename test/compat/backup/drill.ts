import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext, step } from '../../harness/checks.js'
import { type Kind, TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { type Finished, outputOf, type RunOptions, run } from '../../harness/process.js'
import { eventually } from '../../support/wait.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { combinedNodes, type MixedPlan } from '../mixed/node.js'
import type { S3Server } from '../object-store/servers.js'
import type { StoreProxy } from '../object-store/store-proxy.js'
import { SETTLE_MS } from './partition-client.js'

export function planNodes(kind: Kind, count: number): MixedPlan {
  const topics = ['default', 'offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic']
  const options = {
    'auto.create.topics.enable': 'false',
    ...Object.fromEntries(topics.map(prefix => [`${prefix}.replication.factor`, String(count)])),
  }
  return { ...combinedNodes(kind, count), directories: 2, isUnderLoad: true, options }
}

/** Runs a single node on a restored folder during `body`, and then deletes the folder. */
export async function withNodeOn<T>(data: string, script: string, body: (address: string) => Promise<T>): Promise<T> {
  const node = new TestNode({ data, script, host: 'localhost', port: await freePort(2), name: 'restored' })
  try {
    await node.start()
    return await body(node.address)
  } finally {
    await node.kill()
    rmSync(data, { recursive: true })
  }
}

/** What each part of the suite works with: the source cluster, a bucket behind a proxy, and the `ottla` command. */
export class Drill {
  readonly cluster: MixedCluster
  readonly server: S3Server
  readonly proxy: StoreProxy
  readonly context: SuiteContext
  readonly #script: string

  constructor(cluster: MixedCluster, script: string, server: S3Server, proxy: StoreProxy, context: SuiteContext) {
    this.cluster = cluster
    this.#script = script
    this.server = server
    this.proxy = proxy
    this.context = context
  }

  /** A destination in the bucket. `port` may be that of the proxy. */
  url(name: string, port?: number): string {
    return this.server.url(this.context.prefix + name, port)
  }

  /** Runs `ottla` with the words of the line. Without `-b`, it connects to the source. */
  attempt(line: string, options: RunOptions = {}): Promise<Finished> {
    const env = { ...this.server.env, OTTLA_BOOTSTRAP_SERVER: this.cluster.allAddresses }
    return run(process.execPath, [this.#script, ...line.split(' ')], { env, timeoutMs: 600_000, ...options })
  }

  /** Like `attempt`, but the status must be 0. Returns the standard output. */
  async ottla(line: string, options: RunOptions = {}): Promise<string> {
    return outputOf(`ottla ${line}`, await this.attempt(line, options))
  }

  /** The values that `ottla configs list` shows with these arguments. */
  async options(line: string): Promise<Record<string, string>> {
    const rows: { name: string; value: string }[] = JSON.parse(await this.ottla(`configs list ${line} --json`))
    return Object.fromEntries(rows.map(({ name, value }) => [name, value]))
  }

  /** Retries, because a new cluster refuses topics until its brokers have registered. */
  async createTopics(line: string): Promise<void> {
    await eventually(() => this.ottla(`topics create ${line}`), SETTLE_MS)
  }

  /** Restores a single node beside the source, and runs it during `body`. `source` may be followed by flags. */
  async withRestored<T>(source: string, body: (address: string) => Promise<T>): Promise<T> {
    const data = mkdtempSync(join(this.cluster.folder, 'restored-'))
    await this.ottla(`restore ${source} --data ${data}`)
    return withNodeOn(data, this.#script, body)
  }

  check(name: string, body: () => Promise<void>): Promise<void> {
    return check(this.context, name, body)
  }

  /** A check that the later ones need. Its failure ends the part. */
  step(name: string, body: () => Promise<void>): Promise<void> {
    return step(this.context, name, body)
  }

  /** Prints a measurement above the result of the running check. */
  note(text: string): void {
    process.stdout.write(`     ${text}\n`)
  }
}

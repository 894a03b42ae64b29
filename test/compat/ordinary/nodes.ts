import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { journalName } from '#storage/file-names.js'
import type { SuiteContext } from '../../harness/checks.js'
import type { Kind, Launch, Programs } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { combinedNodes } from '../mixed/node.js'
import { CLUSTER_ID, NodeGroup } from '../node-group.js'
import { brokerConfigsOf, type Setup } from './story.js'

/** The broker on which a story runs. */
export interface Target {
  readonly kind: Kind
  readonly programs: Programs
}

const LISTENER = 'CLIENTS'
/** A node that has not stopped after this time is killed, as with docker-compose.yml. */
const STOP_GRACE_MS = 30_000

/** The nodes of one story, and what an operator does with them. Methods that take ids default to all nodes. */
export class Nodes {
  readonly kind: Kind
  readonly ids: readonly number[]
  readonly group: NodeGroup
  readonly bootstrap: string
  /** The path of the CA's certificate, or null without TLS. */
  readonly ca: string | null
  /** The properties file for `--command-config`. */
  readonly commandConfig: string
  readonly #story: Setup
  readonly #httpPort: number
  #clusterId = CLUSTER_ID

  private constructor(story: Setup, kind: Kind, group: NodeGroup, httpPort: number) {
    this.kind = kind
    this.ids = group.plan.nodes.map(({ id }) => id)
    this.group = group
    this.bootstrap = this.ids.map(id => this.address(id)).join()
    this.ca = story.tls ? group.ca : null
    this.commandConfig = join(group.folder, 'client.properties')
    this.#story = story
    this.#httpPort = httpPort
  }

  /** Formats the nodes. They are removed when the current part of the suite ends. */
  static async create(context: SuiteContext, story: Setup, { kind, programs }: Target): Promise<Nodes> {
    const plan = {
      name: `ordinary/${story.name}/${kind}`,
      nodes: combinedNodes(kind, story.nodes).nodes,
      listeners: { [LISTENER]: story.tls ? 'SSL' : 'PLAINTEXT' } as const,
      options: Object.entries(brokerConfigsOf(story)).map(pair => pair.join('=')),
      programs,
    }
    const group = await NodeGroup.start(plan, [])
    context.defer(() => group.remove())
    const nodes = new Nodes(story, kind, group, await freePort(story.nodes))
    const tls = `security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=${group.ca}\n`
    writeFileSync(nodes.commandConfig, story.tls ? tls : '')
    return nodes
  }

  get running(): number[] {
    return this.ids.filter(id => this.group.node(id).isRunning)
  }

  address(id: number): string {
    return this.group.address(LISTENER, id)
  }

  httpAddress(id: number): string {
    return `127.0.0.1:${this.#httpPort + id - 1}`
  }

  dataFolder(id: number): string {
    return this.group.node(id).data
  }

  /** Resolves when the nodes respond. */
  async start(ids = this.ids, { flags = [], env = {} }: Launch = {}): Promise<void> {
    const start = (id: number) => {
      const ottlaFlags = [
        '--cluster-id',
        this.#clusterId,
        '--http',
        this.httpAddress(id),
        ...(this.#story.ottlaFlags ?? []),
      ]
      // With this TMPDIR, the data of `--ephemeral` is measured and removed like any other.
      const TMPDIR = `${this.dataFolder(id)}-tmp`
      mkdirSync(TMPDIR, { recursive: true })
      return this.group.node(id).start({ ottlaFlags, flags, env: { TMPDIR, ...env } })
    }
    await Promise.all(ids.map(start))
  }

  /** Stops nodes. Throws if one has already ended by itself. */
  async stop(ids = this.ids, signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    this.assertAlive()
    await Promise.all(ids.map(id => this.group.node(id).end(signal, STOP_GRACE_MS)))
  }

  async restart(ids = this.ids): Promise<void> {
    await this.stop(ids)
    await this.start(ids)
  }

  /** Empties the data folders of stopped nodes. Kafka's are formatted again, which Ottla does by itself. */
  async wipe(ids = this.ids, clusterId = this.#clusterId): Promise<void> {
    this.#clusterId = clusterId
    for (const id of ids) {
      this.group.node(id).wipe()
      mkdirSync(this.dataFolder(id))
    }
    if (this.kind === 'kafka') await Promise.all(ids.map(id => this.group.format(id, clusterId)))
  }

  signal(signal: NodeJS.Signals, ids = this.ids): void {
    for (const id of ids) this.group.node(id).signal(signal)
  }

  /** Throws if a node has ended that the story did not stop. */
  assertAlive(): void {
    for (const node of this.group.nodes) node.assertAlive()
  }

  /** Returns the disk use of the fullest node. It includes each folder whose path begins with `dataFolder(id)`. */
  diskKib(ids = this.ids): number {
    const paths = readdirSync(this.group.folder).map(name => join(this.group.folder, name))
    const sizes = ids.map(id => bytesOf(paths.filter(path => path.startsWith(this.dataFolder(id)))))
    return Math.ceil(Math.max(...sizes) / 1024)
  }
}

/**
 * Syncing needs a journal, which Kafka does not have because it does not sync. It holds no leftovers, and is removed
 * when it is idle. A light load needs its header and two parts, so only what it takes beyond that counts.
 */
const JOURNAL_BYTES = 4096 + 2 * 8 * 1024 * 1024

/** Adds up files and folders that may vanish meanwhile. Holes, as in Kafka's index files, do not count. */
function bytesOf(paths: readonly string[]): number {
  let bytes = 0
  for (const path of paths) {
    try {
      const stats = statSync(path)
      if (stats.isDirectory()) bytes += bytesOf(readdirSync(path).map(name => join(path, name)))
      else if (basename(path) === journalName) bytes += Math.max(0, stats.size - JOURNAL_BYTES)
      else bytes += Math.min(stats.size, stats.blocks * 512)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
  }
  return bytes
}

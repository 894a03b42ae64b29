import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { groupBy } from '#src/base/lists.js'
import { ClusterClient, RefusedError } from '../../chaos/cluster-client.js'
import { kafkaClasspath } from '../../compat/java.js'
import { until } from '../../support/wait.js'
import { kafka, OTTLA_MAIN, OTTLA_NODE, ottla, type Running, removeDirectory, spawnBroker, start } from '../brokers.js'
import { startNodesWith } from '../cluster/nodes.js'
import { createTopics } from '../partitions.js'
import { temporaryFolder } from '../table.js'
import { runLoad } from '../works.js'

export const PARTITIONS = [0, 1, 2, 3, 4, 5, 6, 7]
export const RECORDS_PER_MIB = 1024
export const STEADY_MIB_PER_SECOND = 10
const COPY_MS_MAX = 1_800_000

export type Child = ReturnType<typeof spawnBroker>
type Side = 'source' | 'target'

/** A source with one broker, a new target, and the programs that run between them. */
export class Setup {
  readonly folder: string
  readonly source: Running
  readonly addresses: Readonly<Record<Side, string>>
  readonly #clients: Readonly<Record<Side, ClusterClient>>
  readonly #running: Pick<Running, 'stop'>[]

  private constructor(folder: string, source: Running, target: Pick<Running, 'stop' | 'kind'>) {
    this.folder = folder
    this.source = source
    this.#running = [source, target]
    this.addresses = { source: `localhost:${source.kind.port}`, target: `localhost:${target.kind.port}` }
    const connect = (name: Side) =>
      new ClusterClient({ name, addresses: [this.addresses[name]], requestTimeoutMs: 30_000 })
    this.#clients = { source: connect('source'), target: connect('target') }
  }

  /** Both sides have default options. The source gets the topics. */
  static async start(load: string, targetNodes: 1 | 3, topics: readonly string[], source = kafka): Promise<Setup> {
    const folder = temporaryFolder()
    const home = join(folder, 'target')
    const target = targetNodes === 1 ? await start(ottla, home, {}) : startNodesWith('Ottla', home, () => ({}))
    const setup = new Setup(folder, await start(source, join(folder, 'source'), {}), target)
    await createTopics(source.port, topics, PARTITIONS.length)
    for (const topic of topics) await runLoad(load, setup.source, topic, ['ready'], 60)
    const client = setup.#clients.target
    await client.until('all nodes', 60_000, async () => (await client.refresh()).brokers.length === targetNodes || null)
    return setup
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of Object.values(this.#clients)) client.close()
    await Promise.all(this.#running.map(one => one.stop('SIGKILL')))
    removeDirectory(this.folder)
  }

  spawn(file: string, args: readonly string[]): Child {
    const child = spawnBroker(ottla, mkdtempSync(join(this.folder, 'program-')), { file, args })
    this.#running.push(child)
    return child
  }

  startMirror(topic: string, ...flags: string[]): Child {
    const { source, target } = this.addresses
    return this.spawn(OTTLA_NODE, [OTTLA_MAIN, 'mirror', source, '-b', target, '--topics', topic, ...flags])
  }

  /** Starts the Java producer, which writes records of 1 KiB at the steady rate. */
  async startProducer(topic: string): Promise<Child> {
    const rate = STEADY_MIB_PER_SECOND * RECORDS_PER_MIB
    return this.spawn('java', [
      ...['-Xmx256M', '-XX:+UseSerialGC', '-cp', await kafkaClasspath(), 'org.apache.kafka.tools.ProducerPerformance'],
      ...`--topic ${topic} --record-size 1024 --num-records 1000000000 --throughput ${rate}`.split(' '),
      ...['--bootstrap-server', this.addresses.source],
    ])
  }

  /** The offsets up to which a consumer with read_committed can read, by partition. */
  readEnds(side: Side, name: string): Promise<number[]> {
    const client = this.#clients[side]
    return client.until(`the ends of ${name} in the ${side}`, 120_000, async () => {
      const leaders = await Promise.all(PARTITIONS.map(partition => client.leader(name, partition)))
      const asked = [...groupBy(PARTITIONS, partition => leaders[partition]!)].map(([leader, own]) => {
        const partitions = own.map(partitionIndex => ({ partitionIndex, timestamp: -1 }))
        return leader.send(ListOffsets, 7, { replicaId: -1, isolationLevel: 1, topics: [{ name, partitions }] })
      })
      const found = (await Promise.all(asked)).flatMap(({ topics }) => topics[0]!.partitions)
      const failed = found.find(({ errorCode }) => errorCode !== 0)
      if (failed === undefined) return found.sort((a, b) => a.partitionIndex - b.partitionIndex).map(one => one.offset)
      client.forget()
      throw new RefusedError('ListOffsets', failed.errorCode)
    })
  }

  async countOffsets(side: Side, topic: string): Promise<number> {
    return (await this.readEnds(side, topic)).reduce((sum, end) => sum + end)
  }

  /** Waits until a topic has this many offsets. Fails if its writer ends. */
  async untilOffsets(side: Side, topic: string, count: number, writer: Child): Promise<void> {
    const read = () => this.countOffsets(side, topic).finally(() => assertRunning(writer))
    await until(read, found => found >= count, { what: `${count} offsets`, timeoutMs: COPY_MS_MAX, pause: 50 })
  }
}

export function readOutput({ directory }: Child): string {
  return readFileSync(join(directory, 'output.log'), 'utf8').slice(-3000)
}

export function assertRunning(child: Child): void {
  if ((child.process.exitCode ?? child.process.signalCode) !== null)
    assert.fail(`a program has ended:\n${readOutput(child)}`)
}

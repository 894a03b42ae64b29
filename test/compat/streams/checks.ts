import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import type { Program } from '../../harness/program.js'
import { askAddress } from '../../support/cluster-client.js'
import { eventually } from '../../support/wait.js'
import { compatDirectory } from '../broker.js'
import { CommittedReader, readCommitted } from '../committed-reader.js'
import { compileJava, kafkaClasspath, startJava } from '../java.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { createTopics } from '../three-nodes.js'

const PARTITIONS = 4
const ORDERS_PER_SECOND = 60
const CUSTOMERS = 12
const REGIONS = 3
/** The time between the timestamps of two orders, ms. */
const STEP_MS = 50
/** The size of the windows in Orders.java, ms. */
const WINDOW_MS = 10_000
/** The stores of the application. The join has one for each side. */
const STORES = 5
/** The timestamp that ListOffsets uses for the log start offset. */
const EARLIEST = -2
/** The application works when it has written this many new results. */
const GOES_ON_RESULTS = 200
/** How long results may be interrupted by a failure, ms. A transaction of a killed application expires after 10 s. */
const GO_ON_MS = 180_000

type GroupProtocol = 'classic' | 'streams'

/** Compiles the application and returns its class path. */
export async function installApplication(): Promise<string> {
  const files = ['Orders.java', 'Shop.java'].map(file => join(compatDirectory, 'streams', file))
  return compileJava('streams', files, await kafkaClasspath())
}

/** Runs the application while nodes fail, and compares its results with the input. */
export async function streamsChecks(
  suite: SuiteContext,
  cluster: MixedCluster,
  protocol: GroupProtocol,
): Promise<void> {
  process.stdout.write(`     group.protocol=${protocol}\n`)
  const context = { ...suite, prefix: `${suite.prefix}${protocol}-` }
  const run = await Run.start(context, cluster, protocol)
  context.defer(() => run.end())
  await check(context, 'the application starts and writes results', () => run.startApplication())
  for (const node of [1, 2]) await run.lose(node)
  await check(context, 'the application is killed, and a new one restores all stores from the changelogs', () =>
    run.replaceApplication(),
  )
  await run.lose(3)
  await check(context, `the group is a stable ${protocol} group`, () => run.isStable())
  await check(context, 'processed records are deleted from the repartition topics', () => run.purgesRepartitions())
  await check(context, 'all orders are processed', () => run.finish())
  await check(context, 'each paid order has exactly one number of its customer', async () => run.numbersAreExact())
  await check(context, 'the counts of each region and window are exact', async () => run.countsAreExact())
  await check(context, 'a new consumer reads the same results', () => run.isRepeatable())
}

/** The application with its input and output. */
class Run {
  readonly #context: SuiteContext
  readonly #cluster: MixedCluster
  readonly #classpath: string
  readonly #protocol: GroupProtocol
  readonly #stateFolder: string
  readonly #firstTimestamp = Math.ceil(Date.now() / WINDOW_MS) * WINDOW_MS
  readonly #shop: Program
  readonly #numbered: CommittedReader
  readonly #perWindow: CommittedReader
  #application: Program | undefined
  #hasCustomers = false
  /** The number of restored records of each store since the application started. */
  #restored = new Map<string, number>()
  #orders = -1

  static async start(context: SuiteContext, cluster: MixedCluster, protocol: GroupProtocol): Promise<Run> {
    const classpath = await installApplication()
    const names = ['orders', 'payments', 'customers', 'numbered', 'per-window']
    const topics = names.map(name => context.prefix + name)
    await createTopics(cluster, topics, PARTITIONS)
    return new Run(context, cluster, classpath, protocol)
  }

  /** Starts the application when the customers are written, because an order without a region has no result. */
  async startApplication(): Promise<void> {
    await eventually(async () => assert.ok(this.#hasCustomers, `see ${this.#shop.logFile}`), GO_ON_MS)
    this.#application = this.#startApplication()
    await this.goesOn()
  }

  private constructor(context: SuiteContext, cluster: MixedCluster, classpath: string, protocol: GroupProtocol) {
    this.#context = context
    this.#cluster = cluster
    this.#classpath = classpath
    this.#protocol = protocol
    this.#stateFolder = temporaryFolder(context, 'streams')
    const { bootstrap, prefix } = context
    const numbers = [ORDERS_PER_SECOND, CUSTOMERS, REGIONS, this.#firstTimestamp, STEP_MS].map(String)
    this.#shop = startJava('streams-shop', classpath, ['Shop', bootstrap, prefix, ...numbers], line => {
      const [word, count] = line.split(' ')
      if (word === 'customers') this.#hasCustomers = true
      if (word === 'orders') this.#orders = Number(count)
    })
    this.#numbered = new CommittedReader(bootstrap, `${prefix}numbered`)
    this.#perWindow = new CommittedReader(bootstrap, `${prefix}per-window`)
  }

  #startApplication(): Program {
    const { bootstrap, prefix } = this.#context
    this.#restored = new Map()
    const args = ['Orders', bootstrap, prefix, this.#stateFolder, this.#protocol]
    return startJava('streams-application', this.#classpath, args, line => {
      const [word, store = '', count] = line.split(' ')
      if (word === 'restored') this.#restored.set(store, (this.#restored.get(store) ?? 0) + Number(count))
    })
  }

  /** Waits for new results in both output topics. */
  async goesOn(): Promise<void> {
    const readers = [this.#numbered, this.#perWindow]
    const before = readers.map(reader => reader.lines.length)
    await eventually(async () => {
      this.#assertRunning()
      for (const [index, reader] of readers.entries()) {
        const more = reader.lines.length - before[index]!
        assert.ok(more >= GOES_ON_RESULTS, `only ${more} new results`)
      }
    }, GO_ON_MS)
  }

  async lose(id: number): Promise<void> {
    const node = this.#cluster.node(id)
    await check(this.#context, `node ${id} is killed, and results continue`, async () => {
      await node.kill()
      await this.goesOn()
    })
    await check(this.#context, `node ${id} restarts and catches up`, async () => {
      await node.start()
      const names = ['orders', 'payments', 'numbered', 'per-window'].map(name => this.#context.prefix + name)
      await this.#cluster.untilInSync([...names, '__consumer_offsets', '__transaction_state'], 3)
    })
  }

  async replaceApplication(): Promise<void> {
    this.#application?.kill()
    await this.#application?.ended(10_000)
    rmSync(this.#stateFolder, { recursive: true })
    this.#application = this.#startApplication()
    await this.goesOn()
    const restored = [...this.#restored].filter(([, count]) => count > 0)
    assert.equal(restored.length, STORES, `restored: ${JSON.stringify([...this.#restored])}`)
  }

  async isStable(): Promise<void> {
    await eventually(async () => {
      const lists = await Promise.all(
        [1, 2, 3].map(id => askAddress(this.#cluster.node(id).address, ListGroups, {}, 5)),
      )
      const group = lists.flatMap(list => list.groups).find(({ groupId }) => groupId === `${this.#context.prefix}app`)
      assert.deepEqual([group?.groupType, group?.groupState], [this.#protocol, 'Stable'])
    }, GO_ON_MS)
  }

  /** The log start offset of each partition must move. Streams deletes processed records every five seconds. */
  async purgesRepartitions(): Promise<void> {
    for (const name of ['by-customer', 'by-region']) {
      const topic = `${this.#context.prefix}app-${name}-repartition`
      await eventually(async () => {
        const starts: number[] = []
        for (const { partition, leader } of await this.#cluster.partitions(topic)) {
          starts.push(await logStartOffset(this.#cluster.node(leader).address, topic, partition))
        }
        assert.equal(starts.length, PARTITIONS)
        // There are fewer regions than partitions.
        assert.ok(
          starts.some(offset => offset > 0),
          `log start offsets of ${topic}: ${starts}`,
        )
      })
    }
  }

  /** Ends the input and waits until all of it is processed. */
  async finish(): Promise<string> {
    this.#shop.endInput()
    assert.equal(await this.#shop.ended(GO_ON_MS), 0, `see ${this.#shop.logFile}`)
    assert.ok(this.#orders > 0, 'the shop did not print the number of orders')
    const results = () => this.#numbered.lines.length + this.#perWindow.lines.length
    while (results() < 2 * this.#orders) {
      const before = results()
      await eventually(async () => {
        this.#assertRunning()
        assert.ok(results() > before, `${results()} results of ${this.#orders} orders, which should have two each`)
      }, GO_ON_MS)
    }
    return `${this.#orders} orders`
  }

  numbersAreExact(): void {
    const expected = new Map<string, string[]>()
    for (let order = 0; order < this.#orders; order++)
      expected.getOrInsert(`customer-${order % CUSTOMERS}`, []).push(`order-${order}`)
    const found = new Map<string, string[]>()
    for (const line of this.#numbered.lines) {
      const [customer = '', number, order = ''] = line.split(' ')
      found.getOrInsert(customer, []).push(order)
      // The numbers of a customer are 1, 2, 3 and so on, in the order of the partition.
      assert.equal(Number(number), found.get(customer)!.length, line)
    }
    assert.deepEqual(sorted(found), sorted(expected))
  }

  countsAreExact(): void {
    const expected = new Map<string, number>()
    for (let order = 0; order < this.#orders; order++) {
      const timestamp = this.#firstTimestamp + order * STEP_MS
      const key = `region-${(order % CUSTOMERS) % REGIONS}@${timestamp - (timestamp % WINDOW_MS)}`
      expected.set(key, (expected.get(key) ?? 0) + 1)
    }
    const found = new Map<string, number>()
    for (const line of this.#perWindow.lines) {
      const [key = '', count] = line.split(' ')
      // Each update adds one.
      assert.equal(Number(count), (found.get(key) ?? 0) + 1, line)
      found.set(key, Number(count))
    }
    assert.deepEqual(new Map([...found].sort()), new Map([...expected].sort()))
  }

  async isRepeatable(): Promise<void> {
    for (const [name, reader] of [
      ['numbered', this.#numbered],
      ['per-window', this.#perWindow],
    ] as const) {
      const again = await readCommitted(this.#context.bootstrap, this.#context.prefix + name)
      assert.deepEqual(again.toSorted(), reader.lines.toSorted())
    }
  }

  async end(): Promise<void> {
    for (const program of [this.#application, this.#shop]) await program?.ended(0)
    for (const reader of [this.#numbered, this.#perWindow]) reader.stop()
  }

  #assertRunning(): void {
    this.#application?.assertRunning()
    if (this.#orders < 0) this.#shop.assertRunning()
    for (const reader of [this.#numbered, this.#perWindow]) reader.assertRunning()
  }
}

function sorted(lists: ReadonlyMap<string, readonly string[]>): [string, readonly string[]][] {
  return [...lists].map(([key, values]): [string, string[]] => [key, values.toSorted()]).sort()
}

async function logStartOffset(address: string, topic: string, partition: number): Promise<number> {
  const topics = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: EARLIEST }] }]
  const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 }
  const response = await askAddress(address, ListOffsets, request, 7)
  return Number(response.topics[0]!.partitions[0]!.offset)
}

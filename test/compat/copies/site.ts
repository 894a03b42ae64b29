import assert from 'node:assert/strict'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { outputOf, run } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { planNodes, withNodeOn } from '../backup/drill.js'
import { PartitionClient, SETTLE_MS } from '../backup/partition-client.js'
import { MixedCluster, readSorted } from '../mixed/mixed-cluster.js'
import { builtOttla, withoutJava } from '../mixed/programs.js'

const POLL_MS = 250
const BATCH_RECORDS = 100
const VALUE_BYTES = 500

/** A source cluster and a target cluster of one node each, and a folder for backups. */
export class Site {
  readonly context: SuiteContext
  readonly source: string
  readonly target: string
  readonly backups: string
  readonly sourceClient: PartitionClient
  readonly targetClient: PartitionClient
  #mirror: Program | null = null

  private constructor(context: SuiteContext, source: string, target: string) {
    this.context = context
    this.source = source
    this.target = target
    this.backups = temporaryFolder(context, 'backups')
    this.sourceClient = new PartitionClient(source)
    this.targetClient = new PartitionClient(target)
    context.defer(async () => {
      for (const client of [this.sourceClient, this.targetClient]) client[Symbol.dispose]()
      await this.killMirror()
    })
  }

  /** Starts `source`, which is formatted already, and a new target cluster. Both are removed when the part ends. */
  static async start(context: SuiteContext, source: MixedCluster): Promise<Site> {
    context.defer(() => source.remove())
    const target = await MixedCluster.make(planNodes('ottla', 1), withoutJava())
    context.defer(() => target.remove())
    await Promise.all([source.startAll(), target.startAll()])
    return new Site(context, source.allAddresses, target.allAddresses)
  }

  /**
   * Creates a topic in the source.
   * It retries, because a new cluster refuses topics until its broker has registered.
   */
  async createTopic(name: string, configs: readonly string[], partitions = 1): Promise<void> {
    const flags = [`--partitions ${partitions}`, ...configs.map(one => `--config ${one}`)].join(' ')
    await eventually(() => ottla(`topics create ${name} ${flags} -b ${this.source}`), SETTLE_MS)
  }

  /** Writes a record of 500 bytes for each of the keys `from` to `to - 1`. */
  async write(topic: string, from: number, to: number): Promise<void> {
    for (let first = from; first < to; first += BATCH_RECORDS) {
      const keys = Array.from({ length: Math.min(BATCH_RECORDS, to - first) }, (_, at) => String(first + at))
      const records = keys.map(key => ({ key: Buffer.from(key), value: Buffer.alloc(VALUE_BYTES, `${key} `) }))
      await this.sourceClient.produceOnce(topic, 0, records)
    }
  }

  startMirror(): void {
    const args = ['mirror', this.source, '-b', this.target]
    this.#mirror = new Program('copies-mirror', [process.execPath, builtOttla(), ...args])
  }

  async killMirror(): Promise<void> {
    await this.#mirror?.stop('SIGKILL')
  }

  /** Repeats `expect` until it passes. Fails at once if the mirror ends. */
  async untilMirrored(expect: () => Promise<void>): Promise<void> {
    const mirror = this.#mirror!
    await eventually(async () => mirror.isRunning && (await expect()), SETTLE_MS, POLL_MS)
    mirror.assertRunning()
  }

  /** Waits until the target has the same end offset as the source. It does not compare the records. */
  async untilSameEnd(topic: string): Promise<void> {
    const end = await this.sourceClient.offset(topic, 0, 'end')
    await this.untilMirrored(async () => assert.equal(await this.targetClient.offset(topic, 0, 'end'), end))
  }

  /** Promotes the target, and asserts that the promotion reports no missing data. */
  async promote(): Promise<void> {
    const line = `mirror promote --yes --json --wait ${SETTLE_MS}ms -b ${this.target}`
    const { isCaughtUp, hasExactOffsets, missingDetails } = JSON.parse(await ottla(line))
    assert.deepEqual([isCaughtUp, hasExactOffsets, missingDetails], [true, true, []])
  }

  /** Makes a backup, which must exit with status 0. Resolves with the number of bytes that the backup has added. */
  async backUp(): Promise<number> {
    return JSON.parse(await ottla(`backup ${this.backups} --json -b ${this.source}`)).addedBytes
  }

  /** Restores the newest backup as a new node, which runs during `body`. */
  async withRestored<T>(body: (address: string) => Promise<T>): Promise<T> {
    const data = join(temporaryFolder(this.context, 'restored'), 'data')
    await ottla(`restore ${this.backups} --data ${data}`)
    return withNodeOn(data, builtOttla(), body)
  }

  /** Compares the committed records that librdkafka reads from the source and from `address`. */
  async expectSameRecords(address: string, topic: string): Promise<void> {
    const [expected, found] = [await readRecords(this.source, topic), await readRecords(address, topic)]
    assert.ok(expected.length > 0, `${topic} is empty in the source`)
    assert.equal(
      found.length,
      expected.length,
      `the copy of ${topic} has ${found.length} of ${expected.length} records`,
    )
    assert.ok(isDeepStrictEqual(found, expected), `the copy of ${topic} has other records`)
  }
}

async function readRecords(address: string, topic: string): Promise<string[]> {
  return (await readSorted(address, topic, '%p %o %T %k %s\n')).filter(Boolean)
}

/** Runs `ottla` with the arguments in `line`, and returns its stdout. Throws unless the status is 0. */
export async function ottla(line: string): Promise<string> {
  return outputOf(
    `ottla ${line}`,
    await run(process.execPath, [builtOttla(), ...line.split(' ')], { timeoutMs: 2 * SETTLE_MS }),
  )
}

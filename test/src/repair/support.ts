import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { SCRUB_REQUEST_TAG, SCRUB_STATUS_TAG, type ScrubRequest } from '#protocol/ottla/scrub-tag.js'
import { formatRanges } from '#src/repair/offset-ranges.js'
import { offsetName } from '#storage/file-names.js'
import { flip, valueAt } from '../../storage/integrity/support.js'
import { batchOf, records } from '../../storage/support.js'
import { StallingCluster, type StallingNode } from '../health/stalling-cluster.js'

type Options = Readonly<Record<string, string>>

export const ALL = Array.from({ length: 12 }, (_, offset) => valueAt(offset))

/** Three nodes with the topic `t`, which node 1 leads. Each replica has 12 records in the segments 0, 4 and 8. */
export class DamagedCluster {
  readonly cluster: StallingCluster
  readonly batchBytes = batchOf({ values: [valueAt(0)], keys: ['k'] }).length

  private constructor(cluster: StallingCluster) {
    this.cluster = cluster
  }

  static async start(t: TestContext, config: Options = {}, options: Options = {}, replicas = [1, 2, 3]) {
    const defaults = { 'log.dirs': '/a', 'log.scrub.bytes.per.second': '0', 'log.initial.task.delay.ms': '0' }
    const made = new DamagedCluster(await StallingCluster.start(t, { ...defaults, ...options }))
    await made.cluster.createTopic('t', [replicas], config)
    for (const [offset, value] of ALL.entries()) {
      if (offset % 4 === 0) made.roll(replicas)
      await made.produce(value, String.fromCharCode(97 + offset))
    }
    await made.cluster.finish(Promise.all(replicas.map(id => made.log(id).sync())))
    await made.cluster.clock.advance(600)
    return made
  }

  node(id: number): StallingNode {
    return this.cluster.nodes[id - 1]!
  }

  replicas(id: number) {
    return this.node(id).broker.parts!.broker!.replicas
  }

  partition(id: number) {
    return this.replicas(id).partitionOf('t', 0)
  }

  log(id: number) {
    return this.partition(id).log
  }

  roll(ids: readonly number[]): void {
    for (const id of ids) this.log(id).roll(this.cluster.clock.wallTime())
  }

  async produce(value: string | null, key = 'k'): Promise<void> {
    const batch = batchOf({ values: [value], keys: [key], timestamp: this.cluster.clock.wallTime() })
    assert.equal(await this.cluster.produce(this.cluster.partition('t').leader, 't', 0, 60_000, batch), 0)
    await this.cluster.finish(this.log(this.cluster.partition('t').leader).whenWritten())
  }

  fileOf(offset: number): string {
    return `/a/t-0/${offsetName(offset - (offset % 4))}.log`
  }

  /** Flips bits in the batch at `offset`. By default, these are two bits of the value, for which no replica has a guess. */
  flip(id: number, offset: number, at = this.batchBytes - 2, mask = 3): void {
    flip(this.node(id).disk, this.fileOf(offset), (offset % 4) * this.batchBytes + at, mask)
  }

  /** Makes a node's disk of 1 GB report this much free space. */
  setFreeBytes(id: number, usableBytes: number): void {
    this.node(id).disk.space = () => ({ totalBytes: 1_000_000_000, usableBytes })
  }

  /** Stops a node cleanly, runs `meanwhile`, and starts the node again. */
  async restart(id: number, meanwhile: () => unknown): Promise<void> {
    await this.stop(id)
    await meanwhile()
    await this.cluster.finish(this.node(id).start())
  }

  async stop(id: number): Promise<void> {
    await this.cluster.finish(this.node(id).broker.stop())
    this.node(id).kill()
  }

  async ask(id: number, request: Partial<ScrubRequest>) {
    const tag = SCRUB_REQUEST_TAG.write({ action: 'status', ranges: [], unreachable: [], ...request })
    const response = await this.cluster.ask(id, [DescribeLogDirs, 4], { topics: [], ...tag })
    return SCRUB_STATUS_TAG.read(response) ?? response.errorCode
  }

  repairer(id: number) {
    return this.node(id).broker.parts!.broker!.additions.repairs
  }

  guesses(id: number) {
    return this.repairer(id).guessesFor({ topic: 't', partition: 0 })
  }

  /** Chooses guesses of a node, as an operator does. */
  choose(id: number, guesses = this.guesses(id), unreachable: number[] = []): void {
    this.repairer(id).perform({ action: 'guess', topic: 't', partition: 0, ranges: [], unreachable }, guesses)
  }

  status(id: number) {
    return this.repairer(id).status()
  }

  /** Scrubs the topic on these nodes, and gives the repairs some time. */
  async scrub(...ids: readonly number[]): Promise<void> {
    for (const id of ids) this.repairer(id).scrubber.request('t')
    await this.cluster.until(() => ids.every(id => !this.status(id).requested.isRunning))
    await this.cluster.clock.advance(300)
  }

  /** Returns the finished repairs of a node. For example, '5 from 2' means that node 2 has supplied offset 5. */
  repairs(id: number): string[] {
    return this.status(id).repairs.map(({ ranges, sources }) => `${formatRanges(ranges)} from ${sources}`)
  }

  whenRepaired(id: number): Promise<number> {
    return this.cluster.until(() => this.status(id).repairCount > 0 && this.status(id).damagedCount === 0)
  }

  values(id: number, from?: number): string[] {
    return records(this.log(id), from).map(({ value }) => String(value))
  }

  async fetchError(id: number, fetchOffset: number): Promise<number> {
    const topics = [{ topic: 't', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }] }]
    const request = { replicaId: -1, maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }
    return (await this.cluster.ask(id, [Fetch, 12], request)).responses[0]!.partitions[0]!.errorCode
  }

  lines(id: number, pattern: RegExp) {
    return this.node(id).logger.lines.filter(({ message }) => pattern.test(message))
  }
}

import { ErrorCode } from '#protocol/errors.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { SCRUB_REQUEST_TAG } from '#protocol/ottla/scrub-tag.js'
import { PeerError } from '#src/peers/peer.js'
import type { SeededRandom } from '../../support/random.js'
import { Violation } from '../checkers/history.js'
import type { LoggedBatch } from '../checkers/logs.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { createTopic } from '../client/create-topic.js'
import { listed } from '../client/reader.js'
import { produceRequest } from '../client/write-one.js'
import type { SimNode } from '../node.js'
import type { TopicPlan } from '../plan.js'
import type { World } from '../world.js'
import { contentOf } from './checker.js'
import { isIntactIn } from './scars.js'

const TOPIC = 'sectors'
const PARTITION = `${TOPIC}-0`
const SECTOR_BYTES = 512
const RETENTION_MS = 14_000
/** Within this time, the node starts, or its scrubber reads all logs except those of a stall drill. */
const FOUND_MS = 8500
const REQUESTED_SCRUB_MS = 1000
/** Retention runs every second. */
const EXPIRY_MS = 2000
const EARLIEST = -2

export const SECTORS: TopicPlan = {
  name: TOPIC,
  partitions: 1,
  replicationFactor: 1,
  configs: [{ name: 'retention.ms', value: String(RETENTION_MS) }],
  allowsUnclean: false,
  deletes: 'retention',
}

/**
 * Turns a sector of a single node's log into zeros. Nothing can bring those records back, so this is the last phase of
 * a run. All other batches must stay readable, and retention must go on without an operator.
 */
export class BadSector {
  readonly #world: World
  readonly #client: ClusterClient
  readonly #random: SeededRandom
  readonly #node: SimNode

  constructor(world: World, client: ClusterClient) {
    this.#world = world
    this.#client = client
    // This client must see the errors for damaged offsets.
    client.isUsable = null
    this.#random = world.randomOf('bad sector')
    this.#node = world.nodes[0]!
  }

  async run(): Promise<void> {
    const world = this.#world
    const random = this.#random
    const rolling = { name: 'segment.ms', value: String(random.pick([400, 86_400_000])) }
    await createTopic(world, this.#client, { ...SECTORS, configs: [...SECTORS.configs, rolling] })
    await this.#write(3 + random.below(20))

    const how = random.pick(['runs', 'is stopped', 'is killed'])
    if (how === 'is stopped') await this.#node.stop()
    if (how === 'is killed') this.#node.kill()
    const { path, damaged, intact } = this.#zeroSector()
    world.coverage.count(`bad sector: the node ${how}`)
    // Sometimes a consumer comes before the scrubber.
    if (how === 'runs' && random.below(3) > 0) for (const found of damaged) await this.#expectNotServed(found)
    await this.#client.clock.sleep(FOUND_MS)
    // The records would expire before a scrubber that starts late, or must first read a drill's, has reached them.
    if (how !== 'runs' || world.plan.io?.hasDrill === true) await this.#scrub()

    for (const found of intact) await this.#expectBatch(found)
    // After a kill, the replay of the journal may have written the sector again. Such batches must be readable too.
    const bytes = contentOf(this.#node, { path })
    for (const found of damaged)
      await (isIntactIn(bytes, found) ? this.#expectBatch(found) : this.#expectNotServed(found))
    await this.#expectExpiry((await this.#write(1 + random.below(5))) + 1)
  }

  async #scrub(): Promise<void> {
    const scrub = SCRUB_REQUEST_TAG.write({ action: 'scrub', topic: TOPIC, ranges: [], unreachable: [] })
    await this.#ask(() => this.#client.ask(this.#node.id, DescribeLogDirs, 2, { topics: [], ...scrub }))
    await this.#client.clock.sleep(REQUESTED_SCRUB_MS)
  }

  /** Resolves with the last offset. */
  async #write(count: number): Promise<number> {
    const client = this.#client
    const history = this.#world.history.partition(TOPIC, 0)
    let offset = -1
    for (let left = count; left > 0; await client.clock.sleep(100)) {
      const request = produceRequest(client, history, Buffer.alloc(this.#random.pick([20, 300, 1500]), 'x'), -1)
      const answer = await this.#ask(() => client.ask(this.#node.id, Produce, 9, request))
      const result = answer.responses[0]!.partitionResponses[0]!
      if (result.errorCode !== ErrorCode.NONE) continue
      offset = result.baseOffset
      left--
    }
    return offset
  }

  #zeroSector(): { path: string } & Record<'damaged' | 'intact', LoggedBatch[]> {
    const { logs, damage, losses } = this.#world
    const log = logs.log(this.#node.id, PARTITION)!
    const file = this.#random.pick(log.inOrder().filter(({ batches }) => batches.length > 0))
    const content = Buffer.from(contentOf(this.#node, file))
    const at = SECTOR_BYTES * this.#random.below(Math.ceil(content.length / SECTOR_BYTES))
    content.fill(0, at, Math.min(content.length, at + SECTOR_BYTES))
    const damaged = file.batches.filter(found => !isIntactIn(content, found))
    const intact = log.batches().filter(found => !damaged.includes(found))
    this.#world.coverage.count(`bad sector: in ${file === log.inOrder().at(-1) ? 'the active' : 'a closed'} segment`)
    // The next start cuts off damage at the very end. It uses those offsets again unless the checkpoints have them.
    if (!this.#node.isRunning && damaged.at(-1)?.lastOffset === log.end - 1)
      losses.committedLog(PARTITION).destroyedFrom = damaged[0]!.baseOffset
    damage.inflict(this.#node, file.path, content, 'has a bad sector')
    return { path: file.path, damaged, intact }
  }

  async #fetch({ baseOffset }: LoggedBatch): Promise<{ errorCode: number; records: Buffer }> {
    const partitions = [{ partition: 0, fetchOffset: baseOffset, partitionMaxBytes: 1 }]
    const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topic: TOPIC, partitions }] }
    const answer = await this.#ask(() => this.#client.ask(this.#node.id, Fetch, 12, request))
    const { errorCode, records } = answer.responses[0]!.partitions[0]!
    return { errorCode, records: Buffer.from(records ?? []) }
  }

  async #expectBatch(found: LoggedBatch): Promise<void> {
    const { errorCode, records } = await this.#fetch(found)
    if (isIntactIn(records, { ...found, end: found.size })) return
    throw new Violation(`intact batches stay readable: offset ${found.baseOffset} of ${PARTITION}, error ${errorCode}`)
  }

  async #expectNotServed(found: LoggedBatch): Promise<void> {
    // The node may still have its last write in memory.
    const { records } = await this.#fetch(found)
    if (records.length === 0 || isIntactIn(records, { ...found, end: found.size })) return
    throw new Violation(`no damaged batch is served: offset ${found.baseOffset} of ${PARTITION}`)
  }

  async #expectExpiry(endOffset: number): Promise<void> {
    const client = this.#client
    // The node compares the client's timestamps with its own clock, and the two drift apart in a long run.
    const { wallZero, rate } = this.#node.clock
    const lagMs = client.clock.wallTime() - (wallZero + this.#world.scheduler.now * rate)
    await client.clock.sleep(RETENTION_MS + lagMs + EXPIRY_MS)
    await client.refreshQuietly([TOPIC])
    const start = await this.#ask(() => listed(client, TOPIC, 0, this.#node.id, EARLIEST))
    if (start === endOffset) return
    throw new Violation(`damage never holds up retention: ${PARTITION} starts at ${start}, not at ${endOffset}`)
  }

  /** The first request after a restart may meet a closed connection. */
  #ask<T>(ask: () => Promise<T>): Promise<T> {
    return ask().catch(error => (error instanceof PeerError ? ask() : Promise.reject(error)))
  }
}

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { ErrorCode } from '#protocol/errors.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import type { Peer } from '#src/peers/peer.js'
import { until } from '../../support/wait.js'
import { type Kind, OTTLA_MAIN, ottlaOf, type Running, start } from '../brokers.js'
import { reach, writeToAll } from '../cluster/partition-probe.js'
import { preparePageCache } from '../page-cache.js'
import { createTopics } from '../partitions.js'
import type { Readings } from '../production/rounds.js'
import { type LoadResult, median, runLoad } from '../works.js'

const TOPIC = 'volume'
/** The load generator repeats one batch. With the broker's timestamps, the time indexes grow as with real records. */
const OPTIONS = { 'log.message.timestamp.type': 'LogAppendTime' }
const NODE_ID = 1
const LATEST = -1
const LIMIT_SECONDS = 1800

interface NodeSetting {
  readonly gib: number
  readonly partitions: number
  readonly port: number
  readonly folder: string
  readonly load: string
}

/** A single node with one large topic. All measurements use that topic. */
export class FilledNode {
  readonly name: string
  readonly #setting: NodeSetting
  readonly #kind: Kind
  readonly #directory: string
  readonly #indexes: readonly number[]
  #broker: Running | null = null
  /** The time span of the records of `fill`, in ms since 1970. */
  #filled = { from: 0, to: 0 }

  constructor(setting: NodeSetting) {
    this.name = `${setting.gib} GiB`
    this.#setting = setting
    this.#kind = ottlaOf('Ottla', OTTLA_MAIN, setting.port)
    this.#directory = join(setting.folder, String(setting.port))
    this.#indexes = Array.from({ length: setting.partitions }, (_, index) => index)
  }

  async fill(): Promise<void> {
    const { gib, port, partitions } = this.#setting
    this.#broker = await start(this.#kind, this.#directory, OPTIONS)
    await createTopics(port, [TOPIC], partitions)
    await this.#run('ready')
    const from = Date.now()
    await this.produce(gib * 1024)
    this.#filled = { from, to: Date.now() }
    // With a later record in each partition, every seek has a result.
    await this.#writeToAll()
  }

  async produce(mib: number): Promise<Readings> {
    const args = `produce --batch 16384 --spread ${this.#setting.partitions} --mib ${mib}`
    const before = this.#broker!.cpuSeconds()
    const result = await this.#run(args)
    assert.ok(result.seconds < LIMIT_SECONDS, `${mib} MiB were not written in time`)
    return [
      ['per CPU second', 'MiB', mib / (this.#broker!.cpuSeconds() - before)],
      ['throughput', 'MiB/s', result.mib_s],
    ]
  }

  async fetchTail(): Promise<Readings> {
    const result = await this.#run('latency --rate 2000 --batch 1024 --record 900', 1)
    return [
      ['p50 from producer to consumer', 'ms', result.p50_ms],
      ['p99 from producer to consumer', 'ms', result.p99_ms],
    ]
  }

  /** Seeks to each position, which is a fraction of the time that the fill took. */
  async seek(positions: readonly number[]): Promise<Readings> {
    const { from, to } = this.#filled
    const times: number[] = []
    await this.#withPeer(async peer => {
      for (const [index, position] of positions.entries()) {
        const timestamp = Math.floor(from + position * (to - from))
        const begun = performance.now()
        const [found] = await listOffsets(peer, [index % this.#indexes.length], timestamp)
        times.push(performance.now() - begun)
        assert.ok(found!.timestamp >= timestamp, `a seek to ${timestamp} found ${JSON.stringify(found)}`)
      }
    })
    return [['p50', 'ms', median(times)]]
  }

  /** Restarts the node with its segments evicted, and checks that no partition has lost records. */
  async restart(signal: NodeJS.Signals): Promise<Readings> {
    const ends = await this.#readEndOffsets()
    await this.stop(signal)
    await this.evict()
    const begun = performance.now()
    this.#broker = await start(this.#kind, this.#directory, OPTIONS)
    assert.deepEqual(await this.#readEndOffsets(), ends)
    await this.#writeToAll()
    return [['until all partitions take records', 'ms', performance.now() - begun]]
  }

  evict(): Promise<void> {
    return preparePageCache(this.#setting.load, this.#directory, TOPIC, 0)
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    await this.#broker?.stop(signal)
  }

  async #readEndOffsets(): Promise<number[]> {
    const ends = await this.#withPeer(peer =>
      until(
        () => listOffsets(peer, this.#indexes, LATEST),
        partitions => partitions.every(({ errorCode }) => errorCode === ErrorCode.NONE),
        { what: 'the end offsets', timeoutMs: LIMIT_SECONDS * 1000, pause: 5 },
      ),
    )
    return ends.map(({ offset }) => offset)
  }

  #writeToAll(): Promise<void> {
    const partitions = this.#indexes.map(index => ({ topic: TOPIC, index }))
    return writeToAll(new Map([[NODE_ID, this.#kind.port]]), partitions, LIMIT_SECONDS * 1000)
  }

  async #withPeer<T>(use: (peer: Peer) => Promise<T>): Promise<T> {
    const peer = await reach(this.#kind.port, LIMIT_SECONDS * 1000)
    return use(peer).finally(() => peer.close())
  }

  #run(args: string, seconds = LIMIT_SECONDS): Promise<LoadResult> {
    return runLoad(this.#setting.load, this.#broker!, TOPIC, args.split(' '), seconds)
  }
}

async function listOffsets(peer: Peer, indexes: readonly number[], timestamp: number) {
  const topics = [{ name: TOPIC, partitions: indexes.map(partitionIndex => ({ partitionIndex, timestamp })) }]
  const response = await peer.send(ListOffsets, 7, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 })
  return response.topics[0]!.partitions
}

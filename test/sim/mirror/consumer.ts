/** Reads the target as its clients do. To save requests, it takes the leaders from the committed metadata. */
import { ErrorCode } from '#protocol/errors.js'
import { Fetch, type FetchResponse } from '#protocol/messages/fetch.js'
import { entryOf, groupBy } from '#src/base/lists.js'
import { PeerError } from '#src/peers/peer.js'
import { type Batch, decodeBatches, type Row, rowsFrom } from '../backup/batches.js'
import { Violation } from '../checkers/history.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { isPassing, unexpected } from '../client/errors.js'
import { READ_COMMITTED, recordsIn } from '../client/reader.js'
import { until } from '../client/until.js'
import { LIVENESS_MS, type MirrorWorld, type TargetPartition } from './world.js'

const BYTES_MAX = 1 << 20

/** What a consumer with read_committed has got from a partition. */
export interface Reading {
  start: number
  end: number
  readonly batches: Batch[]
  /** The committed records, by offset. */
  readonly rows: Map<number, Row>
}

type Fetched = FetchResponse['responses'][number]['partitions'][number]

export class Consumer {
  readonly #world: MirrorWorld
  readonly #client: ClusterClient
  readonly #readings = new Map<string, Reading>()

  constructor(world: MirrorWorld, name: string) {
    this.#world = world
    this.#client = world.target.client(name)
    this.#client.requestTimeoutMs = 1000
  }

  reading({ topicId, partition }: TargetPartition): Reading {
    return entryOf(this.#readings, `${topicId}-${partition}`, () => ({
      start: 0,
      end: 0,
      batches: [],
      rows: new Map(),
    }))
  }

  async follow(isOver: () => boolean): Promise<void> {
    const { losses, logs } = this.#world.target
    for (; !isOver(); await this.#client.pause(400)) {
      const hasNews = (one: TargetPartition) =>
        logs.isRecreated(one.name) || losses.committedLog(one.name).end > this.reading(one).end
      await this.#poll(this.#world.partitions.filter(hasNews)).catch(error => {
        if (!(error instanceof PeerError)) throw error
      })
    }
  }

  /** Reads all partitions to their ends. Nobody may have a transaction open. */
  async readAll(): Promise<void> {
    const world = this.#world
    const findEnd = ({ leader, name }: TargetPartition) => world.target.logs.log(leader, name)?.end ?? Infinity
    const listUnread = () => world.partitions.filter(one => this.reading(one).end < findEnd(one))
    const deadline = this.#client.clock.now() + LIVENESS_MS
    await until(this.#client, deadline, 'mirrors make progress: the target cannot be read to its end', async () => {
      await this.#poll(listUnread(), (one, { highWatermark, lastStableOffset = -1 }) => {
        if (highWatermark < findEnd(one) || lastStableOffset === highWatermark) return
        if (!world.isDamaged(one.name))
          throw new Violation(`a promotion leaves no transaction open: ${one.name} has one at ${lastStableOffset}`)
        this.reading(one).end = highWatermark
      })
      return listUnread().length === 0 || null
    })
  }

  async #poll(
    partitions: readonly TargetPartition[],
    check?: (one: TargetPartition, data: Fetched) => void,
  ): Promise<void> {
    for (const [leader, led] of groupBy(partitions, ({ leader }) => leader)) {
      if (leader < 0) continue
      const topics = [...groupBy(led, ({ topicId }) => topicId)].map(([topicId, own]) => ({
        topicId,
        partitions: own.map(one => ({
          partition: one.partition,
          fetchOffset: this.#seek(one),
          partitionMaxBytes: BYTES_MAX,
        })),
      }))
      const request = { maxWaitMs: 0, minBytes: 0, maxBytes: BYTES_MAX, isolationLevel: READ_COMMITTED, topics }
      const { responses } = await this.#client.askAt(this.#world.target.bootstrap[leader - 1]!, Fetch, 13, request)
      for (const one of led) {
        const data = responses
          .find(({ topicId }) => topicId === one.topicId)!
          .partitions.find(({ partitionIndex }) => partitionIndex === one.partition)!
        if (isPassing(data.errorCode) || data.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) continue
        if (data.errorCode !== ErrorCode.NONE) throw unexpected(`Fetch of ${one.name}`, data.errorCode)
        this.#add(one, data)
        check?.(one, data)
      }
    }
  }

  /** Skips deleted records, and returns the next offset to read. */
  #seek(one: TargetPartition): number {
    const reading = this.reading(one)
    const topic = this.#world.target.nodes[one.leader - 1]!.broker?.parts?.broker?.replicas.topics.byName(one.topic)
    const start = topic?.id === one.topicId ? (topic.hosted[one.partition]?.log.logStartOffset ?? 0) : 0
    if (start > reading.end) Object.assign(reading, { start, end: start })
    return reading.end
  }

  #add(one: TargetPartition, { records, abortedTransactions }: Fetched): void {
    const reading = this.reading(one)
    const bytes = Buffer.from(records ?? [])
    const found = recordsIn(bytes, reading.end, one.name, abortedTransactions)
    const visible = new Set(found.records.map(({ offset }) => offset))
    const batches = decodeBatches(bytes)
    for (const row of rowsFrom(batches, reading.end)) if (visible.has(row.offset)) reading.rows.set(row.offset, row)
    reading.batches.push(...batches)
    reading.end = found.next
  }
}

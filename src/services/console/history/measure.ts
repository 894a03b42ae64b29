/** Reads the traffic counters, end offsets and lags of the whole cluster, with the permissions of a node. */
import { ErrorCode } from '#protocol/errors.js'
import { DescribeShareGroupOffsets } from '#protocol/messages/describe-share-group-offsets.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { allFinished } from '../../../base/concurrency.js'
import { batches, entryOf, sum, unique } from '../../../base/lists.js'
import type { Pace } from '../../../base/pace.js'
import type { Broker } from '../../../broker/create-broker.js'
import { OFFSETS_TOPIC } from '../../../controller/internal-topics.js'
import { Failure } from '../../../kafka-client/failure.js'
import { LATEST, listFromLeader } from '../../../kafka-client/leader-requests.js'
import { NodeTransport } from '../../../kafka-client/node-transport.js'
import type { PartitionWithLeader } from '../../../kafka-client/transport.js'
import { NO_LEADER } from '../../../metadata/image.js'
import type { Millis } from '../../../runtime/ports.js'
import { type Reading, readTraffic } from './traffic-readings.js'

const WAIT_MS: Millis = 2000
/** Requests are kept small, so that they do not block the event loop of the broker that serves them. */
const PARTITIONS_PER_REQUEST = 1000
const GROUPS_PER_REQUEST = 50

/** The end offset of each partition, by topic id. NaN if it is unknown. */
export type Ends = ReadonlyMap<string, readonly number[]>

/** Receives a group's lag in one topic. An unknown lag is NaN. */
export type LagReport = (group: string, topicId: string, lag: number) => void

export class Measurement {
  readonly #node: Broker
  readonly #transport: NodeTransport
  readonly #pace: Pace
  #hasMissedBroker = false

  constructor(node: Broker, pace: Pace) {
    this.#node = node
    this.#transport = new NodeTransport(() => node, { clock: node.parts!.ports.clock, timeoutMs: WAIT_MS })
    this.#pace = pace
  }

  /** True if a broker that was asked has not responded. */
  get hasMissedBroker(): boolean {
    return this.#hasMissedBroker
  }

  /** Reads the counters of all registered brokers. Fenced peers are not asked, because they would delay every round. */
  async traffic(now: () => Millis): Promise<Map<number, Reading>> {
    const brokers = [...this.#node.parts!.image().cluster.brokers.values()]
    const asked = brokers.flatMap(({ id, fenced }) => (fenced && id !== this.#node.nodeId ? [] : id))
    const readings = await readTraffic(this.#transport, asked, now)
    this.#hasMissedBroker ||= [...readings.values()].includes('silent')
    return new Map(brokers.map(({ id }) => [id, readings.get(id) ?? 'silent']))
  }

  /** Reads all end offsets: from the local high watermark if this node is in the ISR, otherwise from the leader. */
  async ends(): Promise<Ends> {
    const { nodeId, parts } = this.#node
    const ends = new Map<string, number[]>()
    const remote = new Map<number, (PartitionWithLeader & { readonly topicId: string })[]>()
    for (const { id: topicId, name: topic, partitions } of [...parts!.image().topics.all()]) {
      const hosted = parts!.broker!.replicas.topics.byId(topicId)?.hosted
      const known = partitions.map(({ leader, isr }, partition) => {
        if (leader === NO_LEADER) return Number.NaN
        const replica = hosted?.[partition]
        if (replica && !replica.isOffline && isr.includes(nodeId)) return replica.highWatermark
        entryOf(remote, leader, () => []).push({ topic, topicId, partition, leader })
        return Number.NaN
      })
      ends.set(topicId, known)
      if (this.#pace.isDue) await this.#pace.pause()
    }
    await this.#fromEach([...remote.values()], async led => {
      for (const some of batches(led, PARTITIONS_PER_REQUEST)) {
        for (const [at, { errorCode, offset }] of (await listFromLeader(this.#transport, some, LATEST)).entries()) {
          if (errorCode === ErrorCode.NONE) ends.get(some[at]!.topicId)![some[at]!.partition] = offset
        }
        await this.#pace.pause()
      }
    })
    return ends
  }

  /** Reports the lag of each group in each topic. Returns false if some groups could not be read. */
  async lags(ends: Ends, report: LagReport): Promise<boolean> {
    const partitions = this.#node.parts!.image().topics.byName(OFFSETS_TOPIC)?.partitions ?? []
    const leaders = unique(partitions.map(({ leader }) => leader))
    let isComplete = !leaders.includes(NO_LEADER)
    const coordinators = leaders.filter(leader => leader !== NO_LEADER)
    const haveResponded = await this.#fromEach(coordinators, async broker => {
      const { errorCode, groups } = await this.#transport.toBroker(broker, ListGroups, {})
      if (errorCode !== ErrorCode.NONE) isComplete = false
      for (const isShare of [false, true]) {
        const alike = groups.filter(({ groupType }) => (groupType.toLowerCase() === 'share') === isShare)
        for (const some of batches(alike, GROUPS_PER_REQUEST)) {
          const request = { groups: some.map(({ groupId }) => ({ groupId, topics: null })) }
          const read = isShare ? this.#shareLags(broker, request) : this.#committedLags(broker, request, ends)
          for (const { groupId, errorCode, topics } of await read) {
            if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.GROUP_ID_NOT_FOUND) isComplete = false
            for (const { topicId, lags } of topics) report(groupId, topicId, sum(lags))
          }
          await this.#pace.pause()
        }
      }
    })
    return isComplete && haveResponded
  }

  async #committedLags(broker: number, request: AllOffsets, ends: Ends) {
    const { groups } = await this.#transport.toBroker(broker, OffsetFetch, request)
    const { topics: images } = this.#node.parts!.image()
    return groups.map(({ groupId, errorCode, topics }) => ({
      groupId,
      errorCode,
      topics: topics.map(({ name, topicId: id, partitions }) => {
        const topicId = images.byName(name)?.id ?? id
        const committed = partitions.filter(({ committedOffset }) => committedOffset >= 0)
        const endOf = (partition: number) => ends.get(topicId)?.[partition] ?? Number.NaN
        return { topicId, lags: committed.map(one => Math.max(0, endOf(one.partitionIndex) - one.committedOffset)) }
      }),
    }))
  }

  async #shareLags(broker: number, request: AllOffsets) {
    const { groups } = await this.#transport.toBroker(broker, DescribeShareGroupOffsets, request)
    return groups.map(({ groupId, errorCode, topics }) => ({
      groupId,
      errorCode,
      topics: topics.map(({ topicId, partitions }) => ({
        topicId,
        lags: partitions.map(({ errorCode, lag }) => (errorCode === ErrorCode.NONE ? Math.max(0, lag) : Number.NaN)),
      })),
    }))
  }

  /** Calls `ask` for all brokers in parallel. Returns false if a request to any of them failed. */
  async #fromEach<T>(brokers: readonly T[], ask: (broker: T) => Promise<void>): Promise<boolean> {
    let hasFailed = false
    const note = (error: unknown) => {
      if (!(error instanceof Failure)) throw error
      hasFailed = true
    }
    await allFinished(brokers.map(broker => ask(broker).catch(note)))
    this.#hasMissedBroker ||= hasFailed
    return !hasFailed
  }
}

interface AllOffsets {
  readonly groups: readonly { readonly groupId: string; readonly topics: null }[]
}

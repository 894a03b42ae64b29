import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { Deadline, Retry } from '../base/retry.js'
import { watched } from '../base/waits.js'
import type { Broker } from '../broker/create-broker.js'
import { INTERNAL_TOPICS } from '../controller/internal-topics.js'
import { type MetadataImage, NO_LEADER, type TopicImage } from '../metadata/image.js'
import { PeerError } from '../peers/peer.js'
import type { Clock, Millis } from '../runtime/ports.js'
import { Failure, Status } from './failure.js'
import { nameOf, type Topic } from './partitions.js'
import { type PartitionWithLeader, REQUEST_RETRIES, type Transport } from './transport.js'

/** How often a pending request checks for a timeout or a change of its leader. */
const CHECK_MS: Millis = 25

/**
 * Picks the local node that sends requests to `broker`. Called without an argument, it picks the node that supplies the
 * metadata. May throw.
 */
export type Senders = (broker?: number) => Pick<Broker, 'parts' | 'call'>

export interface NodeTransportOptions {
  readonly clock: Clock
  readonly timeoutMs: Millis
  /** Whether to give up a request that has waited this long. By default, that happens after `timeoutMs`. */
  isLate?(waitedMs: Millis): boolean
}

/**
 * Sends requests from inside a node, with the node's permissions and metadata. Requests to the node itself need no
 * connection. A request is abandoned when its partition's leader changes, because a frozen leader would keep the
 * connection open.
 */
export class NodeTransport implements Transport {
  readonly timeoutMs: Millis
  readonly #senders: Senders
  readonly #clock: Clock
  readonly #isLate: (waitedMs: Millis) => boolean

  constructor(senders: Senders, { clock, timeoutMs, isLate }: NodeTransportOptions) {
    this.timeoutMs = timeoutMs
    this.#senders = senders
    this.#clock = clock
    this.#isLate = isLate ?? (waitedMs => waitedMs >= timeoutMs)
  }

  get #image(): MetadataImage {
    return this.#senders().parts!.image()
  }

  retry(signal?: AbortSignal): Retry {
    return new Retry(new Deadline(this.timeoutMs, this.#clock), { ...REQUEST_RETRIES, signal })
  }

  async topics(names: readonly string[] | null): Promise<Topic[]> {
    const { topics } = this.#image
    return (names === null ? [...topics.all()] : names.flatMap(name => topics.byName(name) ?? [])).map(topicOfImage)
  }

  /** Sends a request to the local broker. A controller-only node tries the unfenced brokers in turn. */
  toAny<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>> {
    let attempts = 0
    return this.retry().run(() => {
      const parts = this.#senders().parts!
      if (parts.broker !== null) return this.toBroker(parts.config().node.nodeId, api, request)
      const brokers = [...this.#image.cluster.brokers.values()].filter(({ fenced }) => !fenced)
      if (brokers.length === 0) throw unavailable('the cluster has no broker')
      return this.toBroker(brokers[attempts++ % brokers.length]!.id, api, request)
    })
  }

  async toLeader<Q extends Fields, R extends Fields>(
    partitions: readonly PartitionWithLeader[],
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    const first = partitions[0]!
    if (first.leader === null) {
      throw new Failure(`${nameOf(first)} has no leader`, Status.FAILED, ErrorCode.LEADER_NOT_AVAILABLE)
    }
    const response = this.#senders(first.leader).call(first.leader, api, request)
    return await this.response(response, `broker ${first.leader}`, () => partitions.every(one => this.#isLed(one)))
  }

  #isLed({ topic: name, topicId, partition, leader, leaderEpoch }: PartitionWithLeader): boolean {
    const topic = this.#image.topics.byName(name)
    const current = topic?.partitions[partition]
    if (current === undefined || (topicId !== undefined && topicId !== topic!.id)) return false
    return leaderEpoch === undefined ? current.leader === leader : current.leaderEpoch === leaderEpoch
  }

  /** Sends a request to a broker, without retries. */
  async toBroker<Q extends Fields, R extends Fields>(
    id: number,
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    return await this.response(this.#senders(id).call(id, api, request), `broker ${id}`, () => true)
  }

  /** Waits for a response of `peer`. Rejects after the timeout, or as soon as `isCurrent` returns false. */
  async response<T>(response: Promise<T>, peer: string, isCurrent: () => boolean): Promise<T> {
    const sentAt = this.#clock.now()
    try {
      return await watched(this.#clock, CHECK_MS, response, () => {
        // Call `#senders` only as a check: it throws if the local node has stopped.
        this.#senders()
        if (!isCurrent() || this.#isLate(this.#clock.now() - sentAt)) throw unavailable(`${peer} has not responded`)
      })
    } catch (error) {
      if (error instanceof PeerError) throw unavailable(`${peer} is not available: ${error.message}`)
      if (!(error instanceof ApiError)) throw error
      throw new Failure(`${peer} is not available: ${error.message}`, Status.FAILED, error.code)
    }
  }
}

/** Looks up a partition's leader in the node's metadata image. */
export function ledIn(topic: TopicImage | undefined, name: string, partition: number): PartitionWithLeader {
  const leader = topic?.partitions[partition]?.leader ?? NO_LEADER
  return { topic: name, partition, leader: leader === NO_LEADER ? null : leader }
}

function topicOfImage(topic: TopicImage): Topic {
  const { name, id } = topic
  const partitions = topic.partitions.map(({ replicas, isr }, at) => ({ ...ledIn(topic, name, at), replicas, isr }))
  return { name, id, isInternal: INTERNAL_TOPICS.includes(name), partitions }
}

function unavailable(message: string): Failure {
  return new Failure(message, Status.UNREACHABLE, ErrorCode.NETWORK_EXCEPTION)
}

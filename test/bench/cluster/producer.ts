import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Peer } from '#src/peers/peer.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { closing } from '../../harness/checks.js'
import { produceBatch } from '../../support/clients/partition-requests.js'
import { connectTo } from '../../support/cluster-client.js'
import { newTopic, placedTopic } from '../../support/fixtures/new-topics.js'
import { eventually, until } from '../../support/wait.js'

const clock = createNodeClock()

/** A client retries when the leader does not respond for this long. */
const REQUEST_MS_MAX = 500
const RETRY_MS = 5
const METADATA_VERSION = 9
const PRODUCE_VERSION = 8
const CREATE_TOPICS_VERSION = 5

export function connect(port: number, requestTimeoutMs = REQUEST_MS_MAX): Promise<Peer> {
  return connectTo(`localhost:${port}`, { clientId: 'bench', connectTimeoutMs: REQUEST_MS_MAX, requestTimeoutMs })
}

/**
 * Creates a topic with three replicas. Tries again until the cluster is ready. `layout` is the number of partitions, or
 * the replicas that each of `placedPartitions` partitions gets.
 */
export async function createTopic(
  ports: readonly number[],
  name: string,
  layout: number | readonly number[] = 1,
  placedPartitions = 1,
): Promise<void> {
  const topic =
    typeof layout === 'number' ? newTopic(name, layout, 3) : placedTopic(name, Array(placedPartitions).fill(layout))
  const request = { topics: [topic], timeoutMs: 30_000, validateOnly: false }
  let attempts = 0
  const create = async () => {
    const peer = await connect(ports[attempts++ % ports.length]!, 30_000)
    const { topics } = await peer.send(CreateTopics, CREATE_TOPICS_VERSION, request).finally(() => peer.close())
    const { errorCode } = topics[0]!
    assert.ok(errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS, `${name}: ${errorCode}`)
  }
  await eventually(create, 120_000, RETRY_MS)
}

/** Requests the named topics, or all topics. */
export function metadataOf(peer: Peer, names: readonly string[] | null) {
  const topics = names?.map(name => ({ name })) ?? null
  return peer.send(Metadata, METADATA_VERSION, { topics, allowAutoTopicCreation: false })
}

/** Asks all nodes for the leader of partition 0 and returns its port; null if no node knows one. */
async function leaderPort(ports: readonly number[], topic: string): Promise<number | null> {
  const ask = async (port: number): Promise<number> => {
    using peer = closing(await connect(port))
    const response = await metadataOf(peer, [topic])
    const leaderId = response.topics[0]?.partitions[0]?.leaderId ?? -1
    const leader = response.brokers.find(({ nodeId }) => nodeId === leaderId)
    if (leader === undefined) throw new Error('no leader')
    return leader.port
  }
  return Promise.any(ports.map(ask)).catch(() => null)
}

/** Returns the id of the active controller. */
export async function activeController(ports: readonly number[]): Promise<number> {
  for (const port of ports) {
    try {
      const peer = await connect(port, 5000)
      const response = await peer.send(DescribeQuorum, 0, {
        topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
      })
      peer.close()
      const leaderId = response.topics[0]?.partitions[0]?.leaderId ?? -1
      if (leaderId >= 0) return leaderId
    } catch {
      // Ask the next node.
    }
  }
  throw new Error('no node knows the active controller')
}

/** Sends batches with acks=all to the leader of partition 0, one at a time, and measures the time between responses. */
export class GapProducer {
  acknowledged = 0
  longestGapMs = 0
  #lastAt = clock.now()
  #isStopped = false
  readonly #ended: Promise<void>
  readonly #ports: readonly number[]
  readonly #topic: string
  readonly #batch = buildBatch({
    records: [{ timestamp: Date.now(), key: null, value: Buffer.alloc(100, 'x'), headers: [] }],
  })

  constructor(ports: readonly number[], topic: string) {
    this.#ports = ports
    this.#topic = topic
    this.#ended = this.#run()
  }

  /** Forgets the gaps measured so far. */
  reset(): void {
    this.longestGapMs = 0
    this.#lastAt = clock.now()
  }

  /** Resolves when `count` more batches are acknowledged; rejects after a minute. */
  async more(count: number): Promise<void> {
    const target = this.acknowledged + count
    await until(() => this.acknowledged >= target, Boolean, { what: `${count} more batches`, pause: RETRY_MS })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#ended
  }

  async #run(): Promise<void> {
    let peer: Peer | null = null
    while (!this.#isStopped) {
      try {
        peer ??= await this.#connect()
        if (peer !== null && (await this.#produce(peer))) continue
      } catch {
        // The leader failed: look for the new one.
      }
      peer?.close()
      peer = null
      await pause(RETRY_MS)
    }
    peer?.close()
  }

  async #connect(): Promise<Peer | null> {
    const port = await leaderPort(this.#ports, this.#topic)
    return port === null ? null : connect(port)
  }

  async #produce(peer: Peer): Promise<boolean> {
    const choices = { version: PRODUCE_VERSION, timeoutMs: REQUEST_MS_MAX }
    if ((await produceBatch(peer, [this.#topic, 0], this.#batch, choices)).errorCode !== ErrorCode.NONE) return false
    const now = clock.now()
    this.longestGapMs = Math.max(this.longestGapMs, now - this.#lastAt)
    this.#lastAt = now
    this.acknowledged++
    return true
  }
}

import { ErrorCode } from '#protocol/errors.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { entryOf, groupBy } from '../../base/lists.js'
import type { Broker } from '../../broker/create-broker.js'
import type { TopicPartition } from '../../kafka-client/partitions.js'
import { NO_LEADER } from '../../metadata/image.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { Clock, Millis } from '../../runtime/ports.js'

const LATEST = -1
const CONSUMER = -1
/** The most partitions in one ListOffsets request. More would hold up the event loop of the leader. */
const PARTITIONS_PER_REQUEST = 1000
/** A scrape waits this long for other brokers. */
export const WAIT_MS_MAX: Millis = 2000

/** Finds high watermarks for one scrape. Add partitions with `want`, call `askLeaders`, then read them with `of`. */
export class HighWatermarks {
  readonly #broker: Broker
  /** The high watermarks from other brokers, by topic and partition. An entry is null until its response arrives. */
  readonly #remote = new Map<string, Map<number, number | null>>()
  readonly #byLeader = new Map<number, TopicPartition[]>()

  constructor(broker: Broker) {
    this.#broker = broker
  }

  want(topic: string, partition: number): void {
    if (this.#remote.get(topic)?.has(partition)) return
    const leader = this.#broker.parts!.image().topics.partition(topic, partition)?.leader ?? NO_LEADER
    if (leader === NO_LEADER || leader === this.#broker.nodeId) return
    this.#remote.set(topic, (this.#remote.get(topic) ?? new Map()).set(partition, null))
    entryOf(this.#byLeader, leader, () => []).push({ topic, partition })
  }

  /**
   * Asks the leaders for the high watermarks requested with `want`. A broker that misses the deadline is added to
   * `late`, and later scrapes skip that broker until its request has finished.
   */
  async askLeaders(clock: Clock, late: Set<number>): Promise<void> {
    const deadline = clock.now() + WAIT_MS_MAX
    const waiting = new Set([...this.#byLeader.keys()].filter(leader => !late.has(leader)))
    const answers = [...waiting].map(async leader => {
      const wanted = this.#byLeader.get(leader)!
      try {
        while (wanted.length > 0 && clock.now() < deadline)
          await this.#ask(leader, wanted.splice(-PARTITIONS_PER_REQUEST))
      } catch (error) {
        const { logger } = this.#broker.parts!.ports
        logger.debug({ err: error, leader }, 'cannot get high watermarks for the consumer lag')
      }
      waiting.delete(leader)
      late.delete(leader)
    })
    await pauseUntil(clock, deadline, Promise.all(answers))
    for (const leader of waiting) late.add(leader)
  }

  /**
   * Returns the high watermark reported by the leader. Falls back to that of a local in-sync replica, which is close
   * enough. Returns null if neither is available.
   */
  of(topic: string, partition: number): number | null {
    const answer = this.#remote.get(topic)?.get(partition)
    if (answer != null) return answer
    const replica = this.#broker.parts!.broker!.replicas.topics.byName(topic)?.hosted[partition]
    return replica?.isr.includes(this.#broker.nodeId) && !replica.isOffline ? replica.highWatermark : null
  }

  async #ask(leader: number, wanted: readonly TopicPartition[]): Promise<void> {
    const topics = [...groupBy(wanted, ({ topic }) => topic)].map(([name, same]) => ({
      name,
      partitions: same.map(({ partition }) => ({ partitionIndex: partition, timestamp: LATEST })),
    }))
    const response = await this.#broker.call(leader, ListOffsets, { replicaId: CONSUMER, topics })
    for (const { name, partitions } of response.topics) {
      for (const { partitionIndex, errorCode, offset } of partitions) {
        if (errorCode === ErrorCode.NONE) this.#remote.get(name)?.set(partitionIndex, offset)
      }
    }
  }
}

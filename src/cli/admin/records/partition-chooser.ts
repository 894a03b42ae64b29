import type { NewRecord } from '#protocol/records/build.js'
import { asBuffer } from '#protocol/records/compression/compression.js'
import { Failure } from '../../../kafka-client/failure.js'
import { type PartitionerName, partitionOfKey } from '../../../kafka-client/partitioners.js'
import type { Topic } from '../../../kafka-client/partitions.js'
import { createKeylessChooser } from '../../../kafka-client/producer.js'
import { TopicPartitioner } from '../../../kafka-client/topic-partitioner.js'
import type { AdminSession } from '../session.js'

/** Chooses partitions for `produce` and `replay`: by --partitioner, or else as the topic's records show. */
export class PartitionChooser {
  readonly #session: AdminSession
  readonly #count: number
  readonly #flag: PartitionerName | undefined
  readonly #partitioner: TopicPartitioner
  readonly #chooseKeyless: (record: NewRecord) => number
  #isReady: boolean
  #hasWarned = false

  constructor(session: AdminSession, topic: Topic, flag: PartitionerName | undefined) {
    this.#session = session
    this.#count = topic.partitions.length
    this.#flag = flag
    this.#partitioner = new TopicPartitioner(topic.name, this.#count)
    this.#chooseKeyless = createKeylessChooser(this.#count)
    this.#isReady = flag !== undefined
  }

  /** Reads the topic before the first key. Returns no promise if `choose` needs nothing. */
  prepare(hasKey: boolean): Promise<void> | undefined {
    if (this.#isReady || !hasKey) return undefined
    this.#isReady = true
    return this.#partitioner.read(this.#session.client)
  }

  /** Throws Failure if the user must choose. */
  choose(record: NewRecord): number {
    if (record.key === null) return this.#chooseKeyless(record)
    if (this.#flag !== undefined) return partitionOfKey(asBuffer(record.key), this.#count, this.#flag)
    const { partition, doubt } = this.#partitioner.place(record.key)
    if (doubt === undefined) return partition
    const remedy = "Name the producers' hash with --partitioner"
    if (doubt.isHarmful) throw new Failure(`${doubt.message}. ${remedy}, such as murmur2 for Kafka's Java client`)
    if (!this.#hasWarned) this.#session.terminal.note(`Warning: ${doubt.message}. Java's murmur2 is used. ${remedy}.`)
    this.#hasWarned = true
    return partition
  }
}

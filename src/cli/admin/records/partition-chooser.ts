import type { NewRecord } from '#protocol/records/build.js'
import { asBuffer } from '#protocol/records/compression/compression.js'
import { Failure } from '../../../kafka-client/failure.js'
import { type PartitionerName, partitionOfKey } from '../../../kafka-client/partitioners.js'
import type { Topic } from '../../../kafka-client/partitions.js'
import { createKeylessChooser } from '../../../kafka-client/producer.js'
import { TopicPartitioner } from '../../../kafka-client/topic-partitioner.js'
import type { AdminSession } from '../session.js'

/** If the input pauses for this long, other producers may have written the first keys of the topic. */
const PAUSE_MS = 1000

/** Chooses partitions for `produce` and `replay`: by --partitioner, or else as the topic's records show. */
export class PartitionChooser {
  readonly #session: AdminSession
  readonly #count: number
  readonly #flag: PartitionerName | undefined
  readonly #partitioner: TopicPartitioner
  readonly #chooseKeyless: (record: NewRecord) => number
  /** When the last key arrived. */
  #keyAtMs: number | null = null
  #hasWarned = false

  constructor(session: AdminSession, topic: Topic, flag: PartitionerName | undefined) {
    this.#session = session
    this.#count = topic.partitions.length
    this.#flag = flag
    this.#partitioner = new TopicPartitioner(topic, this.#count)
    this.#chooseKeyless = createKeylessChooser(this.#count)
  }

  /** Whether `choose` may throw, by what is known of the topic so far. */
  get mayRefuse(): boolean {
    return this.#partitioner.mayDoubt
  }

  /** Reads the topic before the first key, and again after a pause. Returns no promise if `choose` needs nothing. */
  prepare(hasKey: boolean, nowMs = 0): Promise<void> | undefined {
    if (!hasKey || this.#flag !== undefined) return undefined
    const isDue = this.#keyAtMs === null || (nowMs - this.#keyAtMs > PAUSE_MS && this.#partitioner.lacksKeys)
    this.#keyAtMs = nowMs
    return isDue ? this.#partitioner.read(this.#session.client) : undefined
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

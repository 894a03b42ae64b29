/** `ottla replay` writes the records of topics to another topic as new records, and commits what has arrived. */
import type { NewRecord } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import type { PartitionCursor } from '../../../kafka-client/consumer.js'
import { Failure, shellWord, usage } from '../../../kafka-client/failure.js'
import { readTopicRules } from '../../../kafka-client/imports/read-rules.js'
import { findExcess, findRefusal, recordBytes, type TopicRules } from '../../../kafka-client/imports/topic-rules.js'
import type { PartitionerName } from '../../../kafka-client/partitioners.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { createPartitionChooser, type PartitionChooser, Producer } from '../../../kafka-client/producer.js'
import type { PlacedRecord } from '../../../serde/types.js'
import type { AdminSession } from '../session.js'
import { counted } from '../table.js'
import { type ConsumeOptions, readInto } from './consume.js'
import { findFilterFlag } from './filter.js'
import { placeOf } from './problems.js'
import { findTarget } from './produce.js'
import type { RecordOutput } from './record-output.js'

interface ReplayOptions extends ConsumeOptions {
  readonly to: string
  readonly group: string
  readonly partitioner?: PartitionerName
  readonly compression: CompressionType
}

interface ReplayedRecord extends NewRecord {
  readonly source: PlacedRecord
}

interface ReplayTarget {
  readonly producer: Producer
  /** Null if the user may not read the configs of the topic. */
  readonly rules: TopicRules | null
  readonly choosePartition: PartitionChooser
}

const FLUSH_BYTES = 1024 * 1024
const FLUSH_RECORDS = 10_000
/** A broker adds this header to each dead letter of a share group. */
const DEAD_LETTER_HEADER = '__dlq.errors.offset'

export async function replay(session: AdminSession, options: ReplayOptions, topics: readonly string[]): Promise<void> {
  const { to, group, commit } = options
  const filter = findFilterFlag(options)
  if (filter !== undefined && commit === undefined) {
    throw usage(
      `${filter} leaves records out. Add --commit if group '${group}' may skip them for good, or --no-commit if it ` +
        'should keep its offsets, so that its next run repeats the records of this one',
    )
  }
  if (options.follow && topics.includes(to)) throw usage(`with --follow, replaying ${to} into itself would never end`)
  const topic = await findTarget(session, to)
  const rules = await readTopicRules(session.client, to)
  const producer = await Producer.open(session.client, topic, options.compression)
  const choosePartition = createPartitionChooser(topic, options.partitioner)
  const output = new TopicOutput({ producer, rules, choosePartition }, options, session.connectionFlags)
  try {
    // The bytes are copied as they are, so only a filter needs to decode them.
    const reading = { ...options, raw: true, committingGroup: commit === false ? undefined : group }
    await readInto(output, session, reading, topics)
  } finally {
    const records = producer.acknowledged
    await session.show({ topic: to, records }, [`Replayed ${counted(records, 'record')} to ${to}.`])
  }
}

class TopicOutput implements RecordOutput {
  readonly verb = 'replayed'
  readonly #target: ReplayTarget
  readonly #options: ReplayOptions
  readonly #connectionFlags: readonly string[]
  /** The records from the first one that the target has not acknowledged, in the order in which they were read. */
  #pending: ReplayedRecord[] = []
  #pendingBytes = 0

  constructor(target: ReplayTarget, options: ReplayOptions, connectionFlags: readonly string[]) {
    this.#target = target
    this.#options = options
    this.#connectionFlags = connectionFlags
  }

  get isFull(): boolean {
    return this.#pendingBytes >= FLUSH_BYTES || this.#pending.length >= FLUSH_RECORDS
  }

  add(source: PlacedRecord): undefined {
    const { producer, choosePartition } = this.#target
    // Stop before a record that is known to fail. If the broker refused it, later records could already be in other
    // partitions, and every further attempt would write them again.
    const problem = this.#findProblem(source)
    if (problem !== null) throw this.#refusalOf(source, problem)
    const { key, value, headers } = source
    const record = { key, value, headers, timestamp: Date.now(), source }
    producer.add(record, choosePartition(record))
    this.#pending.push(record)
    this.#pendingBytes += recordBytes({ ...record, partition: null })
  }

  async flush(): Promise<void> {
    const { producer } = this.#target
    try {
      await producer.flush()
    } catch (error) {
      const refused = producer.refused as ReplayedRecord | null
      throw refused === null ? error : this.#refusalOf(refused.source, (error as Error).message)
    } finally {
      const unconfirmed = new Set(producer.unconfirmed)
      const first = this.#pending.findIndex(record => unconfirmed.has(record))
      this.#pending = first < 0 ? [] : this.#pending.slice(first)
      this.#pendingBytes = 0
    }
  }

  confirm(cursors: readonly PartitionCursor[]): readonly PartitionCursor[] {
    const firstPending = new Map(this.#pending.toReversed().map(({ source }) => [nameOf(source), source.offset]))
    return cursors.map(cursor => ({ ...cursor, offset: firstPending.get(nameOf(cursor)) ?? cursor.offset }))
  }

  #findProblem({ key, value, headers }: PlacedRecord): string | null {
    if (key === null && value === null && headers.some(header => header.key === DEAD_LETTER_HEADER)) {
      return 'this dead letter has no copy of its record. Its headers say where the original is'
    }
    const { rules } = this.#target
    if (rules === null) return null
    const record = { key, value, headers, partition: null, timestamp: null }
    const excess = this.#options.compression === 'none' ? findExcess(record, rules) : null
    return findRefusal(record, rules, Date.now()) ?? (excess && `the record ${excess}`)
  }

  #refusalOf(source: PlacedRecord, reason: string): Failure {
    const { to, group } = this.#options
    const place = ['--topic', source.topic, '--partition', `${source.partition}`, '--to', `${source.offset + 1}`]
    const command = ['ottla', 'groups', 'reset-offsets', group, ...place, ...this.#connectionFlags]
    return new Failure(
      `cannot replay ${placeOf(source)} to ${to}: ${reason.replace(/\.$/, '')}. It and the later records are left ` +
        `for the next run. To skip it, run: ${command.map(shellWord).join(' ')}`,
    )
  }
}

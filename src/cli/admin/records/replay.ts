/** `ottla replay` writes the records of topics to another topic as new records, and commits what has arrived. */
import type { NewRecord } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import type { PartitionCursor } from '../../../kafka-client/consumer.js'
import { Failure, usage } from '../../../kafka-client/failure.js'
import { ImportCheck } from '../../../kafka-client/imports/import-check.js'
import { readTopicRules } from '../../../kafka-client/imports/read-rules.js'
import {
  findExcess,
  findRefusal,
  type IncomingRecord,
  recordBytes,
  type TopicRules,
} from '../../../kafka-client/imports/topic-rules.js'
import type { PartitionerName } from '../../../kafka-client/partitioners.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { Producer } from '../../../kafka-client/producer.js'
import type { PlacedRecord } from '../../../serde/types.js'
import type { AdminSession } from '../session.js'
import { counted } from '../table.js'
import { type ConsumeOptions, readInto, resetCommand } from './consume.js'
import { isDeadLetter, OriginalHeaders, originOf, TOPIC_HEADER } from './dead-letters.js'
import { findFilterFlag } from './filter.js'
import { PartitionChooser } from './partition-chooser.js'
import { placeOf } from './problems.js'
import { findTarget, REMEDIES } from './produce.js'
import type { RecordOutput } from './record-output.js'

interface ReplayOptions extends ConsumeOptions {
  readonly to: string
  readonly group: string
  readonly partitioner?: PartitionerName
  readonly compression: CompressionType
  readonly allowExpiry?: boolean
  readonly allowOtherTopics?: boolean
}

interface ReplayedRecord extends NewRecord {
  readonly source: PlacedRecord
}

interface ReplayTarget {
  readonly producer: Producer
  /** Null if the user may not read the configs of the topic. */
  readonly rules: TopicRules | null
  readonly partitions: PartitionChooser
  readonly retention: ImportCheck
}

const FLUSH_BYTES = 1024 * 1024
const FLUSH_RECORDS = 10_000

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
  const partitions = new PartitionChooser(session, topic, options.partitioner)
  const target = { topic: to, partitionCount: topic.partitions.length, rules, remedies: REMEDIES }
  const retention = new ImportCheck(target, () => {})
  const output = new TopicOutput({ producer, rules, partitions, retention }, options, session)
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
  readonly #session: AdminSession
  readonly #startedMs = Date.now()
  readonly #originals: OriginalHeaders
  /** The original headers of the record that `prepare` saw last. */
  #restored: PlacedRecord['headers'] = []
  #hasLostHeaders = false
  /** The records from the first one that the target has not acknowledged, in the order in which they were read. */
  #pending: ReplayedRecord[] = []
  #pendingBytes = 0

  constructor(target: ReplayTarget, options: ReplayOptions, session: AdminSession) {
    this.#target = target
    this.#options = options
    this.#session = session
    this.#originals = new OriginalHeaders(session.client)
  }

  get isFull(): boolean {
    return this.#pendingBytes >= FLUSH_BYTES || this.#pending.length >= FLUSH_RECORDS
  }

  prepare(source: PlacedRecord): Promise<void> | undefined {
    const reading = this.#target.partitions.prepare(source.key !== null)
    if (reading !== undefined) return reading.then(() => this.prepare(source))
    this.#restored = []
    const origin = originOf(source)
    if (origin === null || this.#findLetterProblem(source) !== null) return undefined
    return this.#originals.read(source, origin).then(headers => {
      this.#restored = headers ?? []
      if (headers !== null || this.#hasLostHeaders) return
      this.#hasLostHeaders = true
      this.#session.terminal.note(
        `Warning: ${placeOf(source)} is replayed without its original headers, if it had any, because ` +
          `${nameOf(origin)}@${origin.offset} is deleted or this user may not read it. Later letters may lack theirs too`,
      )
    })
  }

  add(source: PlacedRecord): undefined {
    const { producer, partitions, retention } = this.#target
    const { key, value } = source
    const headers = [...this.#restored, ...source.headers]
    const incoming = { key, value, headers, partition: null, timestamp: null }
    // Stop before a record that is known to fail. If the broker refused it, later records could already be in other
    // partitions, and every further attempt would write them again.
    const problem = this.#findLetterProblem(source) ?? this.#findProblem(incoming)
    if (problem !== null) throw this.#refusalOf(source, problem)
    const record = { key, value, headers, timestamp: Date.now(), source }
    const partition = partitions.choose(record)
    const isStored = !this.#options.follow || source.timestamp < this.#startedMs
    const loss = this.#options.allowExpiry ? null : retention.explainLoss(incoming, partition, Date.now(), isStored)
    if (loss !== null) throw new Failure(`${placeOf(source)} and the later records are not replayed: ${loss}`)
    producer.add(record, partition)
    this.#pending.push(record)
    this.#pendingBytes += recordBytes(incoming)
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

  #findLetterProblem(source: PlacedRecord): string | null {
    if (source.key === null && source.value === null && isDeadLetter(source)) {
      return 'this dead letter has no copy of its record. Its headers say where the original is'
    }
    const { to, allowOtherTopics } = this.#options
    const topic = originOf(source)?.topic ?? to
    if (topic === to || allowOtherTopics) return null
    return (
      `this dead letter comes from ${topic}. To write it to ${to} anyway, add --allow-other-topics. To replay each ` +
      `topic's letters, use one group for each, with --header ${TOPIC_HEADER}=${to} --commit`
    )
  }

  #findProblem(record: IncomingRecord): string | null {
    const { rules } = this.#target
    if (rules === null) return null
    const excess = this.#options.compression === 'none' ? findExcess(record, rules) : null
    return findRefusal(record, rules, Date.now()) ?? (excess && `the record ${excess}`)
  }

  #refusalOf(source: PlacedRecord, reason: string): Failure {
    const { to, group } = this.#options
    const command = resetCommand(this.#session, group, source, `${source.offset + 1}`)
    return new Failure(
      `cannot replay ${placeOf(source)} to ${to}: ${reason.replace(/\.$/, '')}. It and the later records are left ` +
        `for the next run. To skip it, run: ${command}`,
    )
  }
}

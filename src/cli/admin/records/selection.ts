/** Decodes and filters the records that `consume` and `replay` read, and passes them to the output. */
import type { StoredRecord } from '#protocol/records/reader.js'
import type { ConsumedBatch } from '../../../kafka-client/consumer.js'
import { Failure } from '../../../kafka-client/failure.js'
import type { TopicPartition } from '../../../kafka-client/partitions.js'
import type { RecordCodec } from '../../../serde/record-codec.js'
import type { PlacedRecord } from '../../../serde/types.js'
import type { AdminSession } from '../session.js'
import { type CodecFlags, wantsCodec } from './codec-options.js'
import { seemsToHaveSchema, TopicCodecs } from './decoding.js'
import { compileFilters, type Filter, type FilterOptions, type FilterResult } from './filter.js'
import type { PrintOptions } from './printer.js'
import { type ProblemKind, Problems, placeOf } from './problems.js'
import type { RecordOutput } from './record-output.js'

export interface SelectionOptions extends FilterOptions, PrintOptions, CodecFlags {
  readonly follow?: boolean
  readonly count?: number
  /** The group whose offsets are committed, if any. */
  readonly committingGroup?: string | undefined
}

export class Selection {
  printed = 0
  /** The error that ends the command, if any. The partition's cursor stays at the record that caused it. */
  failure: Failure | null = null
  readonly #session: AdminSession
  readonly #options: SelectionOptions
  readonly #signal: AbortSignal
  readonly #output: RecordOutput
  readonly #problems: Problems
  readonly #decoding: TopicCodecs | null
  #filter: Filter = () => true
  #keyFilter: Filter | null = null
  #wantsHint: boolean

  constructor(session: AdminSession, options: SelectionOptions, output: RecordOutput, signal: AbortSignal) {
    const { terminal } = session
    const { follow = false, raw, key, grep, filter, csv } = options
    this.#session = session
    this.#options = options
    this.#signal = signal
    this.#output = output
    this.#problems = new Problems(message => terminal.note(`Warning: ${message}`), follow)
    const needsContent = !raw || key !== undefined || grep !== undefined
    const decodes = filter !== undefined || csv || (wantsCodec(session, options) && needsContent)
    this.#decoding = decodes ? new TopicCodecs(session, follow, signal) : null
    this.#wantsHint = !decodes && needsContent && options.registry !== false
  }

  /** Compiles the filters and opens the codecs, so that a mistake in them is reported before any record is read. */
  async open(topics: readonly string[]): Promise<void> {
    const { json, csv, columns, key } = this.#options
    this.#filter = await compileFilters(this.#options)
    if (key !== undefined) this.#keyFilter = await compileFilters({ key })
    for (const topic of topics) await this.#decoding?.open(topic, this.#options, Boolean(json || (csv && !columns)))
  }

  get isDone(): boolean {
    const isStopped = this.#session.terminal.isClosed || this.#signal.aborted
    return isStopped || this.failure !== null || this.printed === this.#options.count
  }

  /** Whether a record passes --key, or may do so. `print` reports a key that cannot be decoded. */
  async mayHaveKey({ topic, partition }: TopicPartition, stored: StoredRecord): Promise<boolean> {
    if (this.#keyFilter === null) return true
    const record = { ...stored, topic, partition, value: null }
    const codec = this.#decoding?.codecOf(topic) ?? null
    if (codec !== null) await this.#decoding!.load(record, codec)
    return (await this.#keyFilter(record, codec)) !== false || (this.#wantsHint && seemsToHaveSchema(record))
  }

  /** Prints the matching records of one response. */
  async print(portions: AsyncIterable<ConsumedBatch>): Promise<void> {
    this.#decoding?.refresh()
    try {
      for await (const portion of portions) {
        await this.#printPortion(portion)
        if (this.isDone) return
      }
    } finally {
      await this.#output.flush()
    }
  }

  /** Warns of the records and columns that had problems. */
  report(): void {
    this.#problems.report()
    for (const column of this.printed > 0 ? (this.#output.unseenColumns ?? []) : []) {
      this.#session.terminal.note(`Warning: none of the printed records has ${column}`)
    }
  }

  /** Flushes the output, which may be just a CSV header. Rejects if records may be missing from the output. */
  async finish(): Promise<void> {
    await this.#output.flush()
    if (this.failure !== null) throw this.failure
    if (!this.#signal.aborted) this.#problems.check(this.printed)
  }

  async #printPortion({ cursor, records }: ConsumedBatch): Promise<void> {
    const { topic, partition } = cursor
    const codec = this.#decoding?.codecOf(topic) ?? null
    for (const { offset, timestamp, exactTimestamp, key, value, headers } of records) {
      const record = { topic, partition, offset, timestamp, exactTimestamp, key, value, headers }
      try {
        const loading = codec && this.#decoding!.load(record, codec)
        if (loading) await loading
        if (codec !== null) codec.problem = undefined
        const result = this.#filter(record, codec)
        if (!this.#passes(record, codec, typeof result === 'object' ? await result : result)) continue
        const preparing = this.#output.prepare?.(record)
        if (preparing) await preparing
        const problem = this.#output.add(record, codec, this.#options.committingGroup !== undefined)
        if (problem !== undefined) this.#addProblem('unreadable', record, problem)
      } catch (error) {
        cursor.offset = offset
        if (!(error instanceof Failure)) throw error
        this.failure = error
        return
      }
      this.printed++
      if (this.#output.isFull) await this.#output.flush()
      if (this.isDone) return
    }
  }

  #passes(record: PlacedRecord, codec: RecordCodec | null, result: FilterResult): boolean {
    if (this.#wantsHint && seemsToHaveSchema(record)) {
      this.#wantsHint = false
      const searches = (this.#options.grep ?? this.#options.key) !== undefined
      const risk = searches ? '. Without that, the search sees only bytes, and may miss records' : ''
      const hint = `${placeOf(record)} seems to have a schema; add --registry URL to decode it${risk}`
      this.#session.terminal.note(`Hint: ${hint}`)
    }
    if (typeof result === 'boolean') return result
    this.#addProblem(codec?.problem === undefined ? 'unfiltered' : 'undecoded', record, result)
    return false
  }

  /** Counts a record that cannot be decoded or filtered. A group stops there, because a commit would skip it. */
  #addProblem(kind: ProblemKind, record: PlacedRecord, reason: string): void {
    const group = this.#options.committingGroup
    if (group !== undefined) throw new Failure(`group '${group}' stays at ${placeOf(record)}: ${reason}`)
    this.#problems.add(kind, record, reason)
  }
}

/** Decodes, filters and prints the records that `consume` reads. */
import type { ConsumedBatch } from '../../../kafka-client/consumer.js'
import { Failure } from '../../../kafka-client/failure.js'
import type { RecordCodec } from '../../../serde/record-codec.js'
import type { PlacedRecord } from '../../../serde/types.js'
import type { AdminSession } from '../session.js'
import { type CodecFlags, wantsCodec } from './codec-options.js'
import { seemsToHaveSchema, TopicCodecs } from './decoding.js'
import { compileFilters, type Filter, type FilterOptions, type FilterResult } from './filter.js'
import { type PrintOptions, RecordPrinter } from './printer.js'
import { Problems, placeOf } from './problems.js'

export interface SelectionOptions extends FilterOptions, PrintOptions, CodecFlags {
  readonly follow?: boolean
  readonly count?: number
  readonly group?: string
  /** The value of --registry; false for --no-registry. */
  readonly registry?: string | false
}

export class Selection {
  printed = 0
  /** The error that ends the command, if any. The partition's cursor stays at the record that caused it. */
  failure: Failure | null = null
  readonly #session: AdminSession
  readonly #options: SelectionOptions
  readonly #signal: AbortSignal
  readonly #printer: RecordPrinter
  readonly #problems: Problems
  readonly #decoding: TopicCodecs | null
  #filter: Filter = () => true
  #wantsHint: boolean

  constructor(session: AdminSession, options: SelectionOptions, signal: AbortSignal) {
    const { terminal } = session
    const { follow = false, raw, key, grep, filter, csv } = options
    this.#session = session
    this.#options = options
    this.#signal = signal
    this.#printer = new RecordPrinter(terminal, options)
    this.#problems = new Problems(message => terminal.note(`Warning: ${message}`), follow)
    const needsContent = !raw || key !== undefined || grep !== undefined
    const decodes = filter !== undefined || csv || (wantsCodec(session, options) && needsContent)
    this.#decoding = decodes ? new TopicCodecs(session, follow, signal) : null
    this.#wantsHint = !decodes && needsContent && options.registry !== false
  }

  /** Compiles the filters and opens the codecs, so that a mistake in them is reported before any record is read. */
  async open(topics: readonly string[]): Promise<void> {
    const { json, csv, columns } = this.#options
    this.#filter = await compileFilters(this.#options)
    for (const topic of topics) await this.#decoding?.open(topic, this.#options, Boolean(json || (csv && !columns)))
  }

  get isDone(): boolean {
    const isStopped = this.#session.terminal.isClosed || this.#signal.aborted
    return isStopped || this.failure !== null || this.printed === this.#options.count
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
      await this.#printer.flush()
    }
  }

  /** Warns of the records and columns that had problems. */
  report(): void {
    this.#problems.report()
    for (const column of this.printed > 0 ? this.#printer.unseenColumns : []) {
      this.#session.terminal.note(`Warning: none of the printed records has ${column}`)
    }
  }

  /** Flushes the output, which may be just a CSV header. Rejects if records may be missing from the output. */
  async finish(): Promise<void> {
    await this.#printer.flush()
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
      } catch (error) {
        if (!(error instanceof Failure)) throw error
        cursor.offset = offset
        this.failure = error
        return
      }
      const problem = this.#printer.add(record, codec)
      if (problem !== undefined) this.#problems.add('unreadable', record, problem)
      this.printed++
      if (this.#printer.isFull) await this.#printer.flush()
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
    const { group } = this.#options
    // With --group, stop at a record that the filter cannot evaluate. The record might match, and committing a later
    // offset would skip it for good.
    if (group !== undefined) throw new Failure(`group '${group}' stays at ${placeOf(record)}: ${result}`)
    this.#problems.add(codec?.problem === undefined ? 'unfiltered' : 'undecoded', record, result)
    return false
  }
}

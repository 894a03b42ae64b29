import type { StoredRecord } from '#protocol/records/reader.js'
import { yieldToOthers } from '../../../base/concurrency.js'
import { Place } from '../../../base/place.js'
import type { RecordFilter } from '../../../serde/filter/filter.js'
import { FormatError } from '../../../serde/formats/format.js'
import { isNumberFormat } from '../../../serde/numbers.js'
import { RecordCodec, toInput } from '../../../serde/record-codec.js'
import type { Content, Part } from '../../../serde/types.js'
import { type GivenOptions, OVER_HTTP, type SchemaSupport } from '../data/encoding-input.js'
import { RawJson } from '../data/json-input.js'
import type { Operation } from '../data/operation.js'
import type { Choices } from './choices.js'
import { RECORDS_PER_TURN } from './encode-records.js'
import { parseExactly } from './js-values.js'
import { openCall } from './produced-records.js'

const SHOWN_LENGTH_MAX = 1024

/** Filters and decodes the records for one call of `records`. */
export class RecordDecoder {
  readonly #operation: Operation
  readonly #codec: RecordCodec
  readonly #settings: DecoderSettings
  #seen = 0
  #hasResult = false
  /** The number of records for which the filter could not be evaluated. `#reason` explains the first of them. */
  #undecided = 0
  #reason = ''

  private constructor(operation: Operation, codec: RecordCodec, settings: DecoderSettings) {
    this.#operation = operation
    this.#codec = codec
    this.#settings = settings
  }

  /** Creates the decoder for a call's options. Rejects with TypeError if they are invalid. */
  static async open(operation: Operation, topic: string, options: GivenOptions, support: SchemaSupport) {
    const { choices, lookup } = await openCall(operation, options, support)
    // A test whose broker has no registry names the schema with which its own code has written the records.
    const trustsFiles = lookup.failure !== null
    const codec = new RecordCodec(topic, lookup, { key: choices.key ?? {}, value: choices.value ?? {}, trustsFiles })
    return new RecordDecoder(operation, codec, {
      choices,
      filter: options.filter === undefined ? null : await filterOf(options.filter),
      usesSubjects: support.usesSubjects && (options.format ?? 'json') === 'json',
      isOverHttp: options[OVER_HTTP] === true,
    })
  }

  /** Loads the schemas that a record needs, and returns whether the record passes the filter. */
  async accepts(partition: number, record: StoredRecord): Promise<boolean> {
    if (++this.#seen % RECORDS_PER_TURN === 0) await yieldToOthers()
    const codec = this.#codec
    await codec.load(record)
    const result = (await this.#settings.filter?.test({ ...record, topic: codec.topic, partition }, codec)) ?? true
    // Rejecting a tombstone does not prove that the filter works: a filter with a misspelled field would do so too.
    this.#hasResult ||= result === true || (result === false && record.value !== null)
    if (typeof result === 'boolean') return result
    if (this.#undecided++ === 0) this.#reason = `partition ${partition}, offset ${record.offset}: ${result}`
    return false
  }

  /** Formats a key or value for an error message. Call `accepts` for the record first. */
  textOf(record: StoredRecord, part: Part): string | undefined {
    return this.#codec.content(record, part, SHOWN_LENGTH_MAX)?.text
  }

  /** Describes what the filter has seen so far, for the timeout error. */
  get notes(): string[] {
    if (this.#settings.filter === null) return []
    const undecided = this.#undecided === 0 ? '' : ` It has no result for ${this.#undecided} of them: ${this.#reason}`
    return [`The filter has seen ${this.#seen} of the topic's records.${undecided}`]
  }

  /** Throws if the filter failed on every record. An empty result would let a test with a misspelled field pass. */
  expectSomeResult(): void {
    if (this.#undecided === 0 || this.#hasResult) return
    throw this.#operation.error(`the filter has no result for any record: ${this.#reason}`)
  }

  /** Decodes a key or value; undefined if no format or schema applies. Call `accepts` for the record first. */
  decode(partition: number, record: StoredRecord, part: Part): unknown {
    const bytes = record[part]
    const decoding = this.#settings.choices[part]?.decoding
    if (decoding === undefined && !this.#settings.usesSubjects) return undefined
    if (bytes === null) return decoding === undefined ? undefined : null
    if (decoding === 'bytes') return Buffer.from(bytes)
    const content = this.#codec.content(record, part)!
    try {
      if (content.problem !== undefined && decoding !== 'auto' && decoding !== 'text') {
        throw new FormatError(content.problem)
      }
      if (decoding === undefined && toInput(content).format !== 'schema') return undefined
      if (content.format === 'bytes' && decoding !== 'hex') return Buffer.from(bytes)
      return this.#valueOf(content, () => this.#codec.value(record, part))
    } catch (error) {
      if (!(error instanceof FormatError)) throw error
      const where = `the ${part} at partition ${partition}, offset ${record.offset}`
      const hint = `To read it all the same, set ${part}Format to 'auto' or 'bytes'.`
      throw this.#operation.error(`cannot decode ${where}: ${error.message.replace(/\.?$/, '.')} ${hint}`)
    }
  }

  #valueOf(content: Content, typed: () => unknown): unknown {
    const { format } = content
    const { isOverHttp } = this.#settings
    const text = format === 'json' ? content.text.replace(/^\ufeff/, '') : content.text
    const isNumber = isNumberFormat(format)
    if (!isNumber && format !== 'json' && toInput(content).format !== 'schema') return text
    if (isNumber && !Number.isFinite(Number(text))) return isOverHttp ? text : Number(text)
    if (isOverHttp) return new RawJson(text)
    if (format === 'float' || format === 'double') return Number(text)
    // Return a decimal that is too precise for a double in a form that `produce` accepts again: a string for Avro, and
    // a raw JSON number for other formats.
    return parseExactly(text, digits => (format === 'AVRO' ? digits : { rawJSON: digits }), typed)
  }
}

interface DecoderSettings {
  readonly choices: Choices
  readonly filter: RecordFilter | null
  /** Whether keys and values that carry a schema id are decoded by default. */
  readonly usesSubjects: boolean
  readonly isOverHttp: boolean
}

async function filterOf(given: unknown): Promise<RecordFilter> {
  const place = new Place(['filter'])
  const source = place.text(given)
  const { compileFilter } = await import('../../../serde/filter/filter.js')
  return compileFilter(source).catch((error: unknown) => {
    throw error instanceof FormatError ? new TypeError(`filter: ${error.message}`) : error
  })
}

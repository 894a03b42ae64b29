import { isUtf8 } from 'node:buffer'
import type { PartitionCursor } from '../../../kafka-client/consumer.js'
import { usage } from '../../../kafka-client/failure.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { printable } from '../../../runtime/text.js'
import { type FieldPath, fieldText, parseFieldPath } from '../../../serde/fields.js'
import { CsvWriter } from '../../../serde/files/csv-writer.js'
import { recordToJson } from '../../../serde/files/json-writer.js'
import { FormatError } from '../../../serde/formats/format.js'
import { isNumberFormat } from '../../../serde/numbers.js'
import { bufferOf, plainContent } from '../../../serde/plain.js'
import type { RecordCodec } from '../../../serde/record-codec.js'
import type { Part, PlacedRecord } from '../../../serde/types.js'
import type { Terminal } from '../terminal.js'
import type { RecordOutput } from './record-output.js'

export interface PrintOptions {
  readonly json?: boolean
  readonly csv?: boolean
  readonly columns?: readonly string[]
  readonly raw?: boolean
  readonly verbose?: boolean
  readonly keySeparator?: string
}

const WRITE_BYTES = 64 * 1024
const LINE_FEED = 0x0a
const NULL = Buffer.from('null')

/**
 * Formats records and joins them into large writes. Without a codec, files and pipes get the exact bytes. Terminals
 * always get escaped text.
 */
export class RecordPrinter implements RecordOutput {
  readonly verb = 'printed'
  /** The name of the cluster, for exported records with undecoded schema ids. */
  cluster: string | undefined
  readonly #terminal: Terminal
  readonly #options: PrintOptions
  readonly #isTerminal: boolean
  readonly #csv: CsvWriter | undefined
  #unseenColumns: readonly FieldPath[]
  #problem: string | undefined
  #buffer = Buffer.alloc(0)
  #bytes = 0
  #hasFailed = false

  /** With `isContinued`, the output has the records of an earlier run, and so has its CSV header. */
  constructor(terminal: Terminal, options: PrintOptions, isContinued = false) {
    this.#terminal = terminal
    this.#options = options
    this.#isTerminal = terminal.stdio.stdout.isTTY === true
    try {
      this.#unseenColumns = options.columns?.map(column => parseFieldPath(column)) ?? []
    } catch (error) {
      throw error instanceof FormatError ? usage(`--columns: ${error.message}`) : error
    }
    this.#csv = options.csv ? new CsvWriter(options.columns) : undefined
    const isFile = !this.#isTerminal && !terminal.isPiped
    if (this.#csv && !isContinued) this.#push(`${isFile ? '\ufeff' : ''}${this.#csv.header}\n`)
  }

  get isFull(): boolean {
    return this.#bytes >= WRITE_BYTES
  }

  /** The columns that were missing in every record so far. */
  get unseenColumns(): string[] {
    return this.#unseenColumns.map(({ text }) => text)
  }

  add(record: PlacedRecord, codec: RecordCodec | null, isStrict = false): string | undefined {
    const bytes = this.#bytes
    const { json, verbose, raw, keySeparator } = this.#options
    this.#problem = undefined
    if (keySeparator !== undefined) {
      this.#pushPart(record, codec, 'key')
      this.#push(keySeparator)
    }
    if (json || this.#csv) this.#push(this.#exported(record, codec))
    else if (verbose) this.#push(this.#verboseLine(record, codec))
    else if (!raw) this.#pushPart(record, codec, 'value')
    else if (record.value !== null) this.#push(this.#isTerminal ? escaped(record.value) : record.value)
    if (!raw) this.#reserve(1)[this.#bytes++] = LINE_FEED
    if (isStrict && this.#problem !== undefined) this.#bytes = bytes
    return this.#problem
  }

  flush(): Promise<void> {
    const bytes = this.#buffer.subarray(0, this.#bytes)
    // The terminal may keep the bytes, so later records go behind them.
    this.#buffer = this.#buffer.subarray(this.#bytes)
    this.#bytes = 0
    return this.#terminal.write(bytes).catch(error => {
      this.#hasFailed = true
      throw error
    })
  }

  confirm(cursors: readonly PartitionCursor[]): readonly PartitionCursor[] {
    if (this.#hasFailed || this.#terminal.isClosed) return []
    this.#terminal.sync()
    return cursors
  }

  #exported(record: PlacedRecord, codec: RecordCodec | null): string {
    if (codec === null) return recordToJson(record, null, this.cluster)
    codec.problem = undefined
    const line = this.#csv?.row(record, codec, this.cluster) ?? recordToJson(record, codec, this.cluster)
    this.#problem = codec.problem
    for (const part of ['key', 'value'] as const) {
      // `codec.problem` reports only schema errors, so check keys and values with a fixed format, such as long, here.
      if (!/^(auto|schema)$/.test(codec.decodingOf(part))) this.#problem ??= codec.content(record, part)?.problem
    }
    if (this.#unseenColumns.length > 0) {
      this.#unseenColumns = this.#unseenColumns.filter(path => fieldText(record, codec, path) === null)
    }
    return line
  }

  #verboseLine(record: PlacedRecord, codec: RecordCodec | null): string {
    const { offset, timestamp, headers } = record
    const time = timestamp < 0 ? '-' : (new Date(timestamp).toJSON() ?? record.exactTimestamp ?? timestamp)
    const plain = codec !== null || this.#isTerminal ? readable : escaped
    const pairs = headers.map(header => `${printable(header.key)}=${plain(header.value)}`).join(',')
    const [key, value] = (['key', 'value'] as const).map(part =>
      codec === null ? plain(record[part]) : printable(this.#decoded(record, codec, part)),
    )
    return [`${printable(nameOf(record))}@${offset}`, time, key, pairs || '-', value].join('  ')
  }

  #pushPart(record: PlacedRecord, codec: RecordCodec | null, part: Part): void {
    if (codec === null) {
      this.#push(this.#isTerminal ? readable(record[part]) : (record[part] ?? NULL))
    } else {
      const text = this.#decoded(record, codec, part)
      this.#push(this.#isTerminal ? printable(text) : text)
    }
  }

  #decoded(record: PlacedRecord, codec: RecordCodec, part: Part): string {
    const content = codec.content(record, part)
    this.#problem ??= content?.problem
    return content?.text ?? 'null'
  }

  #push(data: Uint8Array | string): void {
    if (typeof data === 'string') {
      // One UTF-16 unit needs at most three bytes.
      const buffer = this.#reserve(data.length > WRITE_BYTES ? Buffer.byteLength(data) : 3 * data.length)
      this.#bytes += buffer.write(data, this.#bytes)
    } else {
      this.#reserve(data.length).set(data, this.#bytes)
      this.#bytes += data.length
    }
  }

  /** Returns the buffer, with room for `size` more bytes. */
  #reserve(size: number): Buffer {
    if (this.#bytes + size > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(this.#bytes + size + 4 * WRITE_BYTES)
      this.#buffer.copy(larger, 0, 0, this.#bytes)
      this.#buffer = larger
    }
    return this.#buffer
  }
}

/** Formats bytes for people: JSON and integers are decoded, and anything else is printed as escaped text. */
function readable(bytes: Uint8Array | null): string {
  const content = bytes && plainContent(bufferOf(bytes), 'auto')
  return content && (content.format === 'json' || isNumberFormat(content.format))
    ? printable(content.text)
    : escaped(bytes)
}

function escaped(bytes: Uint8Array | null): string {
  const buffer = bufferOf(bytes ?? NULL)
  if (isUtf8(buffer)) return printable(buffer.toString())
  return buffer.toString('latin1').replace(/[^ -~]/g, byte => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`)
}

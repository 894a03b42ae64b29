import type { NewRecord } from '#protocol/records/build.js'
import type { Producer } from '../../../kafka-client/producer.js'
import type { InputEntry } from '../../../serde/files/entries.js'
import { FormatError } from '../../../serde/formats/format.js'
import type { RecordBytes } from '../../../serde/types.js'
import { counted } from '../table.js'
import { type InputPlace, placeText } from './import-options.js'

/** A record with its position in the input. It waits in a queue, so it is a class for the reason that `Piece` gives. */
export class ImportedRecord implements NewRecord, InputPlace {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: RecordBytes['headers']
  readonly timestamp: number
  readonly line: number
  readonly item: number
  /** The number of the record among those that this import sends. */
  readonly index: number

  constructor({ key, value, headers }: RecordBytes, timestamp: number, { line, item, count }: ImportProgress) {
    this.key = key
    this.value = value
    this.headers = headers
    this.timestamp = timestamp
    this.line = line
    this.item = item
    this.index = count
  }
}

/** Tracks how far an import has read its input, and tells the user how to continue if it stops. */
export class ImportProgress {
  /** The number of valid records so far. */
  count = 0
  /** The input line on which the current record begins. If the line has several records, `item` counts them. */
  line = 0
  item = 0
  readonly #start: InputPlace
  #isInvalid = false
  #isStopped = false

  constructor(start: InputPlace = { line: 1, item: 1 }) {
    this.#start = start
  }

  /** Advances to the entry. Returns false if it lies before --start-line. Throws FormatError. */
  enter(entry: InputEntry): boolean {
    const { line, lastLine } = entry
    this.item = line === this.line ? this.item + 1 : 1
    this.line = line
    const start = this.#start
    if (line >= start.line) return this.hasStarted
    if (lastLine === Infinity) entry.read()
    // This entry begins before --start-line. Refuse to skip it if it extends into the lines to import: a missing quote
    // may have merged several records into it. Only a valid record may end on the start line, as in `},{`.
    if (lastLine > start.line || (lastLine === start.line && !isReadable(entry))) {
      throw new FormatError(`the import cannot start at line ${start.line}, which is part of this record`)
    }
    return false
  }

  /** Whether the input has reached --start-line. */
  get hasStarted(): boolean {
    const start = this.#start
    return this.line > start.line || (this.line === start.line && this.item >= start.item)
  }

  /** Marks the current entry as invalid, and returns the message for it. */
  invalid(error: Error): string {
    this.#isInvalid = true
    return atLine(this, error.message)
  }

  /** Notes that the import stopped at the current record for an outside reason, such as a registry outage. */
  stoppedBy(error: Error): Error {
    this.#isStopped = true
    return error
  }

  /** Returns a prefix such as "line 7: " if a broker has refused one particular record, and '' otherwise. */
  refusedLine({ refused }: Producer): string {
    return refused === null ? '' : lineText(refused as ImportedRecord)
  }

  /** Tells the user how to resume an interrupted import. Returns '' if no record was acknowledged yet. */
  advice(producer: Producer): string {
    const [first] = (producer.unconfirmed as ImportedRecord[]).sort((a, b) => a.index - b.index)
    if (producer.acknowledged === 0) return ''
    if (first === undefined) {
      if (this.#isStopped) {
        return `The records before line ${this.line} are written. Continue with --start-line ${placeText(this)}.`
      }
      if (this.#isInvalid) {
        return `All records before it are written. Correct it, and continue with --start-line ${placeText(this)}.`
      }
      const next = placeText({ line: this.line, item: this.item + 1 })
      return `The records up to line ${this.line} are written. Continue with --start-line ${next}.`
    }
    const later = producer.acknowledged - first.index
    const repeats = later === 0 ? '' : `, which repeats ${counted(later, 'later record')} of other partitions`
    return `The records before line ${first.line} are written. Continue with --start-line ${placeText(first)}${repeats}.`
  }
}

/** Makes a message about a record begin with its line, unless it does so already. */
export function atLine(place: InputPlace, message: string): string {
  return message.startsWith(`line ${place.line} `) ? message : lineText(place) + message
}

export function lineText({ line, item }: InputPlace): string {
  return `line ${line}${item === 1 ? '' : `, record ${item}`}: `
}

function isReadable(entry: InputEntry): boolean {
  try {
    entry.read()
    return true
  } catch {
    return false
  }
}

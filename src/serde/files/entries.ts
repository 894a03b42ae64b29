import { FormatError } from '../formats/format.js'
import type { RecordInput } from './record-input.js'

/** The size limit for the input of one record. Brokers accept only 1 MiB by default. */
export const ENTRY_BYTES_MAX = 64 * 1024 * 1024
export const TOO_LARGE = 'the record is larger than 64 MiB'

export type Chunks = AsyncIterable<Buffer> | Iterable<Buffer>
/** Tells the user that the input may mean something else than what is read. A 'fact' leaves no such doubt. */
export type Note = (message: string, kind?: 'fact') => void

/** The lines of one record in the input. They are parsed on demand, so that an import can skip invalid lines. */
export interface InputEntry {
  readonly line: number
  readonly lastLine: number
  /** True if no record of this input can have a timestamp of its own, or bytes that already have a schema id. */
  readonly isPlainData?: boolean
  /** Parses the record. Throws FormatError if it is invalid. */
  read(): RecordInput
}

/**
 * The text of one record, which may be invalid.
 *
 * What is made for each record is a class, not an object literal. If V8 sees that the objects of a literal live for a
 * while, as those of a sample do, it allocates all later ones as long-lived. That triples the time of the collector.
 */
export class Piece {
  readonly bytes: Buffer
  readonly line: number
  readonly lastLine: number
  /** Whether the piece is an item of a JSON list. */
  readonly isInList: boolean

  constructor(bytes: Buffer, line: number, lastLine: number, isInList = false) {
    this.bytes = bytes
    this.line = line
    this.lastLine = lastLine
    this.isInList = isInList
  }
}

export class PieceEntry implements InputEntry {
  readonly line: number
  readonly lastLine: number
  readonly isPlainData: boolean
  readonly #piece: Piece
  readonly #read: (piece: Piece) => RecordInput

  constructor(piece: Piece, read: (piece: Piece) => RecordInput, isPlainData = false) {
    this.line = piece.line
    this.lastLine = piece.lastLine
    this.isPlainData = isPlainData
    this.#piece = piece
    this.#read = read
  }

  read(): RecordInput {
    return this.#read(this.#piece)
  }
}

/** A stream of entries, with one list for each chunk of input. */
export type Entries = AsyncGenerator<readonly InputEntry[]>

/** Creates an entry whose `read` throws. It covers the rest of an input that cannot be split into records. */
export function brokenEntry(line: number, message: string): InputEntry {
  return {
    line,
    lastLine: Infinity,
    read() {
      throw new FormatError(message)
    },
  }
}

/** Collects the bytes of one record, which may span chunks. */
export class Pending {
  length = 0
  #parts: Buffer[] = []

  add(part: Buffer): void {
    if (part.length > 0) this.#parts.push(part)
    this.length += part.length
  }

  /** Returns the collected bytes followed by `last`, and clears the collection. */
  take(last: Buffer = Buffer.alloc(0)): Buffer {
    if (this.length === 0) return last
    const bytes = Buffer.concat([...this.#parts, last])
    this.#parts = []
    this.length = 0
    return bytes
  }
}

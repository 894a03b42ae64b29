/** A record as a file gives it, before its key and value are encoded. */
import { FormatError } from '../formats/format.js'
import type { ContentInput, RecordBytes } from '../types.js'

/** What a file may say about the encoding of a key or value. */
export interface Marks {
  readonly format?: ContentInput['format'] | undefined
  readonly subject?: string | undefined
  readonly schemaId?: number | undefined
  readonly schemaHash?: string | undefined
  readonly message?: string | undefined
  /** The stored bytes. They count only while the text is what they decode to. */
  readonly original?: Uint8Array | undefined
}

export interface TextInput extends Marks {
  /** 'string' is the content of a JSON string. 'text' is a line or a cell, which may be JSON or not. */
  readonly kind: 'json' | 'string' | 'text'
  readonly text: string
}

/** Bytes are written as they are. */
export type PartInput = TextInput | Uint8Array | null

export interface RecordInput {
  readonly key: PartInput
  readonly value: PartInput
  readonly headers: RecordBytes['headers']
  readonly partition?: number | undefined
  readonly timestamp?: number | undefined
}

/** Puts the name of a field or column before the message of a FormatError. */
export function inField<T>(name: string, work: () => T): T {
  try {
    return work()
  } catch (error) {
    throw error instanceof FormatError ? new FormatError(`${name}: ${error.message}`) : error
  }
}

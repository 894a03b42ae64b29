/** A record as a file gives it, before its key and value are encoded. */
import { FormatError } from '../formats/format.js'
import type { ContentInput, RecordBytes } from '../types.js'

/** The optional fields of an input record that say how to encode its key or value. */
export interface Marks {
  readonly format?: ContentInput['format'] | undefined
  readonly subject?: string | undefined
  readonly schemaId?: number | undefined
  readonly schemaHash?: string | undefined
  readonly message?: string | undefined
  /** The exported bytes. They are written again unless the text was edited. */
  readonly original?: Uint8Array | undefined
}

export interface TextInput extends Marks {
  /** 'string' is the content of a JSON string. 'text' is a line or a cell, which may be JSON or not. */
  readonly kind: 'json' | 'string' | 'text'
  readonly text: string
}

/** A key or value from a file: text to encode, bytes to write unchanged, or null. */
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

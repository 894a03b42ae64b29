/**
 * Converts between payloads and JSON. A payload starts with indexes that select its message type: [1, 0] is the first
 * type nested in the file's second message. They are written as zigzag varints, preceded by their count. The common
 * case [0] is shortened to a single zero byte.
 *
 * @kafkajs/confluent-schema-registry writes no indexes, so its payloads are empty or start with the tag of a field. A
 * tag is at least 8, which as a count would mean a message type on the fourth level of nesting or deeper. Such a
 * payload is read with indexes only if the schema has that type and the rest of the payload fits it.
 *
 * The modules above the line decode (left to right), and those below it encode:
 *
 *            read-message              show-message
 *   bytes ───────────────── Message ───────────────── JSON, Value
 *            write-message             message-input
 */

import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { entryOf } from '../../../base/lists.js'
import type { AllowedTexts, PathStep } from '../allowed-texts.js'
import { type DecodedPayload, type FieldType, FormatError, unlessInvalid } from '../format.js'
import { parseJson } from '../json-text.js'
import { JSON_OUTPUT, VALUE_OUTPUT } from '../readable/outputs.js'
import type { Value } from '../values.js'
import { protobufAllowedTexts } from './allowed-texts.js'
import { protobufFieldType } from './field-type.js'
import { budget, LISTED_NAMES_MAX, NESTING_MAX, PAYLOAD_VALUES_MAX, type Spend, withFormatErrors } from './limits.js'
import { MessageInput } from './message-input.js'
import { type MessageData, type MessageType, MessageTypes } from './message-types.js'
import { MessageReader, readMessage } from './read-message.js'
import { expectReadable } from './resolve.js'
import { Display } from './show-message.js'
import { enter, type NameScope, type Symbols } from './symbols.js'
import type { Container } from './syntax-tree.js'
import { messageTemplate } from './template.js'
import { runtimeTypes } from './to-descriptor.js'
import { writeMessage } from './write-message.js'

const TAG_MIN = 8
/** A payload without indexes is tried with at most this many message types. */
const CANDIDATES_MAX = 50

export class Payloads {
  readonly #symbols: Symbols
  readonly #indexes = new Map<string, readonly number[]>()
  readonly #names = new Map<string, string>()
  /** The first top-level messages. */
  readonly #candidates: string[] = []
  /** Whether the indexes of some message begin with a byte that could be a tag. */
  #hasDeepTypes = false
  /** The types of other schemas whose payloads this one has been found to read. */
  readonly #indexBytes = new Map<string, Uint8Array>()
  readonly #readable = new WeakSet<MessageType>()
  /** The types, built on first use. A failure is cached too, so that it is not repeated for each record. */
  #types: MessageTypes | Error | undefined

  constructor(symbols: Symbols) {
    this.#symbols = symbols
    this.#index(symbols.file, symbols.scopeOf(symbols.file), [])
  }

  get messages(): string[] {
    return [...this.#indexes.keys()]
  }

  decode(payload: Uint8Array, unindexed?: string): DecodedPayload {
    const spend = valueBudget()
    const message = this.#message(payload, unindexed, spend)
    return { json: new Display(JSON_OUTPUT, spend).message(message), message: message.type.name }
  }

  read(payload: Uint8Array, unindexed?: string): Value {
    const spend = valueBudget()
    return new Display(VALUE_OUTPUT, spend).message(this.#message(payload, unindexed, spend))
  }

  /** Converts a payload of another schema. Its indexes count the messages of that schema, so they are replaced. */
  resolve(writer: Payloads, payload: Uint8Array, unindexed?: string): Uint8Array {
    const written = writer.#message(payload, unindexed, valueBudget())
    const { name } = written.type
    const own = this.#fullName(this.#indexes.has(name) ? name : name.slice(name.lastIndexOf('.') + 1))
    if (!this.#readable.has(written.type)) expectReadable(this.#type(own), written.type)
    this.#readable.add(written.type)
    return writeMessage(written, this.indexesOf(own))
  }

  indexesOf(message?: string): Uint8Array {
    const name = this.#fullName(message)
    return entryOf(this.#indexBytes, name, () => {
      const indexes = this.#indexes.get(name)!
      const writer = new BinaryWriter()
      for (const number of indexes.join() === '0' ? [0] : [indexes.length, ...indexes]) writer.sint32(number)
      return writer.finish()
    })
  }

  encode(text: string, message?: string): Uint8Array {
    const type = this.#type(this.#fullName(message))
    const content = new MessageInput(valueBudget()).message(type, parseJson(text, { uniqueKeys: true }))
    return writeMessage(content, this.indexesOf(type.name))
  }

  template(message?: string): string {
    return messageTemplate(this.#type(this.#fullName(message)))
  }

  allowedTexts(path: readonly PathStep[]): AllowedTexts {
    const types = this.messages.map(name => this.#type(name))
    return protobufAllowedTexts(types, path)
  }

  fieldType(path: readonly string[], message?: string): FieldType | undefined {
    return protobufFieldType(this.#type(this.#fullName(message)), path)
  }

  #message(payload: Uint8Array, unindexed: string | undefined, spend: Spend): MessageData {
    const bytes = Buffer.from(payload.buffer, payload.byteOffset, payload.length)
    if (bytes.length > 0 && bytes[0]! < TAG_MIN) return this.#withIndexes(bytes, spend)
    const deep = this.#hasDeepTypes ? unlessInvalid(() => this.#withIndexes(bytes, spend)) : undefined
    if (deep !== undefined) return deep
    const fitting = unindexed === undefined && this.#candidates.length > 1 ? this.#findFitting(bytes, spend) : undefined
    return fitting ?? readMessage(this.#type(this.#fullName(unindexed)), bytes, spend)
  }

  /**
   * Reads a payload without indexes as the first message, which is the default of its writer. If the payload does not
   * fit that type, the writer chose another one, so it is read as the only top-level message that has all its fields.
   */
  #findFitting(bytes: Buffer, spend: Spend): MessageData | undefined {
    const fitting: MessageData[] = []
    for (const name of this.#candidates) {
      const reader = new MessageReader(bytes, spend)
      const message = unlessInvalid(() => reader.message(this.#type(name), 1))
      if (message === undefined || reader.hasUnknownFields) continue
      if (name === this.#candidates[0]) return message
      fitting.push(message)
    }
    if (fitting.length <= 1) return fitting[0]
    const names = fitting.slice(0, LISTED_NAMES_MAX).map(({ type }) => type.name)
    throw new FormatError(`The payload has no message indexes, and may be ${names.join(' or ')}; name its message`)
  }

  #withIndexes(bytes: Buffer, spend: Spend): MessageData {
    const reader = new MessageReader(bytes, spend)
    const count = reader.sint32()
    if (count < 0 || count > NESTING_MAX) throw new FormatError(`Invalid number of message indexes: ${count}`)
    const path = count === 0 ? '0' : Array.from({ length: count }, () => reader.sint32()).join()
    const name = this.#names.get(path)
    if (name === undefined) throw new FormatError(`The schema has no message with the indexes [${path}]`)
    return reader.message(this.#type(name), 1)
  }

  /** Resolves a message name; the package may be omitted if unambiguous. Defaults to the schema's first message. */
  #fullName(given: string | undefined): string {
    if (given !== undefined && this.#indexes.has(given)) return given
    const first: string | undefined = this.#indexes.keys().next().value
    if (first === undefined) throw new FormatError('The schema has no message')
    if (given === undefined) return first
    const { messages } = this
    const found = messages.filter(name => `.${name}`.endsWith(`.${given}`))
    if (found.length === 1) return found[0]!
    const listed = (found.length > 0 ? found : messages).slice(0, LISTED_NAMES_MAX).join(', ')
    throw new FormatError(
      `The schema has ${found.length > 0 ? 'more than one' : 'no'} message ${given}; it has ${listed}`,
    )
  }

  #index(container: Container, outer: NameScope, path: readonly number[]): void {
    for (const [index, message] of container.messages.entries()) {
      const scope = enter(outer, message.name)
      if (scope.type?.entry !== undefined) continue
      const indexes = [...path, index]
      this.#indexes.set(scope.fullName.slice(1), indexes)
      this.#names.set(indexes.join(), scope.fullName.slice(1))
      if (path.length === 0 && index < CANDIDATES_MAX) this.#candidates.push(scope.fullName.slice(1))
      this.#hasDeepTypes ||= 2 * indexes.length >= TAG_MIN
      this.#index(message, scope, indexes)
    }
  }

  #type(name: string): MessageType {
    try {
      this.#types ??= withFormatErrors('Invalid Protobuf schema', () => new MessageTypes(runtimeTypes(this.#symbols)))
    } catch (error) {
      this.#types = error as Error
    }
    if (this.#types instanceof Error) throw this.#types
    const type = this.#types.named(name)
    if (type === undefined) throw new FormatError(`Invalid Protobuf schema: ${name} is not only a message`)
    return type
  }
}

function valueBudget(): Spend {
  return budget(PAYLOAD_VALUES_MAX, 'The message', 'values')
}

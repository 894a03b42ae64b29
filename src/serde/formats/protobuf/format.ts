/**
 * The Protobuf format.
 *
 *   .proto text ────── parse ──────┐               ┌─ print, normalize ─ stored text
 *                                  ├─ syntax tree ─┼─ compatibility
 *   base64 ───── from-descriptor ──┘               └─ to-descriptor ──── base64, payloads
 */
import { createRegistry, fromBinary, toBinary } from '@bufbuild/protobuf'
import { type FileDescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import {
  type DecodedPayload,
  DIFFERENT_TYPE,
  type FieldType,
  type Format,
  FormatError,
  type ParsedSchema,
  type Roles,
  type TagChange,
} from '../format.js'
import type { Value } from '../values.js'
import { BinaryOptions } from './binary-options.js'
import { builtInFiles } from './built-ins.js'
import { incompatibilities } from './compatibility.js'
import { fromDescriptor } from './from-descriptor.js'
import { budget, DESCRIPTOR_BYTES_MAX, PAYLOAD_VALUES_MAX, type Spend, TOKENS_MAX, withFormatErrors } from './limits.js'
import { MessageTypes } from './message-types.js'
import { normalize } from './normalize.js'
import { parseProto } from './parse.js'
import { Payloads } from './payload.js'
import { printProto } from './print.js'
import { readMessage } from './read-message.js'
import { type Files, Symbols } from './symbols.js'
import type { ProtoFile } from './syntax-tree.js'
import { inlineTags, withTags } from './tags.js'
import { DescriptorBuilder } from './to-descriptor.js'
import { withoutExtensions } from './without-extensions.js'

/** The name of the file in each descriptor that Confluent returns. */
const FILE_NAME = 'default'

export const protobufFormat: Format = {
  parse(text, { references = [], lenient = false } = {}) {
    // The stored text can have a few more tokens than the text that was registered, and must still be readable.
    const spend = budget(lenient ? 2 * TOKENS_MAX : TOKENS_MAX, 'The schema with its references', 'tokens')
    const files = new Map<string, ProtoFile>()
    // The custom options of a reference have no effect on this schema, so their declarations are not needed.
    for (const reference of references) files.set(reference.name, readFile(reference.text, new Map(), spend))
    const symbols = new Symbols(readFile(text, files, spend), files, builtInFiles)
    // Normalizing resolves all types, which is the only check that Confluent makes.
    if (!lenient) normalize(symbols)
    return new ProtobufSchema(symbols)
  },
}

function readFile(text: string, references: Files, spend: Spend): ProtoFile {
  const descriptor = descriptorIn(text)
  if (descriptor === undefined) return parseProto(text, spend)
  const options = new BinaryOptions(new Symbols(fromDescriptor(descriptor), references, builtInFiles))
  const file = withFormatErrors('Invalid options in the descriptor', () =>
    fromDescriptor(descriptor, (typeName, bytes) => options.decode(typeName, bytes)),
  )
  // Only the text is stored. Parsing it gives the same tree as after a restart.
  return parseProto(printProto(file), spend)
}

/** Decodes a base64 descriptor. Returns undefined for .proto text, which always has a semicolon or a brace. */
function descriptorIn(text: string): FileDescriptorProto | undefined {
  if (/[^A-Za-z\d+/=\r\n]/.test(text.trim()) || text.trimStart().startsWith('//')) return undefined
  const bytes = Buffer.from(text, 'base64')
  if (bytes.length === 0) return undefined
  budget(DESCRIPTOR_BYTES_MAX, 'The descriptor', 'bytes')(bytes.length)
  const spend = budget(PAYLOAD_VALUES_MAX, 'The descriptor', 'values')
  try {
    // Validate with our own reader first, because the library trusts the input and has no memory limit.
    readMessage(new MessageTypes(createRegistry()).of(FileDescriptorProtoSchema), bytes, spend)
    return fromBinary(FileDescriptorProtoSchema, bytes)
  } catch (cause) {
    const problem = 'Could not parse Protobuf - neither .proto text nor a FileDescriptorProto in base64'
    throw new FormatError(`${problem}: ${(cause as Error).message.slice(0, 1000)}`, { cause })
  }
}

class ProtobufSchema implements ParsedSchema {
  readonly type = 'PROTOBUF'
  readonly text: string
  readonly #symbols: Symbols
  #serialized: string | undefined
  #lazyPayloads: Payloads | undefined

  constructor(symbols: Symbols) {
    this.#symbols = symbols
    this.text = printProto(symbols.file)
  }

  get #payloads(): Payloads {
    this.#lazyPayloads ??= new Payloads(this.#symbols)
    return this.#lazyPayloads
  }

  get recordName(): string | undefined {
    const { file } = this.#symbols
    const name = (file.messages[0] ?? file.enums[0])?.name
    return name === undefined || file.package === '' ? name : `${file.package}.${name}`
  }

  get messages(): string[] {
    return this.#payloads.messages
  }

  get fieldNames(): string[] {
    return this.#symbols.file.messages.flatMap(message => message.fields.map(field => field.name))
  }

  normalized(): string {
    return printProto(normalize(this.#symbols))
  }

  formatted(format: string): string {
    const { file } = this.#symbols
    if (format === 'ignore_extensions') return printProto(withoutExtensions(file))
    if (format !== 'serialized') return this.text
    this.#serialized ??= withFormatErrors('Invalid Protobuf schema', () => {
      const { descriptor } = new DescriptorBuilder(this.#symbols).build(file, FILE_NAME)
      return Buffer.from(toBinary(FileDescriptorProtoSchema, descriptor)).toString('base64')
    })
    return this.#serialized
  }

  inlineTags(): TagChange[] {
    return inlineTags(this.#symbols.file.messages)
  }

  withTags(changes: readonly TagChange[]): string {
    return printProto(withTags(this.#symbols.file, changes))
  }

  incompatibilities(writer: ParsedSchema, roles: Roles): string[] {
    return writer instanceof ProtobufSchema
      ? incompatibilities(this.#symbols, writer.#symbols, roles)
      : [DIFFERENT_TYPE]
  }

  decode(payload: Uint8Array): DecodedPayload {
    return this.#payloads.decode(payload)
  }

  read(payload: Uint8Array): Value {
    return this.#payloads.read(payload)
  }

  fieldType(path: readonly string[], message?: string): FieldType | undefined {
    return this.#payloads.fieldType(path, message)
  }

  template(message?: string): string {
    return this.#payloads.template(message)
  }

  indexesOf(message?: string): Uint8Array {
    return this.#payloads.indexesOf(message)
  }

  encode(json: string, message?: string): Uint8Array {
    return this.#payloads.encode(json, message)
  }
}

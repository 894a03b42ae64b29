/**
 * The Protobuf format. A schema arrives as text or as a base64 descriptor, and passes through these modules:
 *
 *   .proto text ────── parse ──────┐               ┌─ print, normalize ─ stored text
 *                                  ├─ syntax tree ─┼─ compatibility
 *   base64 ───── from-descriptor ──┘               └─ to-descriptor ──── base64, payloads
 */
import { createRegistry, fromBinary, toBinary } from '@bufbuild/protobuf'
import { type FileDescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { DIFFERENT_TYPE, type Format, FormatError, type ParsedSchema } from '../format.js'
import { BinaryOptions } from './binary-options.js'
import { incompatibilities } from './compatibility.js'
import { fromDescriptor } from './from-descriptor.js'
import { budget, DESCRIPTOR_BYTES_MAX, PAYLOAD_VALUES_MAX, type Spend, TOKENS_MAX, withFormatErrors } from './limits.js'
import { withRawBytes } from './literals.js'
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
    // Allow stored schemas more tokens, because the stored text can be slightly longer than the submitted text.
    const spend = budget(lenient ? 2 * TOKENS_MAX : TOKENS_MAX, 'The schema with its references', 'tokens')
    const files = new Map<string, ProtoFile>()
    // Parse each referenced file on its own. Its imports would only serve to decode its custom options, which we
    // ignore.
    for (const reference of references) files.set(reference.name, readFile(reference.text, new Map(), spend))
    const symbols = new Symbols(readFile(text, files, spend), files)
    // Validate by normalizing, which resolves all type names. Confluent checks nothing more.
    if (!lenient) normalize(symbols)
    return createSchema(symbols)
  },
}

function readFile(text: string, references: Files, spend: Spend): ProtoFile {
  const descriptor = descriptorIn(text)
  if (descriptor === undefined) return parseProto(text, spend)
  const options = new BinaryOptions(new Symbols(fromDescriptor(descriptor), references))
  const file = withFormatErrors('Invalid options in the descriptor', () =>
    withRawBytes(() => fromDescriptor(descriptor, (typeName, bytes) => options.decode(typeName, bytes))),
  )
  // Print and reparse, to get the same tree as parsing the stored text will give after a restart.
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
    return withRawBytes(() => fromBinary(FileDescriptorProtoSchema, bytes))
  } catch (cause) {
    const problem = 'Could not parse Protobuf - neither .proto text nor a FileDescriptorProto in base64'
    throw new FormatError(`${problem}: ${(cause as Error).message.slice(0, 1000)}`, { cause })
  }
}

interface ParsedProtobuf extends ParsedSchema {
  readonly symbols: Symbols
  payloads(): Payloads
}

function createSchema(symbols: Symbols): ParsedProtobuf {
  const { file } = symbols
  const text = printProto(file)
  const firstName = (file.messages[0] ?? file.enums[0])?.name
  let serialized: string | undefined
  let lazyPayloads: Payloads | undefined
  const payloads = () => (lazyPayloads ??= new Payloads(symbols))
  return {
    type: 'PROTOBUF',
    symbols,
    payloads,
    text,
    recordName: firstName === undefined || file.package === '' ? firstName : `${file.package}.${firstName}`,
    get messages() {
      return payloads().messages
    },
    fieldNames: file.messages.flatMap(message => message.fields.map(field => field.name)),
    normalized: () => printProto(normalize(symbols)),
    formatted(format) {
      if (format === 'ignore_extensions') return printProto(withoutExtensions(file))
      if (format !== 'serialized') return text
      serialized ??= withFormatErrors('Invalid Protobuf schema', () => {
        const build = () => new DescriptorBuilder(symbols).build(file, FILE_NAME).descriptor
        return Buffer.from(withRawBytes(() => toBinary(FileDescriptorProtoSchema, build()))).toString('base64')
      })
      return serialized
    },
    inlineTags: () => inlineTags(file.messages),
    withTags: changes => printProto(withTags(file, changes)),
    incompatibilities: (writer, roles) =>
      writer.type === 'PROTOBUF'
        ? incompatibilities(symbols, (writer as ParsedProtobuf).symbols, roles)
        : [DIFFERENT_TYPE],
    allowedTexts: path => payloads().allowedTexts(path),
    decode: (payload, message) => payloads().decode(payload, message),
    read: (payload, _fields, message) => payloads().read(payload, message),
    resolve: (writer, payload, message) => payloads().resolve((writer as ParsedProtobuf).payloads(), payload, message),
    fieldType: (path, message) => payloads().fieldType(path, message),
    template: message => payloads().template(message),
    indexesOf: message => payloads().indexesOf(message),
    encode: (json, message) => payloads().encode(json, message),
  }
}

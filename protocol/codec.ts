import { ProtocolError } from './errors.js'
import type { Reader } from './reader.js'
import type { Long } from './records/long.js'
import {
  type Api,
  type DecodedFields,
  type Encodable,
  type FieldSpec,
  type Fields,
  inRange,
  type Message,
  type UnknownTaggedField,
  ZERO_UUID,
} from './schema.js'
import { Writer } from './writer.js'

/** Reads and writes one message in one version. */
export interface Codec<Out, In> {
  read(reader: Reader): Out
  write(writer: Writer, value: In): void
}

type ReadValue = (reader: Reader) => unknown
type WriteValue = (writer: Writer, value: unknown) => void
type Struct = Record<string, unknown> & { unknownTaggedFields?: UnknownTaggedField[] }

interface ValueCodec {
  readonly read: ReadValue
  readonly write: WriteValue
}

interface CompiledField extends ValueCodec {
  readonly name: string
  readonly tag: number
  readonly makeDefault: () => unknown
  readonly isDefault: (value: unknown) => boolean
}

const cache = new WeakMap<Message, Codec<unknown, unknown>[]>()

/** The codec of a stand-alone message, compiled on first use. The message must have this `version`. */
export function messageCodec<F extends Fields>(
  message: Message<F>,
  version: number,
): Codec<DecodedFields<F>, Encodable<F>> {
  let versions = cache.get(message as unknown as Message)
  if (versions === undefined) {
    versions = []
    cache.set(message as unknown as Message, versions)
  }
  let codec = versions[version]
  if (codec === undefined) {
    if (!inRange(message.versions, version)) throw new RangeError(`${message.name} has no version ${version}`)
    codec = compileStruct(message.fields, version, inRange(message.flexible, version), message.name)
    versions[version] = codec
  }
  return codec as Codec<DecodedFields<F>, Encodable<F>>
}

/** The codec of the request side of an API. */
export function requestCodec<Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  version: number,
): Codec<DecodedFields<Q>, Encodable<Q>> {
  return messageCodec(api.request, version)
}

/** The codec of the response side of an API. */
export function responseCodec<Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  version: number,
): Codec<DecodedFields<R>, Encodable<R>> {
  return messageCodec(api.response, version)
}

/** Encodes a stand-alone message into one buffer. */
export function encodeMessage<F extends Fields>(message: Message<F>, version: number, value: Encodable<F>): Buffer {
  const writer = new Writer()
  messageCodec(message, version).write(writer, value)
  return writer.toBuffer()
}

function compileStruct(fields: Fields, version: number, flexible: boolean, path: string): ValueCodec {
  const plain: CompiledField[] = []
  const tagged: CompiledField[] = []
  const absent: CompiledField[] = []

  for (const [name, { spec }] of Object.entries(fields)) {
    const value = compileValue(spec, version, flexible, `${path}.${name}`)
    const makeDefault = compileDefault(spec, version)
    const compiled = { name, tag: spec.tag, makeDefault, isDefault: compileIsDefault(spec, makeDefault), ...value }
    if (!inRange(spec.versions, version)) absent.push(compiled)
    else if (flexible && inRange(spec.taggedVersions, version)) tagged.push(compiled)
    else plain.push(compiled)
  }
  tagged.sort((a, b) => a.tag - b.tag)
  const unset = [...tagged, ...absent]

  const read = (reader: Reader): Struct => {
    const value: Struct = {}
    for (const field of plain) value[field.name] = field.read(reader)
    for (const field of unset) value[field.name] = field.makeDefault()
    if (flexible) readTagged(reader, value, tagged)
    return value
  }

  const write = (writer: Writer, value: unknown): void => {
    const given = value as Struct
    for (const field of plain) {
      const item = given[field.name]
      field.write(writer, item === undefined ? field.makeDefault() : item)
    }
    if (flexible) writeTagged(writer, given, tagged)
  }

  return { read, write }
}

function readTagged(reader: Reader, value: Struct, known: readonly CompiledField[]): void {
  const count = reader.count(reader.unsignedVarint())
  let previous = -1
  for (let i = 0; i < count; i++) {
    const tag = reader.unsignedVarint()
    const size = reader.unsignedVarint()
    if (tag <= previous) throw new ProtocolError(`tag ${tag} after tag ${previous}`)
    previous = tag
    if (size > reader.remaining) throw new ProtocolError(`tag ${tag} of ${size} bytes, ${reader.remaining} left`)
    const field = known.find(candidate => candidate.tag === tag)
    if (field === undefined) {
      value.unknownTaggedFields ??= []
      value.unknownTaggedFields.push({ tag, data: Buffer.from(reader.bytes(size)) })
      continue
    }
    const end = reader.position + size
    value[field.name] = field.read(reader)
    if (reader.position !== end) throw new ProtocolError(`tag ${tag} does not have the announced ${size} bytes`)
  }
}

const NO_FIELDS: readonly UnknownTaggedField[] = []

function writeTagged(writer: Writer, value: Struct, known: readonly CompiledField[]): void {
  const unknown = value.unknownTaggedFields ?? NO_FIELDS
  if (known.length + unknown.length === 0) {
    writer.unsignedVarint(0)
    return
  }
  const present = known.filter(field => isPresent(value, field))
  writer.unsignedVarint(present.length + unknown.length)
  if (unknown.length === 0) {
    for (const field of present) writeField(writer, value, field)
    return
  }
  const all = [...present, ...unknown].sort((a, b) => a.tag - b.tag)
  for (const each of all) {
    if ('data' in each) writeUnknown(writer, each)
    else writeField(writer, value, each)
  }
}

function isPresent(value: Struct, { name, isDefault }: CompiledField): boolean {
  const item = value[name]
  return item !== undefined && !isDefault(item)
}

function writeField(writer: Writer, value: Struct, { name, tag, write }: CompiledField): void {
  writer.unsignedVarint(tag)
  writer.sized(() => write(writer, value[name]))
}

function writeUnknown(writer: Writer, { tag, data }: UnknownTaggedField): void {
  writer.unsignedVarint(tag)
  writer.unsignedVarint(data.length)
  writer.bytes(data)
}

function compileValue(spec: FieldSpec, version: number, flexible: boolean, path: string): ValueCodec {
  const nullable = inRange(spec.nullableVersions, version)
  const compact = flexible && inRange(spec.compactVersions, version)
  switch (spec.kind) {
    case 'string':
      return compileString(compact, nullable, path)
    case 'bytes':
    case 'records':
      return compileBytes(compact, nullable, path)
    case 'array':
      return compileArray(compileValue(spec.element!, version, flexible, path), compact, nullable, path)
    case 'struct': {
      const struct = compileStruct(spec.fields!, version, flexible, path)
      return nullable ? nullableStruct(struct, flexible && inRange(spec.taggedVersions, version) ? 0 : -1) : struct
    }
    default:
      return SCALARS[spec.kind]
  }
}

const SCALARS: Record<Exclude<FieldSpec['kind'], 'string' | 'bytes' | 'records' | 'array' | 'struct'>, ValueCodec> = {
  bool: { read: r => r.bool(), write: (w, v) => w.bool(v as boolean) },
  int8: { read: r => r.int8(), write: (w, v) => w.int8(v as number) },
  int16: { read: r => r.int16(), write: (w, v) => w.int16(v as number) },
  uint16: { read: r => r.uint16(), write: (w, v) => w.uint16(v as number) },
  int32: { read: r => r.int32(), write: (w, v) => w.int32(v as number) },
  uint32: { read: r => r.uint32(), write: (w, v) => w.uint32(v as number) },
  int64: { read: r => r.int64(), write: (w, v) => w.int64(v as number) },
  int64Unbounded: { read: r => r.int64Unbounded(), write: (w, v) => w.int64Unbounded(v as number) },
  int64Clamped: { read: r => r.int64Clamped(), write: (w, v) => w.int64Rounded(v as Long) },
  int64Long: { read: r => r.int64Long(), write: (w, v) => w.int64Rounded(v as Long) },
  int64Rounded: { read: r => r.int64Rounded(), write: (w, v) => w.int64Rounded(v as Long) },
  int64Exact: { read: r => r.int64Exact(), write: (w, v) => w.int64Exact(v as bigint) },
  float64: { read: r => r.float64(), write: (w, v) => w.float64(v as number) },
  uuid: { read: r => r.uuid(), write: (w, v) => w.uuid(v as string) },
}

function nullFor(nullable: boolean, path: string): null {
  if (!nullable) throw new ProtocolError(`${path} is null, which this version does not allow`)
  return null
}

function compileString(compact: boolean, nullable: boolean, path: string): ValueCodec {
  return {
    read: reader => {
      const length = compact ? reader.unsignedVarint() - 1 : reader.int16()
      if (length === -1) return nullFor(nullable, path)
      if (length < -1) throw new ProtocolError(`${path} has length ${length}`)
      if (length > 32_767) throw new ProtocolError(`${path} has ${length} bytes, more than 32767`)
      return reader.string(length)
    },
    write: (writer, value) => {
      if (value === null) nullFor(nullable, path)
      const length = value === null ? -1 : Buffer.byteLength(value as string)
      if (length > 32_767) throw new RangeError(`${path} has ${length} bytes, more than 32767`)
      if (compact) writer.unsignedVarint(length + 1)
      else writer.int16(length)
      if (value !== null) writer.utf8(value as string, length)
    },
  }
}

function compileBytes(compact: boolean, nullable: boolean, path: string): ValueCodec {
  return {
    read: reader => {
      const length = compact ? reader.unsignedVarint() - 1 : reader.int32()
      if (length === -1) return nullFor(nullable, path)
      if (length < -1) throw new ProtocolError(`${path} has length ${length}`)
      return reader.bytes(length)
    },
    write: (writer, value) => {
      if (value === null) nullFor(nullable, path)
      const length = value === null ? -1 : (value as Uint8Array).length
      if (compact) writer.unsignedVarint(length + 1)
      else writer.int32(length)
      if (value !== null) writer.bytes(value as Uint8Array)
    },
  }
}

/** Shorter arrays are always encoded anew, so that most arrays need no lookup in `constantEncodings`. */
const CONSTANT_LENGTH_MIN = 16
/** The encoded elements of each constant array, by the codec that has encoded them. */
const constantEncodings = new WeakMap<readonly unknown[], Map<ValueCodec, Buffer>>()

/** Returns a copy that is encoded only once for each version of a message. Its elements must never change. */
export function constantArray<T>(items: readonly T[]): readonly T[] {
  const constant = [...items]
  constantEncodings.set(constant, new Map())
  return constant
}

function encodeOnce(encodings: Map<ValueCodec, Buffer>, element: ValueCodec, values: readonly unknown[]): Buffer {
  if (!encodings.has(element)) {
    const writer = new Writer()
    for (const item of values) element.write(writer, item)
    encodings.set(element, writer.toBuffer())
  }
  return encodings.get(element)!
}

function compileArray(element: ValueCodec, compact: boolean, nullable: boolean, path: string): ValueCodec {
  return {
    read: reader => {
      const count = compact ? reader.unsignedVarint() - 1 : reader.int32()
      if (count === -1) return nullFor(nullable, path)
      if (count < -1) throw new ProtocolError(`${path} has ${count} elements`)
      reader.count(count)
      const values: unknown[] = []
      for (let i = 0; i < count; i++) values.push(element.read(reader))
      return values
    },
    write: (writer, value) => {
      if (value === null) nullFor(nullable, path)
      const values = value as readonly unknown[] | null
      const count = values === null ? -1 : values.length
      if (compact) writer.unsignedVarint(count + 1)
      else writer.int32(count)
      if (values === null) return
      const encodings = count < CONSTANT_LENGTH_MIN ? undefined : constantEncodings.get(values)
      if (encodings === undefined) for (const item of values) element.write(writer, item)
      else writer.bytes(encodeOnce(encodings, element, values))
    },
  }
}

/** Makes a struct codec nullable. `nullMarker` is the byte that encodes null: 0 in a tagged field, else -1. */
function nullableStruct(struct: ValueCodec, nullMarker: 0 | -1): ValueCodec {
  return {
    read: reader => (reader.int8() <= nullMarker ? null : struct.read(reader)),
    write: (writer, value) => {
      writer.int8(value === null ? nullMarker : 1)
      if (value !== null) struct.write(writer, value)
    },
  }
}

const NO_BYTES = Buffer.alloc(0)

/** Returns a factory for a field's default value. It creates a new array or struct on each call. */
function compileDefault(spec: FieldSpec, version: number): () => unknown {
  if (spec.defaultValue !== undefined) {
    const value = spec.defaultValue
    return () => value
  }
  switch (spec.kind) {
    case 'int64Exact':
      return () => 0n
    case 'bool':
      return () => false
    case 'string':
      return () => ''
    case 'bytes':
    case 'records':
      return () => NO_BYTES
    case 'uuid':
      return () => ZERO_UUID
    case 'array':
      return () => []
    case 'struct': {
      const entries = Object.entries(spec.fields!).map(
        ([name, field]) => [name, compileDefault(field.spec, version)] as const,
      )
      return () => {
        const value: Struct = {}
        for (const [name, make] of entries) value[name] = make()
        return value
      }
    }
    default:
      return () => 0
  }
}

function compileIsDefault(spec: FieldSpec, makeDefault: () => unknown): (value: unknown) => boolean {
  if (spec.defaultValue !== undefined) {
    const expected = spec.defaultValue
    return value => value === expected
  }
  switch (spec.kind) {
    case 'array':
    case 'bytes':
    case 'records':
      return value => value !== null && (value as ArrayLike<unknown>).length === 0
    case 'struct': {
      const entries = Object.entries(spec.fields!).map(
        ([name, field]) => [name, compileIsDefault(field.spec, compileDefault(field.spec, 0))] as const,
      )
      return value =>
        value !== null &&
        entries.every(([name, same]) => (value as Struct)[name] === undefined || same((value as Struct)[name]))
    }
    default: {
      const expected = makeDefault()
      return value => value === expected
    }
  }
}

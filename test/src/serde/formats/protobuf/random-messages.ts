/** Random schemas and their payloads. The payloads are written from the library's descriptors, not by our writer. */
import { type DescField, type DescMessage, type Registry, ScalarType } from '@bufbuild/protobuf'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt'
import { SCALARS } from '#src/serde/formats/protobuf/syntax-tree.js'
import { wireTypeOf } from '#src/serde/formats/protobuf/wire.js'
import type { SeededRandom } from '../../../../support/random.js'

const WELL_KNOWN = [
  ...'Timestamp Duration FieldMask Any Struct Value ListValue'.split(' ').map(name => `google.protobuf.${name}`),
  ...'Double Float Int64 UInt32 Bool String Bytes'.split(' ').map(name => `google.protobuf.${name}Value`),
  ...'Date TimeOfDay Decimal Money'.split(' ').map(name => `google.type.${name}`),
  'confluent.type.Decimal',
]
const MAP_KEYS = ['string', 'bool', 'int32', 'uint64', 'sint64', 'fixed32']
const TEXTS = ['', 'a', 'first_name', 'Müller 🙂', '"\\\n\0', '{}', '12.50', '+1e3', '__proto__', '7', '\ufeff\ufffd']
const FLOATS = [0, -0, 0.1, -1.5, 1e30, 2 ** 24, 1.4e-45, Infinity, -Infinity, Number.NaN]
const DEPTH_MAX = 4

export function randomProto(random: SeededRandom): string {
  const isProto3 = random.below(3) > 0
  const type = () => random.pick(random.pick([[...SCALARS.keys()], WELL_KNOWN, ['E', 'M0', 'M1', 'M2']]))
  const field = (number: number, index: number) => {
    const name = `${random.pick(['a', 'some_name_', 'otherName'])}${index} = ${number}`
    const scalar = random.pick(['int32', 'double', 'bool', 'sfixed64', 'E'])
    return random.pick([
      `${isProto3 ? '' : 'optional'} ${type()} ${name};`,
      `optional ${type()} ${name} [json_name = "named${index}"];`,
      `repeated ${type()} ${name};`,
      `repeated ${scalar} ${name} [packed = ${!isProto3}];`,
      `map<${random.pick(MAP_KEYS)}, ${type()}> ${name};`,
      `oneof o${index} { ${type()} ${name}; ${type()} b${index} = ${number + 1}; }`,
      isProto3 ? `${scalar} ${name};` : `required ${scalar} ${name};`,
      isProto3 ? `${type()} ${name};` : `repeated group G${index} = ${number} { optional ${type()} g = 1; }`,
    ])
  }
  const message = (name: string) => {
    const numbers = [20, 1, 536_870_000, 4, 2047, 7, 14].filter(() => random.below(4) > 0)
    return `message ${name} { ${numbers.map(field).join(' ')} }`
  }
  const values = 'enum E { option allow_alias = true; ZERO = 0; ONE = 1; UNO = 1; MINUS = -1; }'
  return `syntax = "proto${isProto3 ? 3 : 2}"; package t; ${['M0', 'M1', 'M2'].map(message).join(' ')} ${values}`
}

/** Writes as Google's libraries do. Some messages have field 10, which no schema knows. */
export class RandomMessages {
  readonly #random: SeededRandom
  readonly #registry: Registry

  constructor(random: SeededRandom, registry: Registry) {
    this.#random = random
    this.#registry = registry
  }

  message(type: DescMessage, depth = 0): Uint8Array {
    const random = this.#random
    const writer = new BinaryWriter()
    if (type.name === 'Any' && random.below(2) === 0) {
      const inner = random.pick([...this.#registry].filter(one => one.kind === 'message'))
      const bytes = this.message(inner, depth + 1)
      writer.tag(1, WireType.LengthDelimited).string(`type.googleapis.com/${inner.typeName}`)
      return (bytes.length === 0 ? writer : writer.tag(2, WireType.LengthDelimited).bytes(bytes)).finish()
    }
    const isFree = /^(Struct|Value|ListValue)$/.test(type.name)
    const chosen = type.oneofs.map(({ fields }) => random.pick(fields))
    const parts = type.fields.map(field => {
      const isSkipped = depth >= DEPTH_MAX || random.below(5) === 0
      const mustBeSet = field.presence === FeatureSet_FieldPresence.LEGACY_REQUIRED || type.name === 'Value'
      const isSet = (field.oneof === undefined || chosen.includes(field)) && (mustBeSet || !isSkipped)
      return { number: field.number, bytes: isSet ? this.#field(field, depth) : new Uint8Array() }
    })
    if (!isFree && random.below(12) === 0) parts.push({ number: 10, bytes: Buffer.from('5201ff5007', 'hex') })
    return Buffer.concat(parts.sort((a, b) => a.number - b.number).map(({ bytes }) => bytes))
  }

  #field(field: DescField, depth: number): Uint8Array {
    const writer = new BinaryWriter()
    const count = field.fieldKind === 'list' || field.fieldKind === 'map' ? 1 + this.#random.below(3) : 1
    const scalar = field.enum ? ScalarType.INT32 : field.scalar
    const value = () => (field.parent.name === 'Value' ? this.#freeScalar(scalar!) : this.#scalar(scalar!))
    const item = (number: number) => {
      if (scalar !== undefined) return writer.tag(number, wireTypeOf(scalar)).raw(value())
      const bytes = this.message(field.message!, depth + 1)
      if (!('delimitedEncoding' in field && field.delimitedEncoding)) return writer.tag(number, 2).bytes(bytes)
      return writer.tag(number, WireType.StartGroup).raw(bytes).tag(number, WireType.EndGroup)
    }
    if (field.fieldKind === 'map') {
      const keys = Array.from({ length: count }, () => Buffer.from(this.#scalar(field.mapKey)).toString('hex'))
      for (const key of new Set(keys)) {
        writer.tag(field.number, 2).fork().tag(1, wireTypeOf(field.mapKey)).raw(Buffer.from(key, 'hex'))
        item(2).join()
      }
    } else if (field.fieldKind === 'list' && field.packed) {
      writer.tag(field.number, 2).bytes(Buffer.concat(Array.from({ length: count }, value)))
    } else if (field.fieldKind !== 'list' && scalar && field.presence === FeatureSet_FieldPresence.IMPLICIT) {
      const bytes = value()
      if (bytes.some(byte => byte !== 0)) writer.tag(field.number, wireTypeOf(scalar)).raw(bytes)
    } else for (let index = 0; index < count; index++) item(field.number)
    return writer.finish()
  }

  /** A google.protobuf.Value has only what JSON has. */
  #freeScalar(scalar: ScalarType): Uint8Array {
    if (scalar === ScalarType.INT32) return Uint8Array.of(0)
    if (scalar !== ScalarType.DOUBLE) return this.#scalar(scalar)
    return new BinaryWriter().double(this.#random.pick(FLOATS.filter(Number.isFinite))).finish()
  }

  #scalar(scalar: ScalarType): Uint8Array {
    const random = this.#random
    const writer = new BinaryWriter()
    const name = ScalarType[scalar].toLowerCase()
    const bits = random.bytes(8)
    if (name === 'string') return writer.string(random.pick(TEXTS)).finish()
    if (name === 'bool') return Uint8Array.of(random.below(2))
    if (name === 'bytes') {
      return writer.bytes(random.pick([bits.subarray(random.below(9)), Buffer.from(random.pick(TEXTS))])).finish()
    }
    if (name === 'float' || name === 'double') {
      const value = random.pick([random.pick(FLOATS), name === 'float' ? bits.readFloatLE() : bits.readDoubleLE()])
      if (Number.isNaN(value)) return Buffer.from(name === 'float' ? '0000c07f' : '000000000000f87f', 'hex')
      return writer[name](value).finish()
    }
    const width = name.endsWith('64') ? 64 : 32
    const small = BigInt(random.below(13))
    const edge = random.pick([-1n, 1n << BigInt(width - 1), (1n << 53n) + 1n, 1_738_324_800n, 500_000_000n])
    const chosen = random.pick([small, small, small, edge, bits.readBigInt64LE() >> BigInt(random.below(64))])
    const value = /^[uf]/.test(name) ? BigInt.asUintN(width, chosen) : BigInt.asIntN(width, chosen)
    return (width === 64 ? writer[name as 'int64'](value) : writer[name as 'int32'](Number(value))).finish()
  }
}

/**
 * Avro's schema resolution: converts a payload of the writer's schema to one of the reader's. Fields match by name or
 * alias, and those that the writer lacks get their defaults. As in Avro's own readers, a union branch or enum symbol
 * that the reader lacks is an error only for the payloads that use it.
 */

import { Budget } from '../budget.js'
import { FormatError } from '../format.js'
import { PROMOTIONS } from './compatibility.js'
import { encodeDefault } from './encode.js'
import type { AvroLayout, AvroMember } from './layout.js'
import type { LogicalType } from './logical-types.js'
import { branchName, type EnumType, isNamed, type RecordType } from './types.js'
import { WireReader, WireWriter } from './wire.js'

/** Moving this many bytes costs one step of the budget. */
const BYTES_PER_STEP = 1024
/** The output buffer. All payloads can share it, because a conversion is synchronous. */
const output = new WireWriter()

export function resolveAvro(reader: AvroLayout, writer: AvroLayout, payload: Uint8Array): Uint8Array {
  try {
    // Confluent's serializers write a value of the schema "bytes" without its length.
    if (writer.kind === 'bytes') output.bytes(payload)
    const input = new WireReader(writer.kind === 'bytes' ? output.take(0) : payload)
    new Conversion(input).value(reader, writer, '')
    if (input.at < input.bytes.length) input.fail('more bytes follow the value')
    const result = new WireReader(output.take(0))
    if (reader.kind === 'bytes') result.int()
    return result.bytes.subarray(result.at)
  } finally {
    output.clear()
  }
}

class Conversion {
  readonly #input: WireReader
  readonly #budget = new Budget('The payload')

  constructor(input: WireReader) {
    this.#input = input
  }

  value(reader: AvroLayout, writer: AvroLayout, path: string): undefined {
    const input = this.#input
    this.#budget.spend()
    if (writer.kind === 'union') {
      const branch = writer.members[input.int()] ?? input.fail('the union has no such branch')
      return this.value(reader, branch.layout, path)
    }
    if (reader.kind === 'union') return this.#branch(reader, writer, path)
    if (!matches(reader, writer)) throw mismatch(path, `${nameOf(writer)} cannot be read as ${nameOf(reader)}`)
    switch (writer.kind) {
      case 'null':
        return undefined
      case 'boolean':
        return output.boolean(input.boolean())
      case 'int':
      case 'long':
      case 'float':
      case 'double': {
        const number = input[writer.kind]()
        const { kind } = reader
        return kind === 'float' || kind === 'double' ? output[kind](Number(number)) : output.long(number)
      }
      case 'string':
      case 'bytes':
        return output.bytes(input.since(input.skip(input.int())))
      case 'fixed':
        return output.fixed(input.since(input.skip(writer.size!)))
      case 'enum':
        return this.#symbol(reader.type as EnumType, writer.type as EnumType, path)
      case 'record':
        return this.#budget.nested(() => this.#record(reader, writer, path))
      default:
        return this.#budget.nested(() => this.#collection(reader, writer, path))
    }
  }

  /** Chooses the reader's branch: that of the same name, or else the first one that can read the value. */
  #branch({ members }: AvroLayout, writer: AvroLayout, path: string): undefined {
    this.#budget.spend(members.length / 4)
    const name = branchName(writer.type)
    let index = members.findIndex(member => member.name === name)
    if (index < 0) index = members.findIndex(({ layout }) => matches(layout, writer))
    if (index < 0) throw mismatch(path, `the union has no branch for ${nameOf(writer)}`)
    output.int(index)
    return this.value(members[index]!.layout, writer, path)
  }

  #symbol(reader: EnumType, writer: EnumType, path: string): undefined {
    const symbol = writer.symbols[this.#input.int()] ?? this.#input.fail(`${writer.fullName} has no such symbol`)
    const index = reader.indexes.get(symbol) ?? reader.indexes.get(reader.default ?? symbol)
    if (index === undefined) throw mismatch(path, `${reader.fullName} has neither the symbol ${symbol} nor a default`)
    return output.int(index)
  }

  /** Converts the fields in the writer's order, and then writes them in the reader's. */
  #record(reader: AvroLayout, writer: AvroLayout, path: string): undefined {
    const { fields } = reader.type as RecordType
    const written = (writer.type as RecordType).fields
    const targets = new Map<string, AvroMember>()
    for (const member of reader.members) {
      const { aliases } = fields.get(member.name)!
      this.#budget.spend((1 + aliases.length) / 4)
      // A field of the writer belongs to the reader's field of the same name, even if another one has that alias.
      const source = written.has(member.name) ? member.name : aliases.find(one => written.has(one) && !fields.has(one))
      if (source !== undefined) targets.set(source, member)
    }

    const start = output.at
    const values = new Map<AvroMember | undefined, Uint8Array>()
    for (const { name, layout } of writer.members) {
      const target = targets.get(name)
      this.value(target?.layout ?? layout, layout, `${path}/${name}`)
      this.#budget.spend((output.at - start) / BYTES_PER_STEP)
      values.set(target, output.take(start))
    }

    for (const member of reader.members) {
      const value = values.get(member)
      if (value !== undefined) output.fixed(value)
      else this.#default(member, reader.type as RecordType, `${path}/${member.name}`)
    }
  }

  #default({ name, layout }: AvroMember, { fields }: RecordType, path: string): undefined {
    const value = fields.get(name)!.default
    if (value === undefined) throw mismatch(path, 'the record lacks this field, which has no default')
    const bytes = encodeDefault(layout, value, this.#budget)
    if (bytes === undefined) throw mismatch(path, 'the default does not fit the type of the field')
    return layout.kind === 'bytes' ? output.bytes(bytes) : output.fixed(bytes)
  }

  #collection(reader: AvroLayout, writer: AvroLayout, path: string): undefined {
    const input = this.#input
    for (let count = input.int(); count !== 0; count = input.int()) {
      // A negative count is followed by the block's size in bytes, which the conversion may change.
      if (count < 0) input.int()
      this.#budget.expect(Math.abs(count))
      output.int(Math.abs(count))
      for (let left = Math.abs(count); left > 0; left--) {
        if (writer.kind === 'map') output.bytes(input.since(input.skip(input.int())))
        this.value(reader.members[0]!.layout, writer.members[0]!.layout, path)
      }
    }
    return output.int(0)
  }
}

/** Whether the reader's type can read the writer's, without looking at fields and elements. Neither is a union. */
function matches(reader: AvroLayout, writer: AvroLayout): boolean {
  // Avro's libraries would read milliseconds as microseconds, or a decimal with another scale, and get a wrong value.
  if (reader.logical && writer.logical && unitOf(reader.logical) !== unitOf(writer.logical)) return false
  if (reader.kind !== writer.kind) return PROMOTIONS[writer.kind]?.includes(reader.kind) === true
  const [one, other] = [reader.type, writer.type]
  if (!isNamed(one) || !isNamed(other)) return true
  return (one.name === other.name || one.aliases.has(other.fullName)) && reader.size === writer.size
}

function unitOf(logical: LogicalType): string {
  const digits = 'scale' in logical ? logical.scale : 'digits' in logical ? logical.digits : undefined
  return digits === undefined ? logical.name : `${logical.name} with ${digits} decimal places`
}

function nameOf({ type, logical, size }: AvroLayout): string {
  if (logical !== undefined) return `${branchName(type)} (${unitOf(logical)})`
  return size === undefined ? branchName(type) : `${branchName(type)} (${size} bytes)`
}

function mismatch(path: string, problem: string): FormatError {
  return new FormatError(`The reader's schema does not match at ${path || '/'}: ${problem}`)
}

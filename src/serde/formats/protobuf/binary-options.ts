/**
 * Converts options between the syntax tree and their bytes in a descriptor. Custom options must be declared in the
 * schema or its references. Undeclared options are dropped, because their name cannot be mapped to a number or back.
 */
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { groupBy } from '../../../base/lists.js'
import { shortestFloat } from '../java-numbers.js'
import { budget, checkNesting, TOKENS_MAX } from './limits.js'
import { bytesOf, floatText, parseDouble, parseInteger, textOf } from './literals.js'
import type { NameScope, ProtoExtension, ProtoType, Symbols } from './symbols.js'
import {
  type Aggregate,
  allFields,
  type Enum,
  entryMessage,
  type FieldNode,
  isLiteral,
  type Literal,
  listOf,
  type OptionNode,
  type ProtoOptionValue,
  SCALARS,
  wholeValue,
} from './syntax-tree.js'
import { type WireField, wireFields, wireTypeOf } from './wire.js'

/** A field or an extension of an options message, such as `google.protobuf.FieldOptions`. */
interface Member {
  /** The member's key inside an option's braces: `name` for a field, or `[pkg.name]` for an extension. */
  readonly key: string
  readonly field: FieldNode
  /** The message or enum type of the member. Undefined for scalars. */
  readonly type: ProtoType | undefined
  /** The member's sort position when options are printed. */
  readonly rank: number
}

/** Scalar type names. They are also the method names of BinaryReader and BinaryWriter. */
type NumberType = 'int32' | 'uint32' | 'sint32' | 'fixed32' | 'sfixed32' | 'float' | 'double'
type BigIntType = 'int64' | 'uint64' | 'sint64' | 'fixed64' | 'sfixed64'

export class BinaryOptions {
  readonly #symbols: Symbols
  readonly #members = new Map<ProtoType, Map<string | number, Member>>()
  readonly #constants = new Map<Enum, Map<string | number, Enum['values'][number]>>()
  readonly #spend = budget(TOKENS_MAX, 'The schema', 'option values')
  #extensions: Map<ProtoType | undefined, ProtoExtension[]> | undefined

  constructor(symbols: Symbols) {
    this.#symbols = symbols
  }

  /** Decodes the options in a message of the type `typeName`, such as `google.protobuf.FieldOptions`. */
  decode(typeName: string, bytes: Uint8Array): OptionNode[] {
    const values = this.#readMessage(this.#symbols.type(typeName, this.#symbols.root), bytes, 0)
    return [...values].flatMap(([key, items]) => {
      const custom = key.startsWith('[')
      return listOf(items)
        .filter(value => !(key.startsWith('[confluent.') && value instanceof Map && value.size === 0))
        .map(value => ({ name: custom ? key.slice(1, -1) : key, custom, path: [], value }))
    })
  }

  encode(typeName: string, options: readonly OptionNode[], scope: NameScope): Uint8Array {
    const entries = options.map(
      option => [option.custom ? `[${option.name}]` : option.name, wholeValue(option)] as const,
    )
    const writer = new BinaryWriter()
    this.#writeMessage(writer, this.#symbols.type(typeName, this.#symbols.root), entries, scope)
    const bytes = writer.finish()
    this.#spend(options.length + bytes.length / 64)
    return bytes
  }

  /**
   * Indexes a message's members by key and by number. `rank` is their printing order: fields first, then Confluent's
   * extensions, then the other extensions by number.
   */
  #membersOf(owner: ProtoType): Map<string | number, Member> {
    const known = this.#members.get(owner)
    if (known !== undefined) return known
    const symbols = this.#symbols
    const members = new Map<string | number, Member>()
    const add = (key: string, field: FieldNode, scope: NameScope) => {
      let type = SCALARS.has(field.type) ? undefined : symbols.findType(field.type, scope)
      if (type === undefined && !SCALARS.has(field.type)) return
      if (field.mapKey !== undefined) type = { scope, file: owner.file, message: entryMessage(field) }
      const member = { key, field, type, rank: members.size }
      members.set(key, member)
      // The path of an option names a group by its field, and a value in braces names it by its type.
      if (field.group !== undefined) members.set(field.name, member)
      if (!members.has(field.number)) members.set(field.number, member)
    }
    for (const field of owner.message === undefined ? [] : allFields(owner.message)) {
      add(field.group?.name ?? field.name, field, owner.scope)
    }
    this.#extensions ??= groupBy(symbols.extensions(), ({ target, scope }) => symbols.findType(target, scope))
    const order = ({ name, field }: ProtoExtension) => (name.startsWith('confluent.') ? 0 : field.number)
    const extensions = this.#extensions.get(owner)?.sort((left, right) => order(left) - order(right)) ?? []
    for (const { name, field, scope } of extensions) add(`[${name}]`, field, scope)
    this.#members.set(owner, members)
    return members
  }

  #constant(node: Enum, nameOrNumber: string | number): Enum['values'][number] | undefined {
    if (!this.#constants.has(node)) {
      const entries = node.values.flatMap(value => [value.name, value.number].map(key => [key, value] as const))
      this.#constants.set(node, new Map(entries.reverse()))
    }
    return this.#constants.get(node)!.get(nameOrNumber)
  }

  #readMessage(type: ProtoType, bytes: Uint8Array, depth: number): Aggregate {
    checkNesting(depth)
    const members = this.#membersOf(type)
    const found = groupBy(wireFields(bytes), ({ number }) => {
      this.#spend(1)
      return members.get(number)
    })
    const present = [...found.keys()].filter(member => member !== undefined)
    const result: Aggregate = new Map()
    for (const member of present.sort((left, right) => left.rank - right.rank)) {
      const values = this.#readValues(member, found.get(member)!, depth)
      if (values.length > 0) result.set(member.key, isRepeated(member) ? values : values.at(-1)!)
    }
    if (type.scope.fullName === '.confluent.Meta' && result.has('params')) {
      result.set('params', listOf(result.get('params')).map(inStoredOrder))
    }
    return result
  }

  #readValues(member: Member, parts: readonly WireField[], depth: number): ProtoOptionValue[] {
    const { type } = member
    const chunks = parts.map(({ data }) => data)
    if (type?.message !== undefined) {
      return (isRepeated(member) ? chunks : [Buffer.concat(chunks)]).map(data =>
        this.#readMessage(type, data, depth + 1),
      )
    }
    if (member.field.type === 'string' || member.field.type === 'bytes') {
      return chunks.map(data => ({ text: textOf(data), quoted: true }))
    }
    const values: Literal[] = []
    for (const reader = new BinaryReader(Buffer.concat(chunks)); reader.pos < reader.len;) {
      this.#spend(1)
      values.push({ text: this.#readWord(reader, member), quoted: false })
    }
    return values
  }

  #readWord(reader: BinaryReader, { type, field }: Member): string {
    if (field.type === 'float') return floatText(shortestFloat(reader.float()))
    if (field.type === 'double') return floatText(reader.double())
    if (type?.enum === undefined) return String(reader[field.type as NumberType | BigIntType | 'bool']())
    const number = reader.int32()
    return this.#constant(type.enum, number)?.name ?? String(number)
  }

  #writeMessage(
    writer: BinaryWriter,
    type: ProtoType,
    entries: Iterable<readonly [string, ProtoOptionValue]>,
    scope: NameScope,
  ): void {
    const members = this.#membersOf(type)
    const found = groupBy(entries, ([key]) =>
      members.get(key.startsWith('[') ? `[${this.#symbols.findExtension(key.slice(1, -1), scope)?.name}]` : key),
    )
    const present = [...found.keys()].filter(member => member !== undefined)
    for (const member of present.sort((left, right) => left.field.number - right.field.number)) {
      const values = found.get(member)!.flatMap(([, value]) => listOf(value))
      this.#spend(values.length)
      if (member.type?.message === undefined) {
        for (const { text } of values.filter(isLiteral)) this.#writeScalar(writer, member, text)
        continue
      }
      const { number, group } = member.field
      const aggregates = values.filter(value => value instanceof Map).map(value => [...value])
      for (const inner of isRepeated(member) ? aggregates : [aggregates.flat()]) {
        if (group === undefined) writer.tag(number, WireType.LengthDelimited).fork()
        else writer.tag(number, WireType.StartGroup)
        this.#writeMessage(writer, member.type, inner, scope)
        if (group === undefined) writer.join()
        else writer.tag(number, WireType.EndGroup)
      }
    }
  }

  /** Writes an option's value. An invalid value is skipped, since schemas with such values can be registered. */
  #writeScalar(writer: BinaryWriter, { type, field }: Member, text: string): void {
    const name = type === undefined ? field.type : 'int32'
    const tagged = () => writer.tag(field.number, wireTypeOf(SCALARS.get(name)!))
    if (name === 'string' || name === 'bytes') tagged().bytes(bytesOf(text))
    else if (name === 'bool') tagged().bool(/^(true|t)$/i.test(text) || parseInteger(text) === 1n)
    else if (name === 'float' || name === 'double') {
      const value = parseDouble(text)
      if (value !== undefined) tagged()[name](name === 'float' ? Math.fround(value) : value)
    } else {
      const constant = type?.enum === undefined ? undefined : this.#constant(type.enum, text)
      const value = constant === undefined ? parseInteger(text) : BigInt(constant.number)
      const bits = Number(name.slice(-2))
      const truncate = /^(uint|fixed)/.test(name) ? BigInt.asUintN : BigInt.asIntN
      if (value === undefined || truncate(bits, value) !== value) return
      if (bits === 64) tagged()[name as BigIntType](value)
      else tagged()[name as NumberType](Number(value))
    }
  }
}

function isRepeated({ field }: Member): boolean {
  return field.label === 'repeated' || field.mapKey !== undefined
}

/** Reorders a decimal's precision or scale parameter to `{ value: …, key: … }`, which is how Confluent prints it. */
function inStoredOrder(parameter: ProtoOptionValue): ProtoOptionValue {
  if (!(parameter instanceof Map)) return parameter
  const key = parameter.get('key')
  const isOfDecimal = key !== undefined && isLiteral(key) && ['precision', 'scale'].includes(key.text)
  return isOfDecimal ? new Map([...parameter].reverse()) : parameter
}

/**
 * Parses Avro schemas like Apache Avro 1.11 for Java, which Confluent uses. The avsc library is unsuitable: it rejects
 * non-ASCII letters, hyphens in namespaces and invalid defaults, and it drops custom properties.
 */
import { Budget } from '../budget.js'
import { FormatError, type ParseOptions } from '../format.js'
import { doubleText } from '../java-numbers.js'
import { excerpt, type Json, type JsonMap, JsonNumber, memberOf, parseJson, textOf } from '../json-text.js'
import { checkDefaults } from './defaults.js'
import { printAvro } from './print.js'
import {
  type AvroField,
  type AvroType,
  branchName,
  ELEMENT_KEYS,
  type EnumType,
  type Name,
  type NamedType,
  PRIMITIVES,
  type RecordType,
} from './types.js'

export interface AvroSchema {
  readonly root: AvroType
  /** The top-level types of the referenced schemas. The stored text refers to them by name only. */
  readonly referenced: readonly AvroType[]
  /** The named types defined in this schema, excluding those that come from its references. */
  readonly defined: readonly NamedType[]
}

const TYPE_KEYS = ['type', 'name', 'namespace', 'doc', 'aliases', 'fields', 'symbols', 'size', 'items', 'values']
const FIELD_KEYS = ['name', 'type', 'doc', 'default', 'order', 'aliases']
const ORDERS = ['ascending', 'descending', 'ignore']
/** The budget cost of parsing one type. A type takes much more time and memory than a plain JSON value. */
const TYPE_STEPS = 8
const NAME_LENGTH_MAX = 4096

export function parseAvro(text: string, { references = [], strict = false }: ParseOptions): AvroSchema {
  const parser = new Parser()
  const referenced = references.map(reference => parser.document(reference.text).root)
  const { root, defined } = parser.document(text)
  if (strict) checkDefaults(parser.named.values())
  return { root, referenced, defined }
}

class Parser {
  readonly named = new Map<string, NamedType>()
  readonly #roots = new Set<AvroType>()
  /** Maps each type defined in the current schema to the same-named type from a referenced schema, if any. */
  readonly #defined = new Map<NamedType, NamedType | undefined>()
  readonly #budget = new Budget('The schema')

  /**
   * Parses one schema text. The text may repeat the exact definition of a type that is nested in a referenced schema,
   * because Confluent stores such texts.
   */
  document(text: string): Omit<AvroSchema, 'referenced'> {
    this.#defined.clear()
    const root = this.#type(parseJson(text, { comments: true }, this.#budget), '')
    for (const [type, original] of this.#defined) {
      if (original === undefined) continue
      const definition = printAvro(original, [], 'stored')
      this.#budget.spend(definition.length / 4)
      if (definition !== printAvro(type, [], 'stored')) fail(`Can't redefine: ${type.fullName}`)
    }
    this.#roots.add(root)
    return { root, defined: [...this.#defined.keys()] }
  }

  #type(json: Json, namespace: string): AvroType {
    this.#budget.spend(TYPE_STEPS)
    if (Array.isArray(json)) return buildUnion(json.map(branch => this.#type(branch, namespace)))
    if (typeof json === 'string') return this.#find(json, namespace) ?? fail('Undefined name', json)
    if (!(json instanceof Map)) fail('Schema not yet supported', json)
    const kind = textOf(json, 'type') ?? fail('No type', json)
    switch (kind) {
      case 'record':
      case 'error':
        return this.#record(json, namespace)
      case 'enum':
        return this.#define({ ...this.#header(json, namespace, [...TYPE_KEYS, 'default']), kind, ...readSymbols(json) })
      case 'fixed':
        return this.#define({ ...this.#header(json, namespace), kind, size: readSize(json) })
      case 'array':
      case 'map': {
        const element =
          json.get(ELEMENT_KEYS[kind]) ??
          fail(kind === 'map' ? 'Map has no values type' : 'Array has no items type', json)
        return { kind, element: this.#type(element, namespace), properties: propertiesOf(json, TYPE_KEYS) }
      }
      default:
        return primitiveOf(kind, json) ?? this.#find(kind, namespace) ?? fail(`Type not supported: ${kind}`)
    }
  }

  #find(name: string, namespace: string): AvroType | undefined {
    const fullName = this.#budget.text(namespace === '' || name.includes('.') ? name : `${namespace}.${name}`)
    return primitiveOf(name, name) ?? this.named.get(fullName) ?? this.named.get(name.replace(/^\./, ''))
  }

  #define(type: NamedType): NamedType {
    const earlier = this.named.get(type.fullName)
    if (earlier && (this.#defined.has(earlier) || this.#roots.has(earlier))) fail(`Can't redefine: ${type.fullName}`)
    this.#defined.set(type, earlier)
    this.named.set(type.fullName, type)
    return type
  }

  #header(json: JsonMap, outer: string, reserved = TYPE_KEYS) {
    const name = this.#name(textOf(json, 'name') ?? fail('No name in schema', json), textOf(json, 'namespace') ?? outer)
    if (PRIMITIVES.some(kind => kind === name.fullName))
      fail(`Schemas may not be named after primitives: ${name.fullName}`)
    const aliases = readAliases(json).map(alias => this.#name(alias, name.namespace))
    return {
      ...name,
      doc: textOf(json, 'doc'),
      aliases: new Map(aliases.map(alias => [alias.fullName, alias])),
      properties: propertiesOf(json, reserved),
    }
  }

  #name(text: string, outer: string): Name {
    const dot = text.lastIndexOf('.')
    const name = checkName(text.slice(dot + 1))
    const namespace = dot < 0 ? outer : text.slice(0, dot)
    if (namespace.length > NAME_LENGTH_MAX) fail(`A namespace has more than ${NAME_LENGTH_MAX} characters`)
    return { name, namespace, fullName: this.#budget.text(namespace === '' ? name : `${namespace}.${name}`) }
  }

  #record(json: JsonMap, outer: string): NamedType {
    const fields: RecordType['fields'] = new Map()
    const record = this.#define({
      ...this.#header(json, outer),
      kind: 'record',
      isError: json.get('type') === 'error',
      fields,
    })
    const declared = json.get('fields')
    if (!Array.isArray(declared)) fail('Record has no fields', json)
    for (const declaration of declared) {
      const field = this.#field(declaration, record.namespace)
      if (fields.has(field.name)) failDuplicate(field, fields, record)
      fields.set(field.name, field)
    }
    return record
  }

  #field(json: Json, namespace: string): AvroField {
    const name = checkName(textOf(json, 'name') ?? fail('No field name', json))
    const declared = memberOf(json, 'type') ?? fail('No field type', json)
    const type = typeof declared === 'string' ? this.#find(declared, namespace) : this.#type(declared, namespace)
    if (type === undefined) {
      fail(
        `${excerpt(declared)} is not a defined name. The type of the "${name}" field must be a defined name or a {"type": ...} expression.`,
      )
    }
    const order = memberOf(json, 'order') === undefined ? 'ascending' : textOf(json, 'order')?.toLowerCase()
    if (order === undefined || !ORDERS.includes(order)) fail('Invalid field order', json)
    return {
      name,
      type,
      order,
      doc: textOf(json, 'doc'),
      default: readDefault(json, type),
      aliases: readAliases(json),
      properties: propertiesOf(json, FIELD_KEYS),
    }
  }
}

function fail(message: string, json?: Json): never {
  throw new FormatError(json === undefined ? message : `${message}: ${excerpt(json)}`)
}

function failDuplicate(field: AvroField, fields: RecordType['fields'], record: Name): never {
  const [first, second] = [...fields.values(), field].flatMap(({ name, type }, position) =>
    name === field.name ? `${name} type:${type.kind.toUpperCase()} pos:${position}` : [],
  )
  fail(`Duplicate field ${field.name} in record ${record.fullName}: ${second} and ${first}.`)
}

function checkName(name: Json): string {
  if (typeof name !== 'string') fail('Null name')
  if (name === '') fail('Empty name')
  if (name.length > NAME_LENGTH_MAX) fail(`A name has more than ${NAME_LENGTH_MAX} characters`)
  if (!/^[\p{L}_]/u.test(name)) fail(`Illegal initial character: ${name}`)
  if (/[^\p{L}\p{Nd}_]|[\u{10000}-\u{10ffff}]/u.test(name)) fail(`Illegal character in: ${name}`)
  return name
}

function primitiveOf(name: string, json: Json): AvroType | undefined {
  const kind = PRIMITIVES.find(primitive => primitive === name)
  return kind && { kind, properties: propertiesOf(json, TYPE_KEYS) }
}

function buildUnion(branches: readonly AvroType[]): AvroType {
  const names = new Set<string>()
  for (const branch of branches) {
    if (branch.kind === 'union')
      fail(
        'Nested union',
        branches.map(one => (one.kind === 'union' ? one.branches.map(branchName) : branchName(one))),
      )
    if (names.has(branchName(branch))) fail(`Duplicate in union:${branchName(branch)}`)
    names.add(branchName(branch))
  }
  return { kind: 'union', branches }
}

function propertiesOf(json: Json, reserved: readonly string[]): JsonMap {
  return new Map(json instanceof Map ? [...json].filter(([key]) => !reserved.includes(key)) : [])
}

function readAliases(json: Json): string[] {
  const aliases = memberOf(json, 'aliases')
  if (aliases === undefined) return []
  if (!Array.isArray(aliases)) fail('aliases not an array', json)
  return [...new Set(aliases)].map(alias => (typeof alias === 'string' ? alias : fail('alias not a string', alias)))
}

function readSymbols(json: JsonMap): Pick<EnumType, 'symbols' | 'indexes' | 'default'> {
  const declared = json.get('symbols')
  if (!Array.isArray(declared)) fail('Enum has no symbols', json)
  const symbols = declared.map(symbol => checkName(symbol))
  const indexes = new Map(symbols.map((symbol, index) => [symbol, index]))
  const repeated = symbols.find((symbol, index) => indexes.get(symbol) !== index)
  if (repeated !== undefined) fail(`Duplicate enum symbol: ${repeated}`)
  const fallback = textOf(json, 'default')
  if (fallback !== undefined && !indexes.has(fallback)) {
    fail(`The Enum Default: ${fallback} is not in the enum symbol set: [${symbols.join(', ')}]`)
  }
  return { symbols, indexes, default: fallback }
}

function readSize(json: JsonMap): number {
  const size = json.get('size')
  if (typeof size === 'string') fail('Invalid or no size; write "size" as a number without quotes', json)
  return size instanceof JsonNumber && size.fits(32) && size.value >= 0 ? size.value : fail('Invalid or no size', json)
}

/** Reads the default of a field. For float and double it may be a string, because JSON has no NaN. */
function readDefault(field: Json, type: AvroType): Json | undefined {
  const value = memberOf(field, 'default')
  if (typeof value !== 'string' || (type.kind !== 'float' && type.kind !== 'double')) return value
  const isNumber = /^[+-]?(NaN|Infinity|(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?[dDfF]?)$/.test(value.trim())
  return isNumber ? new JsonNumber(doubleText(Number.parseFloat(value))) : fail('For input string', value)
}

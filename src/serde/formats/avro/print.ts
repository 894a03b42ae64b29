/** Prints an Avro schema exactly as Confluent stores it. A named type is defined at its first use. */
import { Budget } from '../budget.js'
import { spellAsDouble } from '../java-numbers.js'
import { type Json, type JsonMap, JsonNumber, printJson, sortedKeys, textOf } from '../json-text.js'
import { normalizedDefault } from './defaults.js'
import {
  type AvroField,
  type AvroType,
  decimalType,
  ELEMENT_KEYS,
  isNamed,
  type Name,
  type NamedType,
  PRIMITIVES,
  type UnionType,
} from './types.js'

/**
 * How to print a schema. 'sorted' sorts properties and aliases. 'normalized' does the same, and also rewrites defaults
 * and drops a type's empty `doc`.
 */
export type Style = 'stored' | 'sorted' | 'normalized'

const KINDS = new Set<string>([...PRIMITIVES, 'record', 'enum', 'fixed', 'array', 'map', 'union'])

/** The parameterless logical types that Java's Avro library knows, keyed by underlying type. */
const LOGICAL_TYPES: Partial<Record<AvroType['kind'], RegExp>> = {
  int: /^(date|time-millis)$/,
  long: /^(time-micros|(local-)?timestamp-(millis|micros))$/,
  bytes: /^big-decimal$/,
}

/** Prints a schema. The types in `known` appear only by name, without their definitions. */
export function printAvro(root: AvroType, known: readonly AvroType[], style: Style): string {
  return printJson(new Printer(known, style).type(root, ''), spellAsDouble)
}

class Printer {
  readonly #known: Set<string>
  readonly #style: Style
  readonly #budget = new Budget('The schema')

  constructor(known: readonly AvroType[], style: Style) {
    this.#known = new Set(known.filter(isNamed).map(type => type.fullName))
    this.#style = style
  }

  /** Converts a type to JSON. It limits the nesting depth, so that our parser can read the result back. */
  type(type: AvroType, namespace: string): Json {
    if (isNamed(type) && this.#known.has(type.fullName)) return relativeName(type, namespace)
    if (isNamed(type)) return this.#budget.nested(() => this.#definition(type, namespace))
    if (type.kind === 'union') return this.#budget.nested(() => type.branches.map(one => this.type(one, namespace)))
    if ('element' in type) {
      const element = this.#budget.nested(() => this.type(type.element, namespace))
      return objectOf({ type: type.kind, [ELEMENT_KEYS[type.kind]]: element }, this.#properties(type))
    }
    return type.properties.size === 0 ? type.kind : objectOf({ type: type.kind }, this.#properties(type))
  }

  #definition(type: NamedType, outer: string): Json {
    this.#known.add(type.fullName)
    const normalizes = this.#style === 'normalized'
    // Like Confluent, let a type without a namespace inherit the enclosing namespace when normalizing.
    const namespace = normalizes && type.namespace === '' ? outer : type.namespace
    const attributes = {
      type: type.kind === 'record' && type.isError && !normalizes ? 'error' : type.kind,
      name: type.name,
      ...(namespace !== outer && { namespace }),
      doc: normalizes && type.doc === '' ? undefined : type.doc,
      ...this.#content(type, namespace),
    }
    const definition = objectOf(attributes, this.#properties(type))
    const aliases = this.#ordered(type.aliases.keys()).map(alias =>
      relativeName(type.aliases.get(alias)!, type.namespace),
    )
    return aliases.length === 0 ? definition : definition.set('aliases', aliases)
  }

  #content(type: NamedType, namespace: string): Record<string, Json | undefined> {
    if (type.kind === 'fixed') return { size: new JsonNumber(String(type.size)) }
    if (type.kind === 'enum') return { symbols: [...type.symbols], default: type.default }
    return {
      fields: this.#budget.nested(() => [...type.fields.values()].map(field => this.#field(field, namespace))),
    }
  }

  #field(field: AvroField, namespace: string): Json {
    const attributes = {
      name: field.name,
      type: this.#budget.nested(() => this.type(field.type, namespace)),
      doc: field.doc,
      default:
        this.#style === 'normalized'
          ? normalizedDefault(field.default, field.type)
          : field.default && this.#sorted(field.default),
      order: field.order === 'ascending' ? undefined : field.order,
      aliases: field.aliases.length === 0 ? undefined : this.#ordered(field.aliases),
    }
    return objectOf(attributes, this.#sorted(field.properties))
  }

  #properties(type: Exclude<AvroType, UnionType>): JsonMap {
    const properties = this.#sorted(type.properties)
    if (this.#style !== 'normalized') return properties
    return new Map([...logicalKeys(type).map(key => [key, properties.get(key)!] as const), ...properties])
  }

  #sorted<T extends Json>(value: T): T {
    return this.#style === 'stored' ? value : sortedKeys(value)
  }

  #ordered(names: Iterable<string>): string[] {
    return this.#style === 'stored' ? [...names] : [...names].sort()
  }
}

/** Returns the property names of a valid logical type. A normalized schema lists them first. */
function logicalKeys(type: Exclude<AvroType, UnionType>): string[] {
  const decimal = decimalType(type)
  if (decimal !== undefined) return ['logicalType', 'precision', ...(decimal.scale === 0 ? [] : ['scale'])]
  const name = textOf(type.properties, 'logicalType') ?? ''
  const isValid =
    name === 'uuid'
      ? !('element' in type || type.kind === 'record' || type.kind === 'enum')
      : LOGICAL_TYPES[type.kind]?.test(name)
  return isValid ? ['logicalType'] : []
}

function relativeName({ name, namespace, fullName }: Name, outer: string): string {
  return namespace === outer && !KINDS.has(name) ? name : fullName
}

function objectOf(attributes: Record<string, Json | undefined>, properties: JsonMap): JsonMap {
  const object: JsonMap = new Map()
  for (const [key, value] of [...Object.entries(attributes), ...properties]) {
    if (value !== undefined) object.set(key, value)
  }
  return object
}

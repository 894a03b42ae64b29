/** A parsed Avro schema: a graph in which each named type exists once. */
import { type Json, type JsonMap, JsonNumber, textOf } from '../json-text.js'

export const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const

interface Annotated {
  /** The attributes that Avro's grammar does not define, `logicalType` included. */
  readonly properties: JsonMap
}

export interface Name {
  readonly name: string
  /** The namespace, or the empty string if the type has none. */
  readonly namespace: string
  readonly fullName: string
}

interface Named extends Name, Annotated {
  readonly doc: string | undefined
  /** The aliases, keyed by their full names. */
  readonly aliases: ReadonlyMap<string, Name>
}

export interface AvroField extends Annotated {
  readonly name: string
  readonly type: AvroType
  readonly doc: string | undefined
  readonly default: Json | undefined
  readonly order: string
  readonly aliases: readonly string[]
}

export interface RecordType extends Named {
  readonly kind: 'record'
  readonly isError: boolean
  readonly fields: Map<string, AvroField>
}

export interface EnumType extends Named {
  readonly kind: 'enum'
  readonly symbols: readonly string[]
  readonly indexes: ReadonlyMap<string, number>
  readonly default: string | undefined
}

export interface FixedType extends Named {
  readonly kind: 'fixed'
  readonly size: number
}

export interface CollectionType extends Annotated {
  readonly kind: 'array' | 'map'
  readonly element: AvroType
}

export interface UnionType {
  readonly kind: 'union'
  readonly branches: readonly AvroType[]
}

export interface PrimitiveType extends Annotated {
  readonly kind: (typeof PRIMITIVES)[number]
}

export type NamedType = RecordType | EnumType | FixedType
export type AvroType = NamedType | CollectionType | UnionType | PrimitiveType

export const ELEMENT_KEYS = { array: 'items', map: 'values' } as const

export function isNamed(type: AvroType): type is NamedType {
  return 'fullName' in type
}

/** The name that distinguishes a type from the other branches of a union. */
export function branchName(type: AvroType): string {
  return isNamed(type) ? type.fullName : type.kind
}

/** Whether a union has at most one branch other than null. */
export function isOptional({ branches }: UnionType): boolean {
  return branches.length < 2 || (branches.length === 2 && branches.some(branch => branch.kind === 'null'))
}

export interface Decimal {
  readonly precision: number
  readonly scale: number
}

/** Reads a decimal's precision and scale. Returns undefined if they are invalid, as Avro then ignores the type. */
export function decimalType(type: AvroType): Decimal | undefined {
  if (type.kind !== 'bytes' && type.kind !== 'fixed') return undefined
  if (textOf(type.properties, 'logicalType') !== 'decimal') return undefined
  const integer = (value: Json | undefined) => (value instanceof JsonNumber && value.fits(32) ? value.value : -1)
  const precision = integer(type.properties.get('precision'))
  const scale = type.properties.has('scale') ? integer(type.properties.get('scale')) : 0
  const digitsMax = type.kind === 'fixed' ? Math.log10(2) * (8 * type.size - 1) : precision
  return precision > 0 && precision <= digitsMax && scale >= 0 && scale <= precision ? { precision, scale } : undefined
}

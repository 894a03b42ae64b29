/** Finds value constraints, such as `maximum`, that are stricter in the reader's schema than in the writer's. */
import { toDecimal } from '../java-numbers.js'
import { type Json, JsonNumber, printJson, sortedKeys } from '../json-text.js'
import { type Reasons, reason } from './reasons.js'
import type { SchemaShape, ShapeKind } from './shapes.js'

type Rule = (reader: SchemaShape, writer: SchemaShape) => Reasons

const RULES: Partial<Record<ShapeKind, readonly Rule[]>> = {
  string: [bound('maxLength'), bound('minLength'), pattern],
  number: [...['maximum', 'minimum', 'exclusiveMaximum', 'exclusiveMinimum'].map(bound), multiple, integer],
  array: [bound('maxItems'), bound('minItems'), unique],
  object: [bound('maxProperties'), bound('minProperties')],
}

/** `isMultiple` returns false if the scales of its numbers differ by more than this, to bound its work. */
const SCALE_DIFFERENCE_MAX = 1000

/** Lists the limits that are stricter in the reader. Both shapes must have the same kind. */
export function stricterValues(reader: SchemaShape, writer: SchemaShape): Reasons {
  if (reader.kind === 'enum') return enumeration(reader, writer)
  if (reader.kind === 'const') return constant(reader, writer)
  return RULES[reader.kind]?.flatMap(rule => rule(reader, writer)) ?? []
}

function bound(keyword: string): Rule {
  const name = keyword.replace(/[A-Z]/, '_$&').toUpperCase()
  return (reader, writer) => {
    const read = reader.keywords.get(keyword)
    const written = writer.keywords.get(keyword)
    if (!(read instanceof JsonNumber)) return []
    if (!(written instanceof JsonNumber)) return reason(`${name}_ADDED`, `/${keyword}`)
    if (name.includes('MAX')) return read.value < written.value ? reason(`${name}_DECREASED`, `/${keyword}`) : []
    return read.value > written.value ? reason(`${name}_INCREASED`, `/${keyword}`) : []
  }
}

function pattern(reader: SchemaShape, writer: SchemaShape): Reasons {
  if (!reader.keywords.has('pattern') || reader.keywords.get('pattern') === writer.keywords.get('pattern')) return []
  return reason(writer.keywords.has('pattern') ? 'PATTERN_CHANGED' : 'PATTERN_ADDED', '/pattern')
}

function multiple(reader: SchemaShape, writer: SchemaShape): Reasons {
  const read = reader.keywords.get('multipleOf')
  const written = writer.keywords.get('multipleOf')
  if (!(read instanceof JsonNumber)) return []
  if (!(written instanceof JsonNumber)) return reason('MULTIPLE_OF_ADDED', '/multipleOf')
  reader.shapes.budget.spend(read.text.length + written.text.length)
  if (isMultiple(written, read)) return []
  return reason(isMultiple(read, written) ? 'MULTIPLE_OF_EXPANDED' : 'MULTIPLE_OF_CHANGED', '/multipleOf')
}

/** Tests for a multiple with exact arithmetic, so that 19.99 is a multiple of 0.01. */
export function isMultiple(number: JsonNumber, factor: JsonNumber): boolean {
  const dividend = toDecimal(number)
  const divisor = toDecimal(factor)
  const shift = divisor.scale - dividend.scale
  if (Math.abs(shift) > SCALE_DIFFERENCE_MAX) return false
  const power = 10n ** BigInt(Math.abs(shift))
  return (
    (shift > 0 ? (dividend.unscaled * power) % divisor.unscaled : dividend.unscaled % (divisor.unscaled * power)) === 0n
  )
}

function integer(reader: SchemaShape, writer: SchemaShape): Reasons {
  return reader.type === 'integer' && writer.type !== 'integer' ? reason('TYPE_NARROWED') : []
}

function unique(reader: SchemaShape, writer: SchemaShape): Reasons {
  return reader.keywords.get('uniqueItems') && !writer.keywords.get('uniqueItems')
    ? reason('UNIQUE_ITEMS_ADDED', '/uniqueItems')
    : []
}

function enumeration(reader: SchemaShape, writer: SchemaShape): Reasons {
  const read = reader.list('enum').map(value => canonicalText(value, reader))
  const written = writer.list('enum').map(value => canonicalText(value, writer))
  if (includesAll(read, written)) return []
  return reason(includesAll(written, read) ? 'ENUM_ARRAY_NARROWED' : 'ENUM_ARRAY_CHANGED', '/enum')
}

function constant(reader: SchemaShape, writer: SchemaShape): Reasons {
  const [read, written] = [reader, writer].map(shape => canonicalText(shape.keywords.get('const') as Json, shape))
  return read === written ? [] : reason('ENUM_ARRAY_CHANGED', '/const')
}

function canonicalText(value: Json, owner: SchemaShape): string {
  const text = printJson(sortedKeys(value))
  owner.shapes.budget.spend(text.length / 8)
  return text
}

export function includesAll<T>(whole: readonly T[], part: readonly T[]): boolean {
  const set = new Set(whole)
  return part.every(item => set.has(item))
}

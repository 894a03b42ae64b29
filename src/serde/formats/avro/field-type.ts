import type { FieldType } from '../format.js'
import type { AvroLayout } from './layout.js'

/** The kind of field for each logical or Avro type. Types that are not listed have the kind 'symbol'. */
const KINDS: Readonly<Partial<Record<string, FieldType['kind']>>> = {
  string: 'text',
  // A union of several types is shown as an object whose key names the branch.
  union: 'structure',
  int: 'integer',
  long: 'integer',
  float: 'float',
  double: 'float',
  boolean: 'boolean',
  record: 'structure',
  map: 'structure',
  bytes: 'bytes',
  fixed: 'bytes',
  decimal: 'decimal',
  'big-decimal': 'decimal',
  'variable-decimal': 'decimal',
}

export function avroFieldType(root: AvroLayout, path: readonly string[]): FieldType | undefined {
  let layout: AvroLayout | undefined = root
  for (const name of path) {
    const { kind, members }: AvroLayout = withoutNull(layout)
    layout = (kind === 'map' ? members[0] : members.find(member => member.name === name))?.layout
    if (layout === undefined) return undefined
  }
  const { kind, logical, members, type } = withoutNull(layout)
  const isNullable = kind === 'null' || (layout.kind === 'union' && layout.members.some(({ name }) => name === 'null'))
  if (kind === 'array') return { kind: 'structure', isNullable, items: avroFieldType(members[0]!.layout, []) }
  if (kind === 'union' && members.some(({ name }) => name === 'string')) return { kind: 'text-union', isNullable }
  if (type.kind === 'record' && logical === undefined) return { kind: 'structure', isNullable, fields: type.fields }
  const name = logical === undefined || logical.name === 'opaque' ? kind : logical.name
  if (name === 'date' || name === 'timestamp' || name === 'local-timestamp') {
    return { kind: 'symbol', isNullable, time: name }
  }
  return { kind: KINDS[name] ?? 'symbol', isNullable }
}

export function withoutNull(layout: AvroLayout): AvroLayout {
  return (layout.isOptional && layout.members.find(({ name }) => name !== 'null')?.layout) || layout
}

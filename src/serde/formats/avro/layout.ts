import { findLogicalType, type LogicalType } from './logical-types.js'
import { type AvroType, branchName, isOptional } from './types.js'

/** A field of a record, a branch of a union, or the element of a collection. */
export interface AvroMember {
  /** The name of the field or the branch. It is empty for an element. */
  readonly name: string
  /** The JSON-quoted name, followed by a colon. */
  readonly key: string
  /** The same after a comma. */
  readonly laterKey: string
  readonly layout: AvroLayout
}

/**
 * Precomputed information for encoding and decoding one Avro type. All layouts have the same properties, which keeps
 * the code that traverses them monomorphic and fast.
 */
export class AvroLayout {
  readonly type: AvroType
  readonly kind: AvroType['kind']
  readonly logical: LogicalType | undefined
  /** The size of a fixed type. */
  readonly size: number | undefined
  /** Whether this is a union with at most one non-null branch. JSON then shows `"a"`, not `{"string": "a"}`. */
  readonly isOptional: boolean
  /** Cache of the schema's layouts, so that each named type has exactly one. */
  readonly #known: Map<AvroType, AvroLayout>
  #members: readonly AvroMember[] | undefined

  constructor(type: AvroType, known = new Map<AvroType, AvroLayout>()) {
    this.type = type
    this.kind = type.kind
    this.logical = findLogicalType(type)
    this.size = type.kind === 'fixed' ? type.size : undefined
    this.isOptional = type.kind === 'union' && isOptional(type)
    this.#known = known.set(type, this)
  }

  /** The type's fields, branches or element. They are created lazily, because types can be recursive. */
  get members(): readonly AvroMember[] {
    this.#members ??= membersOf(this.type).map(({ name, type }) => ({
      name,
      key: `${JSON.stringify(name)}:`,
      laterKey: [',', JSON.stringify(name), ':'].join(''),
      layout: this.#known.get(type) ?? new AvroLayout(type, this.#known),
    }))
    return this.#members
  }
}

function membersOf(type: AvroType): { readonly name: string; readonly type: AvroType }[] {
  if (type.kind === 'record') return [...type.fields.values()]
  if (type.kind === 'union') return type.branches.map(branch => ({ name: branchName(branch), type: branch }))
  return 'element' in type ? [{ name: '', type: type.element }] : []
}

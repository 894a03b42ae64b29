/**
 * A shape is a schema of exactly one kind, as Confluent's compatibility rules and tag paths require. A schema that
 * mixes kinds of keywords becomes an `allOf` of shapes, and a schema with several types becomes an `anyOf`:
 *
 *   { type: ['string', 'null'], maxLength: 3, enum: […] }   →   allOf(enum, anyOf(string with maxLength, null))
 */
import type { Budget } from '../budget.js'
import { type Json, type JsonMap, printJson, sortedKeys } from '../json-text.js'
import type { SchemaDocument } from './document.js'

type Combiner = 'allOf' | 'anyOf' | 'oneOf'
type JsonType = 'null' | 'boolean' | 'number' | 'string' | 'array' | 'object'
export type ShapeKind = Combiner | JsonType | 'empty' | 'false' | 'enum' | 'const' | 'not' | 'conditional' | 'reference'

export class SchemaShape {
  readonly kind: ShapeKind
  /** The schema from which this shape was derived. One schema can be split into several shapes. */
  readonly source: Json
  /** The keywords in `source` that are valid in its JSON Schema draft. */
  readonly keywords: JsonMap
  readonly shapes: Shapes
  /** The JSON type that this shape represents, such as 'string'. */
  readonly type: string | undefined
  /** The members of an implicit allOf or anyOf. For example, `type: ['string', 'null']` is an anyOf of two parts. */
  readonly parts: readonly SchemaShape[] | undefined
  #members: ReadonlyMap<string, SchemaShape> | undefined

  constructor(
    kind: ShapeKind,
    origin: Pick<SchemaShape, 'source' | 'keywords' | 'shapes'>,
    type?: string,
    parts?: readonly SchemaShape[],
  ) {
    this.kind = kind
    this.source = origin.source
    this.keywords = origin.keywords
    this.shapes = origin.shapes
    this.type = type
    this.parts = parts
  }

  get isCombined(): boolean {
    return this.kind.endsWith('Of')
  }

  get isModern(): boolean {
    return this.source instanceof Map && this.shapes.document.draftAt(this.source) === 2020
  }

  /** The distinct members of an allOf, anyOf or oneOf, keyed by their canonical text. */
  get members(): ReadonlyMap<string, SchemaShape> {
    if (this.#members === undefined) {
      const { budget } = this.shapes
      const shapeText = (shape: SchemaShape) => {
        const text = this.parts ? '' : printJson(sortedKeys(shape.#content()))
        budget.spend(1 + text.length / 16)
        return `${shape.type ?? shape.kind} ${shape.parts?.length} ${text}`
      }
      this.#members = new Map(this.alternatives().map(shape => [shapeText(shape), shape]))
    }
    return this.#members
  }

  /** Returns the JSON that distinguishes this shape from other shapes of the same kind. */
  #content(): Json {
    if (this.kind === 'reference') return this.keywords.get('$ref')!
    if (!(this.source instanceof Map) || !this.isModern) return this.source
    if (this.shapes.of(this.source) === this)
      return new Map([...this.source].filter(([name, value]) => name !== 'format' && value !== null))
    const own = this.shapes.document
      .keywords(this.source)
      .filter(({ name, group }) => this.parts || name === this.kind || group === this.kind)
    return new Map(own.map(({ name, value }) => [name, value]))
  }

  /** Returns all members of an allOf, anyOf or oneOf. */
  alternatives(): readonly SchemaShape[] {
    const members = this.parts ?? this.list(this.kind).map(schema => this.shapes.of(schema))
    // From draft 2019-09 on, Confluent flattens a member that is an implied allOf.
    return this.isModern ? members.flatMap(member => (member.kind === 'allOf' && member.parts) || member) : members
  }

  child(keyword: string): SchemaShape | undefined {
    const schema = this.keywords.get(keyword)
    return schema === undefined || Array.isArray(schema) ? undefined : this.shapes.of(schema)
  }

  list(keyword: string): readonly Json[] {
    const value = this.keywords.get(keyword)
    if (!Array.isArray(value)) return []
    this.shapes.budget.spend(value.length)
    return value
  }

  entries(keyword: string): JsonMap {
    const value = this.keywords.get(keyword)
    if (!(value instanceof Map)) return new Map()
    this.shapes.budget.spend(value.size)
    return value
  }

  /** Follows `$ref` to its target. A cycle of references resolves to a schema that allows everything. */
  resolved(): SchemaShape {
    if (this.kind !== 'reference') return this
    const seen = new Set<SchemaShape>()
    let shape: SchemaShape = this
    while (shape.kind === 'reference') {
      this.shapes.budget.spend()
      const target = seen.has(shape) ? undefined : this.shapes.document.target(shape.source)
      seen.add(shape)
      shape = this.shapes.of(target ?? true)
    }
    return shape
  }
}

/** Creates and caches the shapes of one document, for a single operation such as a compatibility check. */
export class Shapes {
  readonly document: SchemaDocument
  readonly budget: Budget
  readonly #made = new Map<Json, SchemaShape>()

  constructor(document: SchemaDocument, budget: Budget) {
    this.document = document
    this.budget = budget
  }

  get root(): SchemaShape {
    return this.of(this.document.root)
  }

  of(source: Json): SchemaShape {
    if (!this.#made.has(source)) this.#made.set(source, this.#make(source))
    return this.#made.get(source)!
  }

  #make(source: Json): SchemaShape {
    const present = source instanceof Map ? this.document.keywords(source) : []
    this.budget.spend(2 + present.length)
    const origin = { source, shapes: this, keywords: new Map(present.map(({ name, value }) => [name, value])) }
    const type = origin.keywords.get('type')
    const names = [...new Set(Array.isArray(type) ? type : [type])].filter(name => typeof name === 'string')
    const typed = names.map(name => new SchemaShape(name === 'integer' ? 'number' : (name as ShapeKind), origin, name))
    const kinds = new Set<ShapeKind>()
    for (const { name, group } of present) {
      if (name === '$ref') kinds.add('reference')
      else if (name !== 'type' && group !== 'meta') kinds.add(group === 'any' ? (name as ShapeKind) : group)
    }
    for (const shape of typed) kinds.delete(shape.kind)
    const parts = [...kinds]
      .map(kind => new SchemaShape(kind, origin))
      .concat(Array.isArray(type) ? new SchemaShape('anyOf', origin, undefined, typed) : typed)
    if (parts.length > 1) return new SchemaShape('allOf', origin, undefined, parts)
    return parts[0] ?? new SchemaShape(source === false ? 'false' : 'empty', origin)
  }
}

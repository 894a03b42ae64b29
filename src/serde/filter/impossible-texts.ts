/**
 * Reports comparisons with a text that the other side can never be, such as a misspelled symbol of an enum. Otherwise
 * `value.status != "FAILD"` would silently match every record.
 *
 * The schema of one record cannot prove such a mistake, because another version, or another type of record in the
 * topic, may have the symbol. So if a record's schema lacks a text, `load` searches the related schemas in the
 * registry. A text that any schema allows is accepted for the whole topic, and so is every text if the search fails.
 */
import type { ASTNode } from '@marcbachmann/cel-js'
import { type AllowedTexts, ANY_TEXT, type TextForm } from '../formats/allowed-texts.js'
import { type ParsedSchema, unlessInvalid } from '../formats/format.js'
import { UUID } from '../formats/values.js'
import type { RecordCodec } from '../record-codec.js'
import type { Part, RecordBytes } from '../types.js'
import { findSimilarName, suggestName } from './members.js'
import { KINDS, type Operand, quoted, Unknown } from './operands.js'
import type { Scope } from './scope.js'
import type { Syntax } from './syntax.js'
import { findTextComparisons, type SchemaField, type TextComparison } from './text-comparisons.js'

/** Only this many comparisons of a filter are checked, because each one searches every schema. */
const COMPARISONS_MAX = 100
const CHECK_STEPS = 5

/** The texts that functions can return. */
const RESULTS = new Map<string, AllowedTexts>([
  ['type', Object.keys(KINDS)],
  ['lowerAscii', [{ pattern: /^[^A-Z]*$/, description: 'in small letters' }]],
  ['upperAscii', [{ pattern: /^[^a-z]*$/, description: 'in capitals' }]],
])

/** Returns the mistake of a comparison whose operands have turned out to be unequal, if it has one. */
type Check = (left: Operand, right: Operand, scope: Scope) => Unknown | undefined

interface FieldComparison extends SchemaField {
  /** The field as the user wrote it. */
  readonly name: string
  readonly texts: readonly string[]
}

type Mistakes = Map<FieldComparison, { readonly allowed: TextSet; readonly unknown: Unknown }>

interface TopicState {
  /** The texts of each comparison that no schema has allowed so far. */
  readonly doubted: Map<FieldComparison, readonly string[]>
  /** The mistakes for each schema that records have had, or a promise during the search in the registry. */
  readonly mistakes: Record<Part, WeakMap<ParsedSchema, Mistakes | Promise<void>>>
}

export class ImpossibleTexts {
  readonly #syntax: Syntax
  readonly #found: ReadonlyMap<ASTNode, TextComparison>
  readonly #comparisons: Record<Part, FieldComparison[]> = { key: [], value: [] }
  readonly #topics = new WeakMap<RecordCodec, TopicState>()

  constructor(syntax: Syntax) {
    this.#syntax = syntax
    this.#found = new Map([...findTextComparisons(syntax.root)].slice(0, COMPARISONS_MAX))
  }

  /** Creates the check for an operator. Returns undefined if the operator needs none. */
  createCheck(node: ASTNode, operands: readonly ASTNode[]): Check | undefined {
    const found = this.#found.get(node)
    if (found === undefined) return undefined
    const { subject, side, texts } = found
    const name = this.#syntax.textOf(operands[side]!)
    if (typeof subject === 'string') {
      const allowed = new TextSet(RESULTS.get(subject) ?? [ANY_TEXT])
      const text = texts.find(one => !allowed.has(one))
      if (text === undefined) return undefined
      const unknown = allowed.explain(name, text)
      return () => unknown
    }
    const comparison = { ...subject, name, texts }
    const { part } = subject
    this.#comparisons[part].push(comparison)
    return (left, right, scope) => {
      const { codec, record } = scope
      const topic = this.#topics.get(codec)
      if (!topic?.doubted.get(comparison)?.length) return undefined
      const schema = codec.schemaIn(record, part)
      const mistakes = schema && topic.mistakes[part].get(schema)
      const mistake = mistakes instanceof Map ? mistakes.get(comparison) : undefined
      const actual = side === 0 ? left : right
      scope.spend(CHECK_STEPS + record.headers.length)
      // A record that violates its JSON schema shows that the field can have other texts.
      return typeof actual === 'string' && !mistake?.allowed.has(actual) ? undefined : mistake?.unknown
    }
  }

  /** Checks the texts against a record's schemas. Returns a promise only for a new schema. */
  load(record: RecordBytes, codec: RecordCodec): Promise<unknown> | undefined {
    const key = this.#load(record, codec, 'key')
    const value = this.#load(record, codec, 'value')
    return key && value ? Promise.all([key, value]) : (key ?? value)
  }

  #load(record: RecordBytes, codec: RecordCodec, part: Part): Promise<void> | undefined {
    const comparisons = this.#comparisons[part]
    const schema = comparisons.length === 0 ? undefined : codec.schemaIn(record, part)
    if (schema === undefined) return undefined
    if (!this.#topics.has(codec)) {
      this.#topics.set(codec, { doubted: new Map(), mistakes: { key: new WeakMap(), value: new WeakMap() } })
    }
    const { doubted, mistakes } = this.#topics.get(codec)!
    if (!mistakes[part].has(schema)) {
      const search: SchemaSearch = visit => codec.searchRelatedSchemas(record, part, visit)
      const finding = findMistakes(schema, comparisons, doubted, search)
      mistakes[part].set(
        schema,
        finding.then(found => void mistakes[part].set(schema, found)),
      )
    }
    const known = mistakes[part].get(schema)
    return known instanceof Map ? undefined : known
  }
}

type SchemaSearch = (isEnough: (schema: ParsedSchema) => boolean) => ReturnType<RecordCodec['searchRelatedSchemas']>

/** Finds the comparisons that are mistakes for records of `schema`, and removes allowed texts from `doubted`. */
async function findMistakes(
  schema: ParsedSchema,
  comparisons: readonly FieldComparison[],
  doubted: TopicState['doubted'],
  search: SchemaSearch,
): Promise<Mistakes> {
  const allowedSets = new Map(comparisons.map(comparison => [comparison, new TextSet([])]))
  const addSchema = (one: ParsedSchema): boolean => {
    for (const [comparison, allowed] of allowedSets) {
      allowed.add(unlessInvalid(() => one.allowedTexts(comparison.path)) ?? [ANY_TEXT])
      const left = (doubted.get(comparison) ?? comparison.texts).filter(text => !allowed.has(text))
      doubted.set(comparison, left)
      if (left.length === 0 || allowed.isEmpty) allowedSets.delete(comparison)
    }
    return allowedSets.size === 0
  }
  const mistakes: Mistakes = new Map()
  if (addSchema(schema)) return mistakes
  const searched = await search(addSchema)
  if (searched === 'failed') return mistakes
  for (const [comparison, allowed] of allowedSets) {
    // If the other types of records in the topic are unknown, a text may be one of their symbols.
    const text = doubted.get(comparison)!.find(one => searched === 'topic' || allowed.isMisspelling(one))
    if (text !== undefined) mistakes.set(comparison, { allowed, unknown: allowed.explain(comparison.name, text) })
  }
  return mistakes
}

/** The texts that a field or the result of a function can be. */
class TextSet {
  readonly #symbols = new Set<string>()
  readonly #forms = new Set<TextForm>()

  constructor(allowed: AllowedTexts) {
    this.add(allowed)
  }

  get isEmpty(): boolean {
    return this.#symbols.size + this.#forms.size === 0
  }

  add(allowed: AllowedTexts): void {
    for (const one of allowed) {
      if (typeof one === 'string') this.#symbols.add(one)
      else this.#forms.add(one)
    }
  }

  has(text: string): boolean {
    const spellings = UUID.test(text) ? [text, text.toLowerCase(), text.toUpperCase()] : [text]
    return spellings.some(one => this.#symbols.has(one) || [...this.#forms].some(({ pattern }) => pattern.test(one)))
  }

  /** Whether a text resembles a symbol. A single symbol does not count, since it usually names the type of record. */
  isMisspelling(text: string): boolean {
    return this.#symbols.size > 1 && findSimilarName(text, this.#symbols) !== null
  }

  explain(name: string, text: string): Unknown {
    const [form] = this.#forms
    if (form !== undefined) return new Unknown(`${name} is ${form.description}, so it is never ${quoted(text)}`)
    return new Unknown(`${name} has no symbol ${quoted(text)}`, () => suggestName(text, this.#symbols))
  }
}

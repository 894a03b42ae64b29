/** The keywords of each draft of JSON Schema. Like Confluent, we check their values without a meta-schema. */
import { type Json, JsonNumber, textOf } from '../json-text.js'

/** The supported JSON Schema drafts. As in Confluent, 2019-09 is treated as 2020-12. */
export type JsonDraft = 4 | 6 | 7 | 2020

export type KeywordForm = keyof typeof FORMS

const isSchema = (value: Json) => value instanceof Map || typeof value === 'boolean'
const isStrings = (value: Json) => Array.isArray(value) && value.every(item => typeof item === 'string')
const isSchemas = (value: Json) => Array.isArray(value) && value.every(isSchema)
const isObjectOf = (holds: (value: Json) => boolean) => (value: Json) =>
  value instanceof Map && [...value.values()].every(holds)
const isNumber = (value: Json): value is JsonNumber => value instanceof JsonNumber
const TYPES: readonly Json[] = ['null', 'boolean', 'integer', 'number', 'string', 'array', 'object']

export const FORMS = {
  anything: () => true,
  'a boolean': (value: Json) => typeof value === 'boolean',
  'a string': (value: Json) => typeof value === 'string',
  'a number': isNumber,
  'a number other than 0': (value: Json) => isNumber(value) && value.value !== 0,
  'an integer': (value: Json) => value instanceof JsonNumber && value.fits(32),
  'an array': (value: Json) => Array.isArray(value),
  'an array of strings': isStrings,
  'an object with arrays of strings': isObjectOf(isStrings),
  'one or more JSON types': (value: Json) =>
    (Array.isArray(value) ? value : [value]).every(type => TYPES.includes(type)),
  'a schema': isSchema,
  'an array of schemas': isSchemas,
  'one or more schemas': (value: Json) => isSchema(value) || isSchemas(value),
  'an object with schemas': isObjectOf(isSchema),
  'an object with schemas or arrays of strings': isObjectOf(value => isSchema(value) || isStrings(value)),
}

export interface Keyword {
  readonly form: KeywordForm
  /** The type of values that the keyword restricts. Keywords of the group `meta` restrict nothing. */
  readonly group: 'any' | 'meta' | 'conditional' | 'string' | 'number' | 'array' | 'object'
}

type Row = readonly [names: string, group: Keyword['group'], form: KeywordForm, first?: JsonDraft, last?: JsonDraft]

const ROWS: readonly Row[] = [
  ['title description $ref', 'meta', 'a string'],
  ['id', 'meta', 'a string', 4, 4],
  ['$id', 'meta', 'a string', 6],
  ['readOnly writeOnly', 'meta', 'a boolean', 7],
  ['$anchor $dynamicAnchor $dynamicRef format', 'meta', 'a string', 2020],
  ['deprecated', 'meta', 'a boolean', 2020],
  ['$defs', 'meta', 'an object with schemas', 2020],
  ['type', 'any', 'one or more JSON types'],
  ['enum', 'any', 'an array'],
  ['const', 'any', 'anything', 6],
  ['allOf anyOf oneOf', 'any', 'an array of schemas'],
  ['not', 'any', 'a schema'],
  ['if then else', 'conditional', 'a schema', 7],
  ['minLength maxLength', 'string', 'an integer', 4, 7],
  ['minLength maxLength', 'string', 'a number', 2020],
  ['pattern', 'string', 'a string'],
  ['format', 'string', 'a string', 4, 7],
  ['minimum maximum', 'number', 'a number'],
  ['exclusiveMinimum exclusiveMaximum', 'number', 'a boolean', 4, 4],
  ['exclusiveMinimum exclusiveMaximum', 'number', 'a number', 6],
  ['multipleOf', 'number', 'a number other than 0'],
  ['minItems maxItems', 'array', 'an integer', 4, 7],
  ['minItems maxItems minContains maxContains', 'array', 'a number', 2020],
  ['uniqueItems', 'array', 'a boolean'],
  ['items', 'array', 'one or more schemas', 4, 7],
  ['additionalItems', 'array', 'a schema', 4, 7],
  ['items unevaluatedItems', 'array', 'a schema', 2020],
  ['prefixItems', 'array', 'an array of schemas', 2020],
  ['contains', 'array', 'a schema', 6],
  ['minProperties maxProperties', 'object', 'an integer', 4, 7],
  ['minProperties maxProperties', 'object', 'a number', 2020],
  ['required', 'object', 'an array of strings'],
  ['properties patternProperties', 'object', 'an object with schemas'],
  ['additionalProperties', 'object', 'a schema'],
  ['propertyNames', 'object', 'a schema', 6],
  ['unevaluatedProperties', 'object', 'a schema', 2020],
  ['dependencies', 'object', 'an object with schemas or arrays of strings', 4, 7],
  ['dependentRequired', 'object', 'an object with arrays of strings', 2020],
  ['dependentSchemas', 'object', 'an object with schemas', 2020],
]

function keywordsOf(draft: JsonDraft): ReadonlyMap<string, Keyword> {
  const rows = ROWS.filter(([, , , first = 4, last = 2020]) => first <= draft && draft <= last)
  return new Map(rows.flatMap(([names, group, form]) => names.split(' ').map(name => [name, { group, form }])))
}

export const KEYWORDS = { 4: keywordsOf(4), 6: keywordsOf(6), 7: keywordsOf(7), 2020: keywordsOf(2020) }

const DRAFTS = new Map<string | undefined, JsonDraft>([
  ['', 4],
  ['draft-04/', 4],
  ['draft-06/', 6],
  ['draft-07/', 7],
  ['draft/2019-09/', 2020],
  ['draft/2020-12/', 2020],
])

/** The draft that `$schema` names. */
export function draftOf(root: Json): JsonDraft | undefined {
  return DRAFTS.get(/^https?:\/\/json-schema\.org\/(.{0,20})schema#?$/.exec(textOf(root, '$schema') ?? '')?.[1])
}

/** Applies `replace` to each subschema in a keyword's value. `path` is empty or starts with a slash. */
export function mapSchemas(form: KeywordForm, value: Json, replace: (schema: Json, path: string) => Json): Json {
  if (!form.includes('schema')) return value
  if (Array.isArray(value)) return value.map((item, index) => replace(item, `/${index}`))
  if (!(value instanceof Map) || !form.startsWith('an object')) return replace(value, '')
  return new Map([...value].map(([name, item]) => [name, isSchema(item) ? replace(item, `/${name}`) : item]))
}

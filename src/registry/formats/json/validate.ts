/**
 * Validates a value with Ajv. Ajv gets one schema of draft 2020-12 with only known keywords and checked values, and
 * generated names in place of ids and references. So drafts can be mixed, and Ajv's own keywords stay out of reach.
 */
import { Ajv2020, type ErrorObject } from 'ajv/dist/2020.js'
import { Budget } from '../budget.js'
import { FormatError } from '../format.js'
import { type Json, JsonNumber, type JsonObject } from '../json-text.js'
import type { SchemaDocument } from './document.js'
import { mapSchemas } from './keywords.js'
import { Patterns } from './patterns.js'
import { withinTimeLimit } from './time-limit.js'
import { isMultiple } from './value-rules.js'

const SUBJECT = 'The validation of the value'

export function validate(document: SchemaDocument, value: Json): void {
  const patterns = new Patterns(new Budget(SUBJECT))
  const ajv = createAjv(patterns)
  const data = plain(value)
  const error = withinTimeLimit(SUBJECT, () => {
    try {
      const check = ajv.compile(plain(selfContained(document, patterns)) as object)
      return check(data) ? undefined : check.errors!.at(-1)
    } catch (cause) {
      if (cause instanceof FormatError) throw cause
      const problem = cause instanceof RangeError ? 'the schema is nested too deeply' : (cause as Error).message
      throw new FormatError(`${SUBJECT} failed: ${problem}`)
    }
  })
  if (error !== undefined) throw new FormatError(messageOf(error))
}

function createAjv(patterns: Patterns): Ajv2020 {
  const regExp = (pattern: string) => ({
    test: (text: string) => patterns.test(pattern, text),
    toString: () => `/${pattern}/`,
  })
  const ajv = new Ajv2020({
    strict: false,
    meta: false,
    validateSchema: false,
    validateFormats: false,
    ownProperties: true,
    inlineRefs: false,
    logger: false,
    code: { optimize: false, regExp: Object.assign(regExp, { code: 'regExp' }) },
  })
  // Ajv divides doubles, and so refuses 19.99 as a multiple of 0.01.
  return ajv.removeKeyword('multipleOf').addKeyword({
    keyword: 'multipleOf',
    type: 'number',
    errors: false,
    error: { message: ({ schema }) => `must be a multiple of ${schema}` },
    validate: (factor: number, number: number) =>
      isMultiple(new JsonNumber(String(number)), new JsonNumber(String(factor))),
  })
}

function messageOf({ instancePath, message, params }: ErrorObject): string {
  const name = params.additionalProperty ?? params.unevaluatedProperty
  return `The value does not match the schema at ${instancePath || '/'}: ${message}${name === undefined ? '' : ` (${name})`}`
}

function plain(value: Json): unknown {
  if (value instanceof JsonNumber) return value.value
  if (Array.isArray(value)) return value.map(plain)
  return value instanceof Map ? Object.fromEntries([...value].map(([key, member]) => [key, plain(member)])) : value
}

function selfContained(document: SchemaDocument, patterns: Patterns): Json {
  const names = new Map<Json, string>()
  const refer = (target: Json) => {
    if (!names.has(target)) names.set(target, `s${names.size}`)
    return `#/$defs/${names.get(target)}`
  }
  const convert = (schema: Json): Json => {
    if (!(schema instanceof Map)) return schema !== false
    const converted: JsonObject = new Map()
    for (const { name, value, group, form } of document.keywords(schema)) {
      if (name === 'enum' && (value as Json[]).length === 0) return false
      if (group === 'meta' || (name === 'pattern' && !patterns.canRun(value as string))) continue
      converted.set(name, mapSchemas(form, value, convert))
    }
    const target = document.target(schema)
    if (target !== undefined) converted.set('$ref', refer(target))
    return modernized(converted)
  }
  const definitions: JsonObject = new Map()
  const root = new Map<string, Json>([
    ['$ref', refer(document.root)],
    ['$defs', definitions],
  ])
  // The loop also visits the entries that it adds.
  for (const [schema, name] of names) definitions.set(name, convert(schema))
  return root
}

/** Rewrites the tuples of drafts 4 to 7 and the exclusive limits of draft 4. */
function modernized(schema: JsonObject): JsonObject {
  const items = schema.get('items')
  if (Array.isArray(items)) schema.set('prefixItems', items).set('items', schema.get('additionalItems') ?? true)
  for (const [exclusive, limit] of Object.entries({ exclusiveMinimum: 'minimum', exclusiveMaximum: 'maximum' })) {
    if (schema.get(exclusive) === true && schema.has(limit)) schema.set(exclusive, schema.get(limit)!)
    else if (typeof schema.get(exclusive) === 'boolean') schema.delete(exclusive)
  }
  return schema
}

/**
 * Validates a value with Ajv. The schema and its references are first rewritten as a single draft 2020-12 schema, with
 * only known keywords, checked values and generated names for ids and references. This lets schemas mix drafts, and
 * stops them from using Ajv's non-standard keywords.
 */
import { Ajv2020, type ErrorObject, type ValidateFunction } from 'ajv/dist/2020.js'
import { now } from '../../../runtime/node/real-time.js'
import type { Millis } from '../../../runtime/ports.js'
import { Budget } from '../budget.js'
import { FormatError } from '../format.js'
import { type Json, type JsonMap, JsonNumber, printJson } from '../json-text.js'
import type { SchemaDocument } from './document.js'
import { mapSchemas } from './keywords.js'
import { Patterns } from './patterns.js'
import { TIME_MS_MAX, tooSlow, withinTimeLimit } from './time-limit.js'
import { isMultiple } from './value-rules.js'

const SUBJECT = 'The validation of the value'
const ALTERNATIVES_MAX = 5
const DETAIL_LENGTH_MAX = 200
/** Validations up to this cost (schema size times value length) take under a second, so they skip the time limit. */
const BRIEF_WORK_MAX = 50_000_000
/** The weight of one re2js instruction in `Validator.size`, where one schema character weighs 1. */
const PATTERN_STEP_COST = 4
const DEADLINE_KEYWORD = 'checksDeadline'

interface Validator {
  readonly check: ValidateFunction
  /** A cost estimate: the schema's text length plus the weighted size of its compiled patterns. */
  readonly size: number
  readonly comparesItems: boolean
  /** The validation's deadline, checked each time a `$ref` is followed. */
  readonly clock: { deadline: Millis }
}

/** Caches the validators, because compiling one takes milliseconds. */
const validators = new WeakMap<SchemaDocument, Validator>()

/** Throws FormatError if the value violates the schema. `length` is the length of the value's JSON text. */
export function validate(document: SchemaDocument, value: Json, length: number): void {
  const errors = findErrors(document, value, length)
  if (errors !== undefined) throw new FormatError(messageOf(causeIn(errors)))
}

export function isValid(document: SchemaDocument, value: Json): boolean {
  return findErrors(document, value, Infinity) === undefined
}

function findErrors(document: SchemaDocument, value: Json, length: number): ErrorObject[] | undefined {
  const data = plain(value)
  // Take the validator out of the cache while it runs, because a timeout could leave it in a broken state.
  let validator = validators.get(document)
  validators.delete(document)
  const run = () => {
    try {
      validator ??= compile(document)
      validator.clock.deadline = now() + TIME_MS_MAX
      return validator.check(data) ? undefined : validator.check.errors!
    } catch (cause) {
      if (cause instanceof FormatError) throw cause
      const problem = cause instanceof RangeError ? 'the schema is nested too deeply' : (cause as Error).message
      throw new FormatError(`${SUBJECT} failed: ${problem}`)
    }
  }
  const errors = validator !== undefined && isBrief(validator, length) ? run() : withinTimeLimit(SUBJECT, run)
  validators.set(document, validator!)
  return errors
}

/**
 * Whether a validation is small enough to skip `withinTimeLimit`, which is slow because it starts a thread. Schema size
 * times value length is an upper bound on the work between two deadline checks.
 */
function isBrief({ size, comparesItems }: Validator, length: number): boolean {
  return size * length * (comparesItems ? Math.max(1, length / 16) : 1) <= BRIEF_WORK_MAX
}

function compile(document: SchemaDocument): Validator {
  const patterns = new Patterns(new Budget(SUBJECT))
  const schema = selfContained(document, patterns)
  const text = printJson(schema)
  const clock = { deadline: Infinity }
  const check = createAjv(patterns)
    .addKeyword({
      keyword: DEADLINE_KEYWORD,
      before: '$ref',
      errors: false,
      validate: () => {
        if (now() > clock.deadline) throw tooSlow(SUBJECT)
        return true
      },
    })
    .compile(plain(schema) as object)
  const isUnbounded = document.hasPatternProperties || patterns.backtracking.size > 0
  const uses = isUnbounded ? Infinity : text.split('"pattern":').length - 1
  const size = text.length + uses * (patterns.largestProgram + 1) * PATTERN_STEP_COST
  return { check, size, comparesItems: text.includes('"uniqueItems":true'), clock }
}

/**
 * Chooses the error to report. If no branch of a `oneOf` or `anyOf` fits, the deepest error names the faulty field.
 * This is common, because Confluent's generators write each optional field as a `oneOf` with null.
 */
function causeIn(errors: readonly ErrorObject[]): ErrorObject {
  const last = errors.at(-1)!
  const isNoBranch = ({ keyword, params }: ErrorObject) =>
    keyword === 'anyOf' || (keyword === 'oneOf' && !params.passingSchemas)
  if (!isNoBranch(last)) return last
  const depthOf = ({ instancePath }: ErrorObject) => instancePath.split('/').length
  // Ignore `const` errors in nested fields. Such a field usually selects the branch, so this was the wrong branch.
  const inner = errors.filter(
    error => !isNoBranch(error) && (error.keyword !== 'const' || depthOf(error) === depthOf(last)),
  )
  const depth = inner.reduce((deepest, error) => Math.max(deepest, depthOf(error)), 0)
  const { instancePath } = inner.find(error => depthOf(error) === depth) ?? last
  const causes = inner.filter(error => error.instancePath === instancePath)
  const specific = causes.filter(({ keyword }) => keyword !== 'type')
  const messages = new Set((specific.length > 0 ? specific : causes).map(problemOf))
  if (messages.size === 0) return last
  return { ...last, instancePath, params: {}, message: [...messages].slice(0, ALTERNATIVES_MAX).join(', or ') }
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
  // Replace Ajv's `multipleOf`, which divides doubles and so rejects 19.99 as a multiple of 0.01.
  return ajv.removeKeyword('multipleOf').addKeyword({
    keyword: 'multipleOf',
    type: 'number',
    errors: false,
    error: { message: ({ schema }) => `must be a multiple of ${schema}` },
    validate: (factor: number, number: number) =>
      isMultiple(new JsonNumber(String(number)), new JsonNumber(String(factor))),
  })
}

function messageOf(error: ErrorObject): string {
  return `The value does not match the schema at ${error.instancePath || '/'}: ${problemOf(error)}`
}

function problemOf({ message, params }: ErrorObject): string {
  const allowed = params.allowedValues ?? ('allowedValue' in params ? [params.allowedValue] : undefined)
  const name = params.additionalProperty ?? params.unevaluatedProperty
  const detail = name ?? (allowed && JSON.stringify(allowed).slice(1, -1).slice(0, DETAIL_LENGTH_MAX))
  return `${message}${detail === undefined ? '' : ` (${detail})`}`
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
  const canRun = (pattern: string) => patterns.canRun(pattern) || patterns.allowBacktracking(pattern)
  const convert = (schema: Json): Json => {
    if (!(schema instanceof Map)) return schema !== false
    const converted: JsonMap = new Map()
    for (const { name, value, group, form } of document.keywords(schema)) {
      if (name === 'enum' && (value as Json[]).length === 0) return false
      if (group === 'meta' || (name === 'pattern' && !canRun(value as string))) continue
      converted.set(name, mapSchemas(form, value, convert))
    }
    const target = document.target(schema)
    if (target !== undefined) converted.set('$ref', refer(target))
    return modernized(converted)
  }
  const definitions: JsonMap = new Map()
  const root = new Map<string, Json>([
    ['$ref', refer(document.root)],
    ['$defs', definitions],
  ])
  // Entries added during the iteration are visited too.
  for (const [schema, name] of names) {
    const converted = convert(schema)
    definitions.set(name, converted instanceof Map ? converted.set(DEADLINE_KEYWORD, true) : converted)
  }
  return root
}

/** Converts tuples (drafts 4 to 7) and exclusive limits (draft 4) to their current syntax. */
function modernized(schema: JsonMap): JsonMap {
  const items = schema.get('items')
  if (Array.isArray(items)) schema.set('prefixItems', items).set('items', schema.get('additionalItems') ?? true)
  for (const [exclusive, limit] of Object.entries({ exclusiveMinimum: 'minimum', exclusiveMaximum: 'maximum' })) {
    if (schema.get(exclusive) === true && schema.has(limit)) schema.set(exclusive, schema.get(limit)!)
    else if (typeof schema.get(exclusive) === 'boolean') schema.delete(exclusive)
  }
  return schema
}

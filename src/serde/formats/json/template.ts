/**
 * Generates an example value for people to fill in, from the examples, defaults and limits of a schema. The result may
 * be invalid for a complex schema, so it is validated, and simpler examples are tried.
 */
import { Budget } from '../budget.js'
import { type Json, type JsonMap, JsonNumber, memberOf, printJson } from '../json-text.js'
import type { SchemaDocument } from './document.js'
import { patternExample } from './pattern-example.js'

/** Beyond this value count or nesting depth, an example contains only required values. */
const DETAILED_VALUES_MAX = 1000
const DETAILED_DEPTH_MAX = 12
const FORMAT_EXAMPLES: Readonly<Partial<Record<string, string>>> = {
  'date-time': '2025-01-31T12:00:00Z',
  date: '2025-01-31',
  time: '12:00:00Z',
  duration: 'P1DT12H',
  uuid: '123e4567-e89b-12d3-a456-426614174000',
  email: 'name@example.com',
  hostname: 'example.com',
  uri: 'https://example.com/',
  ipv4: '192.0.2.1',
  ipv6: '2001:db8::1',
}
const IMPLIED_TYPES = ['object', 'array', 'string', 'number'] as const

/** Returns the first example that passes `isValid`, or the most detailed example if none does. */
export function jsonTemplate(document: SchemaDocument, isValid: (value: Json) => boolean): string {
  const example = (isDetailed: boolean, usesSamples: boolean) =>
    new Examples(document, isDetailed, usesSamples).of([document.root]) ?? null
  for (const isDetailed of [true, false]) {
    for (const usesSamples of [true, false]) {
      const value = example(isDetailed, usesSamples)
      if (isValid(value)) return printJson(value)
    }
  }
  return printJson(example(true, true))
}

/** The keywords of all schemas that apply to one value. */
class Rules {
  readonly #values = new Map<string, Json[]>()
  readonly groups = new Set<string>()

  add(name: string, value: Json): void {
    this.#values.set(name, [...this.all(name), value])
  }

  all(name: string): Json[] {
    return this.#values.get(name) ?? []
  }

  numbers(name: string): number[] {
    return this.all(name).flatMap(value => (value instanceof JsonNumber ? value.value : []))
  }

  /** The types that all schemas allow. Undefined if none names a type. */
  types(): Json[] | undefined {
    const lists = this.all('type').map(type => [type].flat() as Json[])
    const allows = (list: Json[], type: Json) => list.includes(type) || (type === 'integer' && list.includes('number'))
    return lists.length === 0 ? undefined : lists.flat().filter(type => lists.every(list => allows(list, type)))
  }
}

class Examples {
  readonly #document: SchemaDocument
  readonly #isDetailed: boolean
  /** Whether to use the schema's `examples` and `default`, which may be invalid. */
  readonly #usesSamples: boolean
  readonly #budget = new Budget('The template')
  /** The `$ref` targets currently being expanded. They are not expanded again, to stop infinite recursion. */
  readonly #open = new Set<Json>()
  #count = 0
  #depth = 0

  constructor(document: SchemaDocument, isDetailed: boolean, usesSamples: boolean) {
    this.#document = document
    this.#isDetailed = isDetailed
    this.#usesSamples = usesSamples
    this.#open.add(document.root)
  }

  /** Generates a value that satisfies all `schemas`, or undefined. Change `variant` to get a different value. */
  of(schemas: readonly Json[], variant = 0): Json | undefined {
    return this.#budget.nested(() => this.#choose(schemas, [], variant))
  }

  /** Picks a branch of each `anyOf` and `oneOf` that is not yet in `chosen`, then generates the value. */
  #choose(schemas: readonly Json[], chosen: readonly Json[], variant: number): Json | undefined {
    const rules = new Rules()
    const targets: Json[] = []
    const all = new Set(schemas)
    // Entries added during the iteration are visited too.
    for (const schema of all) {
      if (schema === false) return undefined
      if (!(schema instanceof Map)) continue
      this.#budget.spend(1 + schema.size + all.size / 16)
      for (const { name, value, group } of this.#document.keywords(schema)) {
        rules.add(name, value)
        rules.groups.add(group)
        if (name === 'allOf') for (const part of value as Json[]) all.add(part)
      }
      for (const name of ['examples', 'default']) if (schema.has(name)) rules.add(name, schema.get(name)!)
      const target = this.#document.target(schema)
      if (target === undefined) continue
      if (this.#open.has(target) && !all.has(target)) return undefined
      if (!this.#open.has(target)) targets.push(target)
      all.add(target)
    }
    const branches = [...rules.all('oneOf'), ...rules.all('anyOf')].find(list => !chosen.includes(list))
    if (branches !== undefined) {
      let fallback: null | undefined
      for (const branch of branches as Json[]) {
        const value = this.#budget.nested(() => this.#choose([...schemas, branch], [...chosen, branches], variant))
        if (value === null) fallback = null
        else if (value !== undefined) return value
      }
      return fallback
    }
    for (const target of targets) this.#open.add(target)
    this.#depth++
    const value = this.#value(rules, variant)
    this.#depth--
    for (const target of targets) this.#open.delete(target)
    return value
  }

  #value(rules: Rules, variant: number): Json | undefined {
    const isDetailed = this.#isDetailed && ++this.#count <= DETAILED_VALUES_MAX && this.#depth <= DETAILED_DEPTH_MAX
    const [constant] = rules.all('const')
    if (constant !== undefined) return this.#counted(constant)
    // Skip samples that are null or empty, because they do not show what the field holds.
    const sample = [
      ...rules.all('examples').flatMap(list => (Array.isArray(list) ? list : [])),
      ...rules.all('default'),
    ]
      .filter(one => one !== null && !((one instanceof Map || Array.isArray(one)) && one.keys().next().done))
      .at(variant)
    if (this.#usesSamples && sample !== undefined) return this.#counted(sample)
    const [values] = rules.all('enum') as Json[][]
    if (values !== undefined) {
      const value = values.filter(one => one !== null)[variant] ?? values[0]
      return value === undefined ? undefined : this.#counted(value)
    }
    const types = rules.types() ?? [IMPLIED_TYPES.find(type => rules.groups.has(type)) ?? 'string']
    for (const type of types) {
      const value = this.#typed(type, rules, isDetailed, variant)
      if (value !== undefined) return value
    }
    return types.includes('null') ? null : undefined
  }

  #typed(type: Json, rules: Rules, isDetailed: boolean, variant: number): Json | undefined {
    if (type === 'object') return this.#object(rules, isDetailed)
    if (type === 'array') return this.#array(rules, isDetailed)
    if (type === 'string') return this.#string(rules, variant)
    if (type === 'boolean') return variant % 2 === 1
    return type === 'null' ? undefined : numberExample(rules, type === 'integer', variant)
  }

  #object(rules: Rules, isDetailed: boolean): Json | undefined {
    const lists = rules.all('properties') as JsonMap[]
    const required = new Set(rules.all('required').flat() as string[])
    const object: JsonMap = new Map()
    const sizeMin = Math.max(0, ...rules.numbers('minProperties'))
    this.#budget.spend(sizeMin)
    const names = new Set([...lists.flatMap(list => [...list.keys()]), ...required])
    const isMap = isDetailed && lists.length === 0 && rules.all('additionalProperties').some(one => one instanceof Map)
    for (let index = 0; names.size < Math.max(sizeMin, Number(isMap)); index++) names.add(`key${index || ''}`)
    for (const name of names) {
      this.#budget.spend(1 + lists.length + name.length / 32)
      if (!isDetailed && !required.has(name) && object.size >= sizeMin) continue
      const named = lists.flatMap(list => memberOf(list, name) ?? [])
      const value = this.of(named.length > 0 ? named : rules.all('additionalProperties'))
      if (value !== undefined) object.set(name, value)
      else if (required.has(name)) return undefined
    }
    return object
  }

  #array(rules: Rules, isDetailed: boolean): Json | undefined {
    const tuple = ([...rules.all('prefixItems'), ...rules.all('items')].find(Array.isArray) ?? []) as Json[]
    const rest = [...rules.all('items').filter(one => !Array.isArray(one)), ...rules.all('additionalItems')]
    const contains = rules.all('contains')
    const sizeMin = Math.max(Math.min(contains.length, 1), ...rules.numbers('minItems'))
    const detailedSize = Math.min(Math.max(tuple.length, 1), ...rules.numbers('maxItems'))
    const items: Json[] = []
    while (items.length < Math.max(sizeMin, isDetailed ? detailedSize : 0)) {
      this.#budget.spend()
      const schemas = items.length < tuple.length ? [tuple[items.length]!] : rest
      const variant = rules.all('uniqueItems').includes(true) ? items.length : 0
      const item = this.of(items.length === 0 ? [...schemas, ...contains] : schemas, variant)
      if (item === undefined) break
      items.push(item)
    }
    return items.length < sizeMin ? undefined : items
  }

  #string(rules: Rules, variant: number): string {
    const lengthMin = Math.max(0, ...rules.numbers('minLength'))
    this.#budget.spend(lengthMin / 32)
    const [pattern] = rules.all('pattern') as string[]
    const formatted = FORMAT_EXAMPLES[String(rules.all('format')[0])]
    const text = pattern === undefined ? formatted : patternExample(pattern, lengthMin, this.#budget)
    return typeof text === 'string' ? text : String(variant || '').padEnd(lengthMin, 'x')
  }

  #counted(value: Json): Json {
    this.#budget.text(printJson(value))
    return value
  }
}

/** Generates an example number: zero if allowed, and otherwise the allowed number closest to zero. */
function numberExample(rules: Rules, isInteger: boolean, variant: number): JsonNumber {
  const [minimums, maximums] = [rules.numbers('minimum'), rules.numbers('maximum')]
  // In draft 4, `exclusiveMinimum: true` makes `minimum` exclusive, and likewise for the maximum.
  const exclusive = (name: string, limits: number[]) => (rules.all(name).includes(true) ? limits : rules.numbers(name))
  const above = Math.max(...exclusive('exclusiveMinimum', minimums))
  const below = Math.min(...exclusive('exclusiveMaximum', maximums))
  const [low, high] = [Math.max(above, ...minimums), Math.min(below, ...maximums)]
  const step = Math.abs(rules.numbers('multipleOf').find(one => !isInteger || Number.isInteger(one)) ?? 1)
  const start = Math.round(Math.min(Math.max(0, low), high) / step)
  const multiples = [variant, variant + 1, -variant, -variant - 1].map(add =>
    Number(((start + add) * step).toPrecision(15)),
  )
  const number = [...multiples, (low + high) / 2].find(one => one >= low && one <= high && one > above && one < below)
  return new JsonNumber(String(Number.isFinite(number) ? number : 0))
}

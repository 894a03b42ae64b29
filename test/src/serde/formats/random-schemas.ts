/** Random pairs of similar schemas. A few of them are invalid. */
import { SeededRandom } from '../../../support/random.js'

type Value = Record<string, unknown>

/** Choices that depend only on the seed and their place in the schema, so that one changed choice leaves the others. */
class Choices {
  readonly #own: SeededRandom
  readonly #noise: SeededRandom | undefined

  constructor(seed: number, noise?: SeededRandom) {
    this.#own = new SeededRandom(seed)
    this.#noise = noise
  }

  below(bound: number): number {
    const choice = this.#own.below(bound)
    return this.#noise?.below(12) === 0 ? this.#noise.below(bound) : choice
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!
  }

  fork(): Choices {
    return new Choices(this.#own.below(2 ** 31), this.#noise)
  }

  /** One of the items in one of `rarity` cases. */
  maybe<T>(rarity: number, ...items: T[]): T | undefined {
    return this.when(rarity, inner => inner.pick(items))
  }

  when<T>(rarity: number, make: (choices: Choices) => T): T | undefined {
    const inner = this.fork()
    return this.below(rarity) === 0 ? make(inner) : undefined
  }

  some<T>(names: string, make: (choices: Choices, name: string) => T): T[] {
    return names
      .split(' ')
      .map(name => this.when(2, inner => make(inner, name)))
      .filter(item => item !== undefined)
  }
}

/** A string that starts with = stands for a number with that spelling. */
const NUMBERS = ['=1.0', '=1.50', '=1e3', '=-0', '=-0.0', '=1E-7', '=0.00012', '=12345678.9', '=9007199254740993', 0, 7]
const ANNOTATIONS = [...NUMBERS, null, true, 'é\u001f\n"\\u001f/😀', { z: 1, a: [{ y: '=2.50', b: null }] }]

export function randomPair(type: 'AVRO' | 'JSON', seed: number): [string, string] {
  const text = (choices: Choices) =>
    JSON.stringify(type === 'AVRO' ? avro(choices, 'T', []) : jsonDocument(choices, seed % 4)).replace(
      /"=([^"]+)"/g,
      '$1',
    )
  return [text(new Choices(seed)), text(new Choices(seed, new SeededRandom(~seed)))]
}

function avro(c: Choices, name: string, known: string[], inUnion = false): unknown {
  const kinds = ['simple', 'simple', 'logical', 'enum', 'fixed', 'known', 'array', 'map', 'record', 'record', 'union']
  const kind = c.pick(name.length > 3 ? kinds.slice(0, 6) : kinds.slice(name === 'T' ? 7 : 0, inUnion ? -1 : undefined))
  const extras = {
    zeta: c.maybe<unknown>(8, ...ANNOTATIONS),
    alpha: c.maybe<unknown>(8, ...ANNOTATIONS),
    doc: c.maybe(5, '', 'text'),
  }
  const named = {
    ...extras,
    aliases: c.maybe(4, [`${name}2`, name], [`b.c.${name}`]),
    name: c.maybe(9, `${name}2`, `a.${name}`) ?? name,
    ...c.when(4, inner => ({ namespace: inner.pick(['a', 'b.c', '']) })),
    type: kind,
  }
  const decimal = { scale: c.maybe(2, 0, 2, 20), precision: c.pick([4, 12]), logicalType: 'decimal' }
  if (['enum', 'fixed', 'record'].includes(kind) && named.namespace && named.name === name)
    known.push(`${named.namespace}.${name}`)
  switch (kind) {
    case 'logical':
      return {
        ...extras,
        ...c.pick<Value>([decimal, { logicalType: c.pick(['date', 'timestamp-millis', 'uuid', 'other']) }]),
        type: c.pick(['int', 'long', 'bytes', 'string']),
      }
    case 'enum':
      return { ...named, default: c.maybe(4, 'A'), symbols: ['A', ...c.some('D C B', (_, symbol) => symbol)] }
    case 'fixed':
      return { ...named, ...c.maybe(3, decimal), size: c.pick([2, 16]) }
    case 'known':
      return c.pick(known) ?? 'null'
    case 'array':
    case 'map':
      return { ...extras, [kind === 'map' ? 'values' : 'items']: avro(c.fork(), `${name}e`, known), type: kind }
    case 'union':
      return c.some('u v w x', (inner, suffix) => avro(inner, name + suffix, known, true))
    case 'record':
      return {
        ...named,
        fields: c.some('a b c d', (inner, field) => avroField(inner, field, avro(inner.fork(), name + field, known))),
      }
    default:
      return c.pick(['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'])
  }
}

function avroField(c: Choices, name: string, type: unknown): Value {
  const defaults = /^(int|long|float|double)$/.test(String(type)) ? NUMBERS : [null, 'A', 'é€', [], {}, 1]
  return {
    note: c.maybe<unknown>(8, ...ANNOTATIONS),
    default: c.maybe<unknown>(3, ...defaults),
    aliases: c.maybe(5, [`${name}3`, `${name}2`]),
    order: c.maybe(8, 'ascending', 'DESCENDING', 'ignore'),
    doc: c.maybe(6, '', 'text'),
    type,
    name: c.maybe(12, `${name}4`) ?? name,
  }
}

const DRAFTS = [
  'http://json-schema.org/draft-04/schema#',
  undefined,
  'http://json-schema.org/draft-07/schema#',
  'https://json-schema.org/draft/2020-12/schema',
]

function jsonDocument(c: Choices, draft: number): Value {
  const shared = json(c.fork(), draft, 1, false)
  return {
    $schema: DRAFTS[draft],
    ...json(c.fork(), draft, 0, true),
    $defs: { shared },
    note: c.maybe<unknown>(2, ...ANNOTATIONS),
  }
}

function json(c: Choices, draft: number, depth: number, mayRefer: boolean): Value {
  const child = (inner: Choices) => json(inner, draft, depth + 1, mayRefer)
  const rest = (inner: Choices) => inner.maybe(2, false, false, true) ?? child(inner)
  const byName = (inner: Choices, names: string) =>
    Object.fromEntries(inner.some(names, (next, name) => [name, child(next)]))
  const limits = (...names: string[]) => Object.fromEntries(names.map(name => [name, c.maybe(4, 2, 3, 6)]))
  const names = (inner: Choices) => inner.some('a b c', (_, name) => name)
  const kinds = [
    'string',
    'number',
    'integer',
    'boolean',
    'enum',
    'empty',
    'reference',
    'array',
    'object',
    'object',
    'combined',
    'not',
  ]
  const kind = c.pick(depth > 1 ? kinds.slice(0, 7) : kinds.slice(depth === 0 ? 7 : 0))
  const typed = { type: c.pick([kind, kind, kind, kind, [kind, 'null'], undefined]), default: c.maybe(6, 1, null) }
  const isModern = draft === 3
  switch (kind) {
    case 'string':
      return {
        ...typed,
        ...limits('minLength', 'maxLength'),
        pattern: c.maybe(4, '^a', 'b$'),
        format: c.maybe(6, 'date'),
        ...c.when(6, inner => ({ enum: names(inner) })),
      }
    case 'number':
    case 'integer':
      return {
        ...typed,
        ...limits('minimum', 'maximum', 'multipleOf'),
        exclusiveMinimum: c.maybe<unknown>(5, ...(draft === 0 ? [false] : [1, 2])),
      }
    case 'enum':
      return c.pick([{ enum: names(c) }, { const: c.pick(['a', 1]) }])
    case 'empty':
    case 'reference':
      return kind === 'reference' && mayRefer ? { $ref: '#/$defs/shared', default: typed.default } : {}
    case 'array': {
      const tuple = c.when(2, inner => ({
        [isModern ? 'prefixItems' : 'items']: inner.some('0 1 2', child),
        [isModern ? 'items' : 'additionalItems']: inner.when(2, rest),
      }))
      return {
        ...typed,
        ...limits('minItems', 'maxItems'),
        uniqueItems: c.maybe(4, true, false),
        items: c.when(2, child),
        ...tuple,
      }
    }
    case 'object':
      return {
        ...typed,
        ...limits('minProperties', 'maxProperties'),
        properties: byName(c, 'a b c'),
        required: c.when(2, names),
        additionalProperties: c.when(2, rest),
        patternProperties: c.when(4, inner => byName(inner, '^a b$')),
        ...c.when(4, inner => ({ [isModern ? 'dependentRequired' : 'dependencies']: { d: names(inner) } })),
        ...c.when(6, inner => ({ [isModern ? 'dependentSchemas' : 'dependencies']: byName(inner, 'd') })),
      }
    case 'combined':
      return { [c.pick(['allOf', 'anyOf', 'oneOf'])]: [child(c.fork()), ...c.some('1 2 3', child)] }
    case 'not':
      return { not: child(c) }
    default:
      return typed
  }
}

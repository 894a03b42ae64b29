import { formatSteps, json } from './step.js'

const TEXT = { type: 'string' }
const NUMBER = { type: 'number' }
const DRAFT_2020 = 'https://json-schema.org/draft/2020-12/schema'
const typed = (type: string, ...variants: readonly object[]) => variants.map(variant => json({ type, ...variant }))
const tree = (value: object) => json({ type: 'object', properties: { value, next: { $ref: '#' } } })

export const jsonSteps = formatSteps('json', {
  texts: {
    empty: json({}),
    boolean: json(true),
    order: json({ type: 'object', required: ['b', 'a'], properties: { b: TEXT, a: NUMBER }, description: 'é\n' }),
    numbers: { schemaType: 'JSON', schema: '{ "minimum": 1.50, "maximum": 9223372036854775807, "multipleOf": 1e2 }' },
    'numeric-keys': { schemaType: 'JSON', schema: '{"properties":{"b":{},"10":{},"2":{},"__proto__":{}}}' },
    'draft-4': json({ $schema: 'http://json-schema.org/draft-04/schema#', minimum: 1, exclusiveMinimum: true }),
    'draft-2020': json({ $schema: DRAFT_2020, $defs: { a: TEXT }, prefixItems: [{ $ref: '#/$defs/a' }] }),
    lookahead: json({ type: 'string', pattern: '^(?!a).*$' }),
    'unknown-type': json({ type: 'text' }),
    'bad-required': json({ type: 'object', required: 'a' }),
    'bad-pointer': json({ $ref: '#/definitions/missing' }),
    'bad-pattern': json({ type: 'string', pattern: '(' }),
    truncated: { schemaType: 'JSON', schema: '{"type":' },
  },
  families: {
    type: [NUMBER, { type: 'integer' }, { type: ['number', 'null'] }, {}, false].map(json),
    string: typed('string', { maxLength: 9 }, { maxLength: 5 }, { minLength: 1 }, { pattern: '^a' }),
    number: typed('number', { minimum: 0 }, { exclusiveMaximum: 5 }, { multipleOf: 2 }, { multipleOf: 4 }),
    choice: [{ enum: ['a', 'b'] }, { enum: ['a'] }, { const: 'a' }, { ...TEXT, enum: ['a', 'b'] }].map(json),
    object: typed(
      'object',
      { properties: { a: TEXT } },
      { properties: { a: TEXT, b: NUMBER } },
      { properties: { a: TEXT }, required: ['a'] },
      { properties: { a: TEXT }, additionalProperties: false },
      { properties: { a: TEXT }, additionalProperties: NUMBER },
      { patternProperties: { '^a': TEXT }, additionalProperties: false },
    ),
    dependency: typed('object', {}, { dependencies: { a: ['b'] } }, { dependencies: { a: { required: ['b'] } } }),
    array: typed(
      'array',
      { items: TEXT },
      { items: TEXT, uniqueItems: true },
      { items: [TEXT, NUMBER] },
      { items: [TEXT], additionalItems: false },
    ),
    combined: [{ oneOf: [TEXT, NUMBER] }, { anyOf: [NUMBER, TEXT] }, { allOf: [TEXT] }, TEXT, { not: TEXT }].map(json),
    modern: typed(
      'array',
      ...[{}, { items: false }, { minItems: 1 }].map(more => ({ $schema: DRAFT_2020, prefixItems: [TEXT], ...more })),
    ),
    recursive: [tree(NUMBER), tree({ type: 'integer' })],
  },
})

import { avro, formatSteps, record } from './step.js'

const field = (type: unknown, more = {}) => record('R', { name: 'a', type, ...more })
const choice = (symbols: readonly string[], more = {}) => avro({ type: 'enum', name: 'E', symbols, ...more })
const fixed = (name: string, size: number, more = {}) => avro({ type: 'fixed', name, size, ...more })
const list = (type: string) => record('Node', { name: 'next', type: ['null', 'Node'] }, { name: 'value', type })

export const avroSteps = formatSteps('avro', {
  texts: {
    wrapped: avro({ type: 'long' }),
    logical: avro({ scale: 2, precision: 9, logicalType: 'decimal', type: 'bytes' }),
    attributes: avro({
      z: { b: 1, a: 2 },
      aliases: ['Z', 'x.A'],
      fields: [{ y: 1, order: 'descending', aliases: ['c', 'b'], default: 1, doc: 'é\n"', type: 'int', name: 'a' }],
      doc: 'text',
      name: 'a.b.R',
      type: 'record',
    }),
    namespaces: record(
      'a.R',
      { name: 'x', type: { type: 'fixed', name: 'a.F', size: 1 } },
      { name: 'y', type: 'a.F' },
      { name: 'z', type: { type: 'enum', name: 'E', namespace: '', symbols: ['A'] } },
    ),
    long: { schema: field('long', { default: 0 }).schema.replace(':0', ':9223372036854775807') },
    double: { schema: field('double', { default: 0 }).schema.replace(':0', ':1e10') },
    comment: { schema: '/* text */ "float"' },
    error: avro({ type: 'error', name: 'Failure', fields: [] }),
    'wrong-default': field('int', { default: 'one' }),
    'union-default': field(['string', 'null'], { default: null }),
    'unknown-type': field('Missing'),
    'no-fields': avro({ type: 'record', name: 'R' }),
    'bad-name': record('1st'),
    'bad-namespace': record('a-b.R'),
    'same-field': record('R', { name: 'a', type: 'int' }, { name: 'a', type: 'int' }),
    'same-symbol': choice(['A', 'A']),
    'same-branch': avro(['int', 'int']),
    'nested-union': avro([['int']]),
    truncated: { schema: '{"type":' },
  },
  families: {
    primitive: ['long', 'int', 'float', 'string', 'bytes'].map(avro),
    union: [['null', 'int'], 'int', ['long', 'null'], ['null', 'int', 'string']].map(avro),
    field: [record('R'), field('int'), field('int', { default: 1 }), field('int', { name: 'b', aliases: ['a'] })],
    choice: [choice(['A', 'B']), choice(['A']), choice(['A'], { default: 'A' })],
    fixed: [fixed('F', 1), fixed('F', 2), fixed('x.F', 1), fixed('G', 1, { aliases: ['F'] })],
    collection: [
      { type: 'array', items: 'long' },
      { type: 'array', items: 'int' },
      { type: 'map', values: 'int' },
    ].map(avro),
    recursive: [list('long'), list('int')],
  },
})

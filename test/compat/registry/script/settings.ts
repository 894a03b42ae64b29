import {
  avro,
  get,
  getEach,
  grown,
  json,
  lookUp,
  post,
  put,
  record,
  register,
  remove,
  type Step,
  setLevel,
  testAgainst,
} from './step.js'

const LEVELS = ['NONE', ...['BACKWARD', 'FORWARD', 'FULL'].flatMap(level => [level, `${level}_TRANSITIVE`])]
const withField = (type: string, more = {}) => record('Level', { name: 'a', type, ...more })

export const levels: readonly Step[] = LEVELS.flatMap(level => {
  const subject = `level-${level}`
  // Together, these candidates tell all seven levels apart.
  const candidates = [withField('long', { default: 0 }), withField('int'), record('Level'), avro('int')]
  return [
    setLevel(subject, 'NONE'),
    register(subject, withField('int')),
    register(subject, record('Level', { name: 'b', type: 'int', default: 0 })),
    setLevel(subject, level),
    get(`/config/${subject}`),
    ...candidates.map(body => post(`/compatibility/subjects/${subject}/versions`, body)),
    testAgainst(subject, 1, withField('long'), '?verbose=true'),
    register(subject, withField('string', { default: '' })),
  ]
})

export const configs: readonly Step[] = [
  ...[...LEVELS, 'full', 'SIDEWAYS'].flatMap(compatibility => [put('/config', { compatibility }), get('/config')]),
  ...getEach('/config/set', ['', '?defaultToGlobal=true']),
  register('set', avro('int')),
  register('set', avro('long')),
  remove('/config'),
  get('/config'),
  register('set', avro('long')),
  remove('/config/set'),
  ...[{ normalize: true }, { compatibility: 'NONE' }, {}, { validateFields: true }, { normalize: null }, ''].flatMap(
    body => [put('/config/set', body), ...getEach('/config/set', ['', '?defaultToGlobal=true'])],
  ),
  register('set', json({ type: 'null' })),
  remove('/config/set'),
  get('/config/set'),
  ...['latest', 1, 0].map(version => testAgainst('unknown', version, avro('int'))),
  post('/compatibility/subjects/unknown/versions?verbose=true', avro('int')),
  testAgainst('set', 9, avro('int')),
  testAgainst('set', 'latest', avro('int'), '?verbose=true'),
  put('/config/nickname', { alias: 'set' }),
  ...getEach('/', ['config/nickname', 'subjects/nickname/versions/1', 'schemas?subjectPrefix=set&aliases=true']),
  lookUp('nickname', avro('int')),
  put('/config/normal', { normalize: true }),
  register('normal', json({ type: 'string', title: 'a' })),
  register('normal', json({ title: 'a', type: 'string' })),
  lookUp('normal', json({ type: 'string', title: 'a' })),
]

const setMode = (subject: string, mode: string) => put(`/mode/${subject}`, { mode })
const imported = (count: number, fields: object) => register('imported', { ...grown('Imported', count), ...fields })

export const modes: readonly Step[] = [
  ...getEach('/mode/frozen', ['', '?defaultToGlobal=true']),
  remove('/mode/frozen'),
  register('frozen', grown('Frozen', 1)),
  ...['SOMETIMES', 'IMPORT', 'readonly'].map(mode => setMode('frozen', mode)),
  get('/mode/frozen'),
  ...[1, 2].map(count => register('frozen', grown('Frozen', count))),
  remove('/subjects/frozen'),
  remove('/subjects/frozen/versions/1'),
  setLevel('frozen', 'NONE'),
  remove('/mode/frozen'),
  setMode('frozen', 'READWRITE'),
  ...['IMPORT', 'READONLY', 'READONLY_OVERRIDE', 'READWRITE'].flatMap((mode, index) => [
    put('/mode', { mode }),
    ...getEach('/mode', ['', '/frozen', '/frozen?defaultToGlobal=true']),
    ...['frozen', 'thawed'].map(subject => register(subject, grown('Frozen', index + 2))),
  ]),
  imported(1, { id: 1000, version: 5 }),
  setMode('imported', 'IMPORT'),
  imported(1, {}),
  imported(1, { id: 1000, version: 5 }),
  imported(1, { id: 1000, version: 5 }),
  imported(2, { id: 1000, version: 6 }),
  imported(2, { id: 900, version: 2 }),
  imported(3, { id: 1001 }),
  register('imported', { ...avro('double'), id: 1002, version: 9 }),
  ...getEach('/subjects/imported/versions', ['', '/latest']),
  setMode('imported', 'READWRITE'),
  register('after-import', grown('Imported', 4)),
  ...[5, 2, -1].map((version, index) => register('after-import', { ...grown('Imported', 5 + index), version })),
  setMode('thawed?force=true', 'IMPORT'),
  get('/subjects/thawed/versions'),
  remove('/subjects/thawed'),
  get('/mode/thawed'),
  setMode('frozen', 'READONLY'),
]

export const contexts: readonly Step[] = [
  ...[1, 2].map(count => register(':.eu:places', grown('Place', count))),
  post('/contexts/.us/subjects/places/versions', grown('Place', 2)),
  register(':.:places', grown('Place', 2)),
  ...getEach('/contexts', ['', '?offset=1&limit=1', '/:.:/subjects/places/versions/1']),
  ...getEach('/contexts/.eu/', [
    'subjects',
    'subjects/places/versions/1',
    'schemas/ids/1',
    'schemas',
    'config',
    'mode',
  ]),
  ...getEach('/subjects?subjectPrefix=', [':.eu:', ':*:places', 'places', ':.none:']),
  ...getEach('/schemas/ids/1', ['?subject=:.eu:', '?subject=:.us:places', '?subject=places', '?subject=:.none:']),
  ...getEach('/schemas/ids/1', ['/subjects?subject=:.eu:', '/versions?subject=:.us:']),
  ...getEach('/schemas', ['?subjectPrefix=:*:places', '/guids/{guid}/ids']),
  lookUp('places', grown('Place', 1)),
  setLevel(':.eu:', 'NONE'),
  ...getEach('/config/', [
    ':.eu:',
    ':.eu:places',
    ':.eu:places?defaultToGlobal=true',
    ':.us:places?defaultToGlobal=true',
  ]),
  ...['eu', 'us'].map(context => register(`:.${context}:places`, avro('int'))),
  register(':.eu:trips', { ...avro(['Place']), references: [{ name: 'Place', subject: 'places', version: 1 }] }),
  get('/subjects/:.eu:places/versions/1/referencedby'),
  get('/subjects/trips/versions/1'),
  remove('/subjects/:.eu:places'),
  setMode(':.us:', 'READONLY'),
  register(':.us:places', grown('Place', 3)),
  remove('/mode/:.us:'),
  remove('/contexts/.us/subjects/places'),
  remove('/subjects/:.us:places?permanent=true'),
  get('/contexts'),
  setMode(':.new:', 'IMPORT'),
  register(':.new:places', { ...avro('int'), id: 7, version: 3 }),
]

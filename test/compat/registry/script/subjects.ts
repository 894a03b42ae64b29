import {
  avro,
  get,
  getEach,
  grown,
  json,
  lookUp,
  post,
  protobuf,
  put,
  register,
  remove,
  type Step,
  setLevel,
  testAgainst,
} from './step.js'

const PAGES = ['?limit=1', '?offset=1', '?offset=1&limit=1', '?offset=99', '?limit=0', '?limit=-1']
const DELETED = ['', '?deleted=true', '?deletedOnly=true']
const user = (count: number) => grown('User', count)
const old = (count: number) => grown('Old', count)

export const subjects: readonly Step[] = [
  ...getEach('/', ['', 'subjects', 'schemas', 'schemas/types', 'contexts', 'config', 'mode']),
  ...getEach('/subjects/users/versions', ['', '/1', '/latest', '/1/schema', '/1/referencedby']),
  ...getEach('/schemas/ids/1', ['', '/schema', '/subjects', '/versions']),
  lookUp('users', user(1)),
  ...[1, 1, 2, 3, 1].map(count => register('users', user(count))),
  register('users', { schema: JSON.stringify(JSON.parse(user(2).schema), null, 2), schemaType: 'AVRO' }),
  register('users-copy', user(2)),
  ...getEach('/schemas/ids/{id}', ['', '/schema', '/subjects', '/versions', '?fetchMaxId=true']),
  ...getEach('/schemas/ids/{id}', ['?subject=users', '?subject=unknown', '/subjects?limit=1', '/versions?offset=1']),
  ...getEach('/schemas/guids/', ['{guid}', '{guid}/ids', '00000000-0000-0000-0000-000000000000']),
  ...getEach('/schemas/ids/', ['0', '-1', 'one', '2147483648']),
  ...getEach('/subjects/users/versions/', ['', '1', 'latest', '-1', '4', '0', '-2', 'one', '2147483648', 'LATEST']),
  ...getEach('/subjects/users/versions/', ['2/schema', 'latest/schema', '9/schema', '1/referencedby']),
  ...[1, 3, 4].map(count => lookUp('users', user(count))),
  ...[json({ type: 'string' }), protobuf('message Note { string text = 1; }')].flatMap(body => [
    register(`notes-${body.schemaType}`, body),
    lookUp(`notes-${body.schemaType}`, body),
    ...getEach('/schemas/ids/{id}', ['', '/schema', '?format=serialized']),
    ...getEach(`/subjects/notes-${body.schemaType}/versions/1`, ['', '/schema', '?format=serialized']),
    register('users', body),
    lookUp('users', body),
  ]),
  ...['a/b.proto', 'with space', 'größe-注文', 'a+b', 'a:b', '__proto__', 'Users']
    .map(encodeURIComponent)
    .flatMap(name => [register(name, avro('string')), get(`/subjects/${name}/versions/1`)]),
  ...getEach('/subjects', ['', '/', '?subjectPrefix=users', '?subjectPrefix=', '?subjectPrefix=none', ...PAGES]),
  ...getEach('/subjects/users/versions', PAGES),
  ...getEach('/schemas', ['', '?subjectPrefix=users', '?subjectPrefix=users&latestOnly=true', '?offset=2&limit=2']),
]

export const deletion: readonly Step[] = [
  ...['', '?permanent=true', '/versions/1', '/versions/latest'].map(ending => remove(`/subjects/old${ending}`)),
  ...[1, 2, 3].map(count => register('old', old(count))),
  ...['9', '0', '3?permanent=true', '3', '3'].map(ending => remove(`/subjects/old/versions/${ending}`)),
  ...getEach('/subjects/old/versions', [...DELETED, '/3', '/3?deleted=true', '/latest', '/latest?deleted=true']),
  ...getEach('/schemas/ids/{id}', ['', '/subjects', '/subjects?deleted=true', '/versions', '/versions?deleted=true']),
  ...getEach('/schemas?subjectPrefix=old', ['', '&deleted=true', '&deleted=true&latestOnly=true']),
  lookUp('old', old(3)),
  lookUp('old', old(3), '?deleted=true'),
  testAgainst('old', 3, old(4)),
  register('old', old(3)),
  ...getEach('/subjects/old/versions', DELETED),
  ...['latest', '4?permanent=true', '4?permanent=true'].map(ending => remove(`/subjects/old/versions/${ending}`)),
  get('/schemas/ids/{id}'),
  register('old', old(4)),
  setLevel('old', 'FULL'),
  ...['?permanent=true', '', ''].map(query => remove(`/subjects/old${query}`)),
  get('/config/old'),
  ...getEach('/subjects', DELETED),
  ...getEach('/subjects/old/versions', [...DELETED, '/latest', '/1', '/1/schema?deleted=true']),
  lookUp('old', old(1)),
  register('old', avro('boolean')),
  ...['', '?permanent=true', '?permanent=true'].map(query => remove(`/subjects/old${query}`)),
  get('/schemas/ids/{id}'),
  get('/subjects/old/versions?deleted=true'),
  ...[5, 6].map(count => register('old', old(count))),
  remove('/subjects/old/versions/1'),
  // A schema stays as long as another subject has it.
  register('old-copy', old(6)),
  setLevel('old-copy', 'NONE'),
  remove('/subjects/old-copy/versions/1'),
  get('/config/old-copy'),
  remove('/subjects/old-copy/versions/1?permanent=true'),
  ...getEach('/schemas/ids/{id}', ['', '/versions?deleted=true']),
  register('old-hidden', old(7)),
  remove('/subjects/old-hidden'),
]

const MEDIA_TYPES = [
  'application/vnd.schemaregistry.v1+json',
  'application/vnd.schemaregistry+json',
  'application/json',
  'application/json; charset=utf-8',
  'application/octet-stream',
  'text/plain',
]

export const http: readonly Step[] = [
  ...MEDIA_TYPES.map(type => ({ ...register('http', avro('string')), headers: { 'content-type': type } })),
  ...[...MEDIA_TYPES, '*/*', 'application/*', 'text/html, application/json;q=0.5'].map(accept => ({
    ...get('/subjects/http/versions'),
    headers: { accept },
  })),
  ...['', '{', '[]', 'null', {}, { schema: '' }, { schema: null }, { schema: {} }].map(body =>
    register('http-bad', body),
  ),
  ...[{ schemaType: 'XML' }, { schemaType: null }, { references: null }, { references: 1 }, { unknown: 1 }].map(
    fields => register('http', { ...avro('string'), ...fields }),
  ),
  ...['', {}, { schema: '{' }].flatMap(body => [lookUp('http', body), testAgainst('http', 1, body)]),
  ...['__GLOBAL', '__EMPTY', 'a%01b'].map(subject => register(subject, avro('string'))),
  ...getEach('/', ['unknown', 'subjects/http', 'subjects?limit=many', 'subjects/http/versions?deleted=maybe']),
  put('/subjects', {}),
  remove('/schemas/ids/1'),
  post('/', {}),
]

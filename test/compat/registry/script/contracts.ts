import { avro, get, getEach, grown, json, lookUp, post, protobuf, put, register, type Step } from './step.js'

const owned = (properties: object) => ({ metadata: { properties } })
const deal = (count: number, fields = {}) => ({ ...grown('Deal', count), ...fields })
const RULE = { name: 'positive', kind: 'CONDITION', mode: 'WRITE', type: 'CEL', expr: 'message.f0 > 0' }
const TAGGED = {
  avro: [grown('Tagged', 1), 'Tagged.f0'],
  json: [json({ type: 'object', properties: { f0: { type: 'string' } } }), 'object.f0'],
  protobuf: [protobuf('package p; message Tagged { int32 f0 = 1; }'), 'Tagged.f0'],
} as const

export const metadata: readonly Step[] = [
  register('deals', deal(1, owned({ team: 'sales', area: 'north' }))),
  get('/schemas/ids/{id}'),
  register('deals', deal(1, owned({ area: 'north', team: 'sales' }))),
  lookUp('deals', deal(1)),
  lookUp('deals', deal(1, owned({ team: 'other' }))),
  register('deals', deal(2)),
  register('deals', owned({ team: 'billing' })),
  register('deals', deal(2, { metadata: { tags: { '**.f0': ['PII', 'A'] } } })),
  ...getEach('/subjects/deals/metadata?key=team&value=', ['sales', 'billing', 'none', 'sales&key=area&value=north']),
  put('/config/merged', {
    defaultMetadata: { properties: { a: 'default', b: 'default' } },
    overrideMetadata: { properties: { c: 'override' } },
  }),
  get('/config/merged'),
  register('merged', deal(1, owned({ b: 'own', c: 'own' }))),
  register('merged', deal(1, owned({ b: 'own', c: 'own' }))),
  put('/config/grouped', { compatibility: 'BACKWARD', compatibilityGroup: 'major' }),
  register('grouped', deal(1, owned({ major: '1' }))),
  ...['1', '2'].map(major => register('grouped', { ...avro('int'), ...owned({ major }) })),
  ...['1', '5', '2'].map(version => register('numbered', deal(1, owned({ 'confluent:version': version })))),
  put('/config/reserved', { validateFields: true }),
  ...[1, 2].map(count => register('reserved', deal(count, owned({ 'confluent:reserved': 'f1' })))),
]

/** Has its own context, so that a registry without this feature gives the same ids to later schemas. */
export const tags: readonly Step[] = Object.entries(TAGGED).flatMap(([format, [body, entityPath]]) => {
  const subject = `:.tags-${format}:tagged`
  const change = [{ schemaEntity: { entityPath, entityType: 'sr_field' }, tags: ['PII'] }]
  return [
    register(subject, body),
    post(`/subjects/${subject}/versions/1/tags`, { newVersion: 2, tagsToAdd: change }),
    get(`/subjects/${subject}/versions/latest?findTags=PII`),
    post(`/subjects/${subject}/versions/2/tags`, { newVersion: 3, tagsToRemove: change }),
  ]
})

export const rules: readonly Step[] = [
  register(':.rules:deals', deal(1, { ruleSet: { domainRules: [RULE] } })),
  get('/subjects/:.rules:deals/versions/1'),
  register(':.rules:deals', deal(2, { ruleSet: { domainRules: [RULE, RULE] } })),
  register(':.rules:deals', deal(2, { ruleSet: { migrationRules: [RULE] } })),
  register(':.rules:deals', deal(2, { ruleSet: { domainRules: [{ ...RULE, name: 'not a name' }] } })),
  put('/config/:.rules:deals', { defaultRuleSet: { domainRules: [RULE] } }),
]

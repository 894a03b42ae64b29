/** Generates config/seed.schema.json, with which editors complete and check seed files. */
import { COMPATIBILITY_LEVELS } from '#src/config/broker-options/registry.js'
import { readOnlyNames } from '#src/config/layers.js'
import { optionsOf } from '#src/config/options.js'
import { IP_QUOTAS, QUOTAS } from '#src/kafka-client/admin/quotas.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { SCHEMA_TYPES } from '#src/serde/formats/format.js'

const about = (description: string, schema: object) => ({ description, ...schema })
const fields = (properties: object, others: object = {}) => ({
  type: 'object',
  properties,
  additionalProperties: false,
  ...others,
})
const mapOf = (additionalProperties: object) => ({ type: ['object', 'null'], additionalProperties })
const listOf = (items: object) => ({ type: ['array', 'null'], items })
const oneOrMore = (item: object) => ({ anyOf: [item, { type: 'array', items: item }] })
const each = (names: readonly string[], schema: object) => Object.fromEntries(names.map(name => [name, schema]))

/** YAML reads an unquoted name such as 007 as a number, which Ottla takes as it is written. */
const TEXT = { type: ['string', 'number', 'boolean'] }
const COUNT = { type: ['integer', 'string'], minimum: 1, pattern: '^[1-9][0-9]*$' }
const FLAG = { enum: [true, false, 'true', 'false'] }
const OPERATIONS =
  'all read write create delete alter describe clusterAction describeConfigs alterConfigs idempotentWrite'
const RESOURCES = { ...each(['topic', 'group', 'transactionalId'], TEXT), cluster: FLAG }
const OWNERS = each(['user', 'client', 'ip'], TEXT)

function configs(scope: 'topic' | 'group' | 'broker') {
  const isDynamic = (name: string) => scope !== 'broker' || readOnlyNames(new Map([[name, '']])).length === 0
  const options = Object.entries(optionsOf(scope)).filter(([name]) => isDynamic(name))
  const properties = Object.fromEntries(options.map(([name, option]) => [name, about(option.doc, TEXT)]))
  return fields(properties, {
    type: ['object', 'null'],
    ...(scope === 'broker' && { patternProperties: { '^listener\\.name\\.': TEXT } }),
  })
}

export function seedSchema(): object {
  const topic = fields({
    partitions: about("Default: the cluster's num.partitions.", COUNT),
    replicationFactor: about("Leave it out, so that the file fits a test broker too. Default: the cluster's.", COUNT),
    config: configs('topic'),
  })
  const reference = fields({ name: TEXT, subject: TEXT, version: COUNT }, { required: ['name', 'subject'] })
  const details = {
    file: about('The path of an .avsc, .proto or .json file, relative to this file.', TEXT),
    schema: about('The schema, as text or as an object.', {}),
    type: { enum: SCHEMA_TYPES },
    importPaths: listOf(TEXT),
    references: listOf(reference),
    force: about('Registers this version even if it is incompatible with the earlier ones.', FLAG),
  }
  const isLongForm = { type: 'object', anyOf: ['file', 'schema', 'versions'].map(name => ({ required: [name] })) }
  const withLongForm = (longForm: object) => ({ anyOf: [{ allOf: [isLongForm, longForm] }, { not: isLongForm }] })
  const subject = fields({
    ...details,
    versions: about('Several versions, oldest first.', listOf(withLongForm(fields(details)))),
    compatibility: { type: 'string', examples: COMPATIBILITY_LEVELS.map(level => level.toUpperCase()) },
  })
  const user = fields({
    env: about('The environment variable that has the password.', TEXT),
    file: about('The file that has the password.', TEXT),
    password: TEXT,
    mechanism: about('Default: both.', { enum: SCRAM_MECHANISMS.map(({ name }) => name) }),
  })
  const operations = oneOrMore({ type: 'string', examples: OPERATIONS.split(' ') })
  const rule = fields(
    { user: TEXT, allow: operations, deny: operations, ...RESOURCES, host: TEXT, force: FLAG },
    { required: ['user'] },
  )
  const ownedBy = (names: object) =>
    oneOrMore({ anyOf: [{ const: '*' }, fields(names, { minProperties: 1, maxProperties: 1 })] })
  const owns = fields({
    ...each(['topics', 'schemas', 'groups', 'config', 'users'], oneOrMore(TEXT)),
    acls: ownedBy({ user: TEXT, ...RESOURCES }),
    quotas: ownedBy(OWNERS),
  })
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'A file for `ottla apply` and for seeds',
    ...fields({
      $schema: TEXT,
      topics: about('Each topic with its number of partitions, or its settings.', {
        anyOf: [mapOf({ anyOf: [COUNT, topic, { type: 'null' }] }), listOf(TEXT)],
      }),
      schemas: about('Each subject with a path, a schema, or a list of versions.', mapOf(withLongForm(subject))),
      records: about(
        'The records of each topic. `ottla apply` skips them.',
        mapOf({ type: ['array', 'object', 'null'] }),
      ),
      groups: about('Group configs.', mapOf(fields({ config: configs('group') }, { type: ['object', 'null'] }))),
      config: about('Cluster-wide broker configs.', configs('broker')),
      users: about('SCRAM users with their passwords.', mapOf({ anyOf: [user, TEXT] })),
      acls: about("Rules that allow or deny. A final '*' makes a name a prefix.", listOf(rule)),
      quotas: about(
        'Client quotas.',
        listOf(fields({ ...OWNERS, ...each([...QUOTAS, ...IP_QUOTAS], TEXT), force: FLAG })),
      ),
      owns: about("What `ottla apply --prune` may remove. A final '*' makes a prefix, and '!' an exception.", owns),
    }),
  }
}

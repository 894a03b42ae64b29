/** kafka-configs: its entities, and --describe. */

import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { groupBy, sortedBy } from '../../../base/lists.js'
import { formatDouble } from '../../../config/java-text.js'
import { RESOURCE_TYPES } from '../../../kafka-client/admin/configs.js'
import { groupNames } from '../../../kafka-client/admin/groups.js'
import { allQuotas } from '../../../kafka-client/admin/quotas.js'
import { credentials } from '../../../kafka-client/admin/users.js'
import type { Client } from '../../../kafka-client/client.js'
import { checked, usage } from '../../../kafka-client/failure.js'
import { findTopics } from '../../../kafka-client/partitions.js'
import { printable } from '../../../runtime/text.js'
import { alter, type Entity, type EntityType } from './alter-configs.js'
import type { Tool, ToolArguments } from './tool.js'

/** Kafka's names for the sources of a config, by their codes. */
const SOURCES = [
  'UNKNOWN',
  'DYNAMIC_TOPIC_CONFIG',
  'DYNAMIC_BROKER_CONFIG',
  'DYNAMIC_DEFAULT_BROKER_CONFIG',
  'STATIC_BROKER_CONFIG',
  'DEFAULT_CONFIG',
  'DYNAMIC_BROKER_LOGGER_CONFIG',
  'DYNAMIC_CLIENT_METRICS_CONFIG',
  'DYNAMIC_GROUP_CONFIG',
]

const RESOURCES = ['topic', 'broker', 'group'] as const
/** The entities that have quotas, with their names in the protocol and in the output. */
const QUOTA_OWNERS = {
  user: { key: 'user', label: 'user-principal' },
  client: { key: 'client-id', label: 'client-id' },
  ip: { key: 'ip', label: 'ip' },
} as const
const TYPES: readonly EntityType[] = [...RESOURCES, 'user', 'client', 'ip']
const DEFAULTS_FLAGS = ['broker-defaults', 'user-defaults', 'client-defaults', 'ip-defaults']

export const kafkaConfigs: Tool = {
  options: {
    flags: ['describe', 'all', 'alter', 'force', 'entity-default', ...DEFAULTS_FLAGS],
    values: ['bootstrap-controller', 'add-config-file', 'entity-type', 'entity-name', ...TYPES],
    secrets: ['add-config', 'delete-config'],
  },
  supported: '--describe and --alter',
  instead: 'ottla configs',
  taskOf: args => {
    args.expectOperands()
    args.expectNoneWith('describe', 'add-config', 'add-config-file', 'delete-config')
    const action = args.action('describe', 'alter')
    const entities = entitiesOf(args)
    if (action === 'alter') return alter(args, entities)
    const quotaOwners = entities.filter((one): one is Entity<keyof typeof QUOTA_OWNERS> => one.type in QUOTA_OWNERS)
    if (quotaOwners.length === entities.length) return { run: client => quotaLines(client, quotaOwners) }
    return { run: client => resourceLines(client, entities[0] as Entity<(typeof RESOURCES)[number]>, args) }
  },
}

function entitiesOf(args: ToolArguments): Entity[] {
  const names = args.all('entity-name', 'entity-default')
  const listed = args.all('entity-type').map((plural, index) => {
    const type = TYPES.find(one => `${one}s` === plural)
    if (type === undefined) throw usage(`--entity-type ${plural} is not supported`)
    return { type, name: names[index] }
  })
  const flagged = TYPES.flatMap(type => args.all(type, `${type}-defaults`).map(name => ({ type, name })))
  if (listed.length + flagged.length === 0 || names.length > listed.length) throw usage('--entity-type is missing')
  const entities = [...listed, ...flagged]
  const types = entities.map(({ type }) => type).sort()
  if (types.length > 1 && types.join() !== 'client,user') throw usage('only one user and one client can be combined')
  return entities
}

async function resourceLines(client: Client, { type, name }: Entity<(typeof RESOURCES)[number]>, args: ToolArguments) {
  // A controller lists no topics, brokers or groups, and answers only for itself.
  const isController = args.has('bootstrap-controller')
  if (isController && name === undefined) throw usage('--bootstrap-controller needs --entity-name or --entity-default')
  const existing = isController ? [name!] : await namesOf(client, type)
  if (name !== undefined && type !== 'group' && !existing.includes(name)) {
    return [printable(`The ${type} '${name}' doesn't exist and doesn't have dynamic config.`)]
  }

  const lines: string[] = []
  for (const resourceName of name === undefined ? existing : [name]) {
    const resources = [{ resourceType: RESOURCE_TYPES[type], resourceName, configurationKeys: null }]
    const request = { resources, includeSynonyms: true }
    const { results } = await (type === 'broker' && resourceName !== '' && !isController
      ? client.toBroker(Number(resourceName), DescribeConfigs, request)
      : client.toAny(DescribeConfigs, request))
    const { configs } = checked(results[0]!, `${type} ${resourceName}`)

    const isDefault = resourceName === ''
    const ownSource = isDefault ? 'DYNAMIC_DEFAULT_BROKER_CONFIG' : `DYNAMIC_${type.toUpperCase()}_CONFIG`
    const title = `${args.has('all') ? 'All' : 'Dynamic'} configs for ${type} ${resourceName} are:`
    lines.push(isDefault ? 'Default configs for brokers in the cluster are:' : title)
    for (const { name, value, isSensitive, configSource, synonyms } of sortedBy(configs, config => config.name)) {
      if (!args.has('all') && SOURCES[configSource] !== ownSource) continue
      const chain = synonyms.map(one => `${SOURCES[one.source]}:${one.name}=${one.value}`).join(', ')
      lines.push(`  ${name}=${value} sensitive=${isSensitive} synonyms={${chain}}`)
    }
  }
  return lines.map(printable)
}

async function namesOf(client: Client, type: (typeof RESOURCES)[number]): Promise<string[]> {
  if (type === 'group') return groupNames(client)
  if (type === 'topic') return (await findTopics(client, null)).map(({ name }) => name)
  return [...(await client.metadata([])).brokers.map(({ nodeId }) => String(nodeId)), '']
}

async function quotaLines(client: Client, owners: readonly Entity<keyof typeof QUOTA_OWNERS>[]): Promise<string[]> {
  const lines: string[] = []
  for (const { entity, values } of await allQuotas(client)) {
    const parts = owners.flatMap(({ type, name }) => {
      const { key, label } = QUOTA_OWNERS[type]
      const found = entity[key]
      if (found === undefined || (name !== undefined && name !== (found ?? ''))) return []
      return found === null ? `the default ${label}` : `${label} '${found}'`
    })
    if (parts.length !== owners.length || parts.length !== Object.keys(entity).length) continue
    const quotas = sortedBy(Object.entries(values), ([key]) => key).map(
      ([key, value]) => `${key}=${formatDouble(value)}`,
    )
    lines.push(`Quota configs for ${parts.join(', ')} are ${quotas.join(', ')}`)
  }

  const [only, second] = owners
  if (only!.type === 'user' && second === undefined) {
    const found = (await credentials(client)).filter(({ user }) => user === (only!.name ?? user))
    for (const [user, some] of groupBy(found, one => one.user)) {
      const mechanisms = some.map(({ mechanism, iterations }) => `${mechanism}=iterations=${iterations}`)
      lines.push(`SCRAM credential configs for user-principal '${user}' are ${mechanisms.join(', ')}`)
    }
  }
  return lines.map(printable)
}

/**
 * Reads what a definition lists or owns from any Kafka cluster. A refused read rejects, because an object that the user
 * may not see must never count as missing or empty.
 */
import { ErrorCode } from '#protocol/errors.js'
import { groupBy, unique } from '../../base/lists.js'
import { CONFIG_SOURCES } from '../../config/describe.js'
import { findAcls } from '../../kafka-client/admin/acls.js'
import { configResource, describeConfigs, RESOURCE_TYPES } from '../../kafka-client/admin/configs.js'
import { mirrorOfTopic } from '../../kafka-client/admin/mirror-marks.js'
import { allQuotas, quotaOwner } from '../../kafka-client/admin/quotas.js'
import { moving } from '../../kafka-client/admin/reassignments.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import { credentials } from '../../kafka-client/admin/users.js'
import type { Client } from '../../kafka-client/client.js'
import { checked, fallback, nullIfFailure } from '../../kafka-client/failure.js'
import { findTopics, nameOf } from '../../kafka-client/partitions.js'
import type { RegistryAccess } from '../../serde/registry/registry-calls.js'
import { listConfigResources } from '../transfer/source/options.js'
import type { Definition } from './file/definition.js'
import type { InputGroup } from './file/group-input.js'
import { Ownership } from './file/ownership.js'
import type { ClusterState, Configs, TopicState } from './plan.js'
import { readRegistry } from './read-registry.js'

const OWN_SOURCES = {
  topic: CONFIG_SOURCES.topic,
  group: CONFIG_SOURCES.group,
  cluster: CONFIG_SOURCES.dynamicDefaultBroker,
}

export async function readCluster(
  client: Client,
  registry: RegistryAccess | null,
  wanted: Definition,
): Promise<ClusterState> {
  const owns = new Ownership(wanted.owns)
  const read = <T>(section: 'users' | 'acls' | 'quotas', reading: () => Promise<T[]>) =>
    wanted[section].length > 0 || owns.hasSome(section) ? client.retrying(reading) : []
  // A cluster without an authorizer has no ACLs to prune, but it cannot get any either.
  const withoutAuthorizer = wanted.acls.length > 0 ? [] : [ErrorCode.SECURITY_DISABLED]

  // The first request comes alone, so that a wrong address or password fails only once.
  const topics = await client.retrying(() => readTopics(client, wanted, owns))
  const ownedGroups = (owns.hasSome('groups') && (await listConfigResources(client)).groups) || []
  const [cluster, groups, users, acls, quotas, schemas] = await Promise.all([
    readListed(client, 'cluster', [wanted.cluster], owns.hasSome('config') ? [''] : []),
    readListed(
      client,
      'group',
      wanted.groups,
      ownedGroups.filter(name => owns.has('groups', name)),
    ),
    read('users', () => credentials(client)),
    read('acls', () => findAcls(client, {}).catch(fallback([], ...withoutAuthorizer))),
    read('quotas', () => allQuotas(client)),
    readRegistry(registry, wanted),
  ])
  const byUser = [...groupBy(users, ({ user }) => user)]
  return {
    ...schemas,
    cluster: cluster.get('') ?? { own: new Map() },
    topics,
    groups,
    users: new Map(byUser.map(([name, rows]) => [name, new Map(rows.map(row => [row.mechanism, row.iterations]))])),
    acls,
    quotas: quotas.map(({ entity, values }) => ({
      owner: quotaOwner(entity),
      own: new Map(Object.entries(values).map(([name, value]) => [name, String(value)])),
    })),
  }
}

async function readTopics(client: Client, wanted: Definition, owns: Ownership): Promise<Map<string, TopicState>> {
  const all = new Map((await findTopics(client, owns.hasSome('topics') ? null : [])).map(topic => [topic.name, topic]))
  // The list of all topics silently lacks those that the user may not see. A request by name is refused instead.
  const others = wanted.topics.map(({ name }) => name).filter(name => !all.has(name))
  for (const topic of await findTopics(client, others)) all.set(topic.name, topic)
  const schemasTopic = owns.hasSome('topics') ? (await readBrokerValues(client)).get('registry.topic') : undefined
  const topics = [...all.values()].map(topic => ({
    ...topic,
    isInternal:
      topic.isInternal || [SCHEMAS_TOPIC, schemasTopic].includes(topic.name) || mirrorOfTopic(topic.name) !== null,
  }))

  const owned = topics.filter(({ name, isInternal }) => !isInternal && owns.has('topics', name)).map(({ name }) => name)
  const configs = await readListed(
    client,
    'topic',
    wanted.topics.filter(({ name }) => all.has(name)),
    owned,
  )
  // While a partition moves, it has both its old and its new replicas.
  const needsFactors = owned.length > 0 || wanted.topics.some(({ replicationFactor }) => replicationFactor !== null)
  const moves = needsFactors ? await moving(client).catch(fallback([], ErrorCode.CLUSTER_AUTHORIZATION_FAILED)) : []
  const factors = new Map(moves.map(move => [nameOf(move), move.replicas.length - move.removing.length]))
  return new Map(
    topics.map(({ name, id, isInternal, partitions }) => {
      const replicationFactor = factors.get(nameOf(partitions[0]!)) ?? partitions[0]!.replicas.length
      return [
        name,
        { id, isInternal, partitions: partitions.length, replicationFactor, own: new Map(), ...configs.get(name) },
      ]
    }),
  )
}

/** Reads all configs of the `owned` resources. Of the others, it reads only the configs that the definition names. */
async function readListed(
  client: Client,
  type: keyof typeof OWN_SOURCES,
  listed: readonly InputGroup[],
  owned: readonly string[],
) {
  const keys = unique(listed.flatMap(({ config }) => [...config.keys()]))
  const found = await readConfigs(client, type, owned, null, keys)
  const others = listed.filter(({ name, config }) => config.size > 0 && !found.has(name)).map(({ name }) => name)
  return new Map([...found, ...(await readConfigs(client, type, others, keys, keys))])
}

/** Reads the configs `keys` of each resource, or all if that is null. Defaults are kept only for `defaultKeys`. */
export async function readConfigs(
  client: Client,
  type: keyof typeof OWN_SOURCES,
  names: readonly string[],
  keys: readonly string[] | null,
  defaultKeys: readonly string[],
): Promise<Map<string, Configs>> {
  const found = new Map<string, Configs>()
  for await (const result of describeConfigs(client, RESOURCE_TYPES[type], names, keys)) {
    const [own, inherited] = [new Map<string, string | null>(), new Map<string, string>()]
    for (const { name, value, configSource } of checked(result, `the configs of ${type} ${result.resourceName}`.trim())
      .configs) {
      if (configSource === OWN_SOURCES[type]) own.set(name, value)
      else if (value !== null && defaultKeys.includes(name)) inherited.set(name, value)
    }
    found.set(result.resourceName, { own, inherited })
  }
  return found
}

/** Reads the configs of one broker. The result is empty if that fails. */
export async function readBrokerValues(client: Client): Promise<ReadonlyMap<string, string>> {
  const { brokers } = await client.metadata([])
  const entries = await configResource(client, 'broker', String(brokers[0]?.nodeId)).read().catch(nullIfFailure)
  return new Map(entries?.flatMap(({ name, value }) => (value === null ? [] : [[name, value]])))
}

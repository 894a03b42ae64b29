/** Describes a cluster in the format of a file. */
import { groupBy, sortedBy } from '../../base/lists.js'
import { Place } from '../../base/place.js'
import { withUnit } from '../../config/units.js'
import { type Acl, aclKey } from '../../kafka-client/admin/acls.js'
import type { Client } from '../../kafka-client/client.js'
import { compareWithHistory } from '../../serde/registry/compatibility.js'
import type { RegistryAccess } from '../../serde/registry/registry-calls.js'
import { SchemaCache, SchemaLookup } from '../../serde/registry/schema-lookup.js'
import type { Version } from '../../serde/registry/types.js'
import { findHiddenTopics } from '../transfer/source/hidden.js'
import { aclText } from './compare.js'
import { toAclRule } from './file/acl-rules.js'
import { EMPTY_DEFINITION } from './file/definition.js'
import { parseOwns, type Section } from './file/ownership.js'
import { looksLikePattern, quotaKey } from './file/quota-input.js'
import { type ConfigScope, isBookkeeping, isManaged } from './managed.js'
import type { ClusterState, Configs } from './plan.js'
import { readBrokerValues, readCluster } from './read-cluster.js'

export interface Exported {
  /** The content of the file. Its maps are sorted. It has no `owns`, because only a person can decide on that. */
  readonly content: Readonly<Record<string, ReadonlyMap<string, unknown> | readonly unknown[]>>
  /** What the cluster has or may have, but the content lacks. */
  readonly gaps: readonly string[]
}

/** `format` lays out the text of a schema. */
export async function exportCluster(
  client: Client,
  registry: RegistryAccess | null,
  sections: readonly Section[],
  format: (type: string, text: string) => string,
): Promise<Exported> {
  const owns = parseOwns(Object.fromEntries(sections.map(section => [section, '*'])), new Place([]))
  const state = await readCluster(client, registry, { ...EMPTY_DEFINITION, owns })
  const gaps: string[] = []
  const needsAll = sections.includes('topics') || (sections.includes('schemas') && registry !== null)
  if (needsAll)
    gaps.push(...(await findHiddenTopics(client, { topics: [], exclude: [] }, false)).map(({ text }) => text))
  const defaultFactor = Number((await readBrokerValues(client)).get('default.replication.factor'))

  const configOf = (scope: ConfigScope, subject: string, { own }: Configs) => {
    return sorted(own, (value, name) => {
      if (isManaged(scope, name, value)) return readable(name, value!)
      if (value !== null && !isBookkeeping(scope, name, value))
        gaps.push(`A file cannot have the config ${name} of ${subject}.`)
      return undefined
    })
  }
  const content = {
    config: configOf('cluster', 'the cluster', state.cluster),
    topics: sorted(state.topics, (topic, name) => {
      if (topic.isInternal) return undefined
      const { partitions, replicationFactor } = topic
      const config = configOf('topic', `topic ${name}`, topic)
      const others = {
        ...(replicationFactor !== defaultFactor && { replicationFactor }),
        ...(config.size > 0 && { config }),
      }
      return Object.keys(others).length === 0 ? partitions : { partitions, ...others }
    }),
    schemas: exportSubjects(state, registry === null ? new Set() : await findBreaks(registry, state), format, gaps),
    groups: sorted(state.groups, (group, name) => {
      const config = configOf('group', `group ${name}`, group)
      return config.size > 0 ? { config } : undefined
    }),
    users: sorted(state.users, stored => (stored.size === 1 ? { mechanism: [...stored.keys()][0] } : {})),
    acls: exportAcls(state.acls, gaps),
    quotas: sortedBy(state.quotas, ({ owner }) => quotaKey(owner)).map(quota => ({
      ...quota.owner,
      ...Object.fromEntries(configOf('quota', 'a quota', quota)),
      ...(Object.values(quota.owner).some(looksLikePattern) && { force: true }),
    })),
  }
  // An empty section would let --prune delete all of its kind, so it is left out.
  return { content: Object.fromEntries(Object.entries(content).filter(([, section]) => [...section].length > 0)), gaps }
}

/** Converts the values of a map, drops those that become undefined, and sorts it. */
function sorted<T, R>(map: ReadonlyMap<string, T>, convert: (value: T, name: string) => R | undefined): Map<string, R> {
  const entries = sortedBy(map, ([name]) => name).map(([name, value]) => [name, convert(value, name)] as const)
  return new Map(entries.filter((entry): entry is [string, R] => entry[1] !== undefined))
}

function readable(name: string, value: string): string | number | boolean {
  const text = withUnit(name, value)
  return /^(true|false|0|-?[1-9]\d{0,14})$/.test(text) ? JSON.parse(text) : text
}

function exportAcls(all: readonly Acl[], gaps: string[]): unknown[] {
  const alike = groupBy(sortedBy(all, aclKey), acl => aclKey({ ...acl, operation: 0, permissionType: 0 }))
  const rulesOf = (acls: readonly Acl[]): unknown[] => {
    const rule = toAclRule(acls)
    if (rule !== null) return [rule]
    if (acls.length > 1) return acls.flatMap(acl => rulesOf([acl]))
    gaps.push(`A file cannot have the ACL ${aclText(acls[0]!)}.`)
    return []
  }
  return [...alike.values()].flatMap(rulesOf)
}

/** Finds the versions that a new registry would refuse, because they were registered under another level. */
async function findBreaks(registry: RegistryAccess, { subjects }: ClusterState): Promise<Set<Version>> {
  const [found, parsed] = [new Set<Version>(), new SchemaCache()]
  for (const { versions, config } of subjects.values()) {
    const parse = (index: number) =>
      new SchemaLookup(registry, parsed).parse({ ...versions[index]!, schemaType: versions[index]!.type })
    for (let index = 1; index < versions.length; index++) {
      const earlier = [...versions.keys()].slice(0, index)
      const verdict = await compareWithHistory(
        await parse(index),
        config?.compatibilityLevel ?? 'BACKWARD',
        earlier,
        parse,
      )
      if (!verdict.isCompatible) found.add(versions[index]!)
    }
  }
  return found
}

function exportSubjects(
  { subjects }: ClusterState,
  breaks: ReadonlySet<Version>,
  format: (type: string, text: string) => string,
  gaps: string[],
) {
  const exportVersion = (stored: Version) => {
    const { subject, version, type, schema, references, metadata, ruleSet } = stored
    if (metadata !== null || ruleSet !== null)
      gaps.push(`A file cannot have the metadata and rules of version ${version} of ${subject}.`)
    const named = references.map(({ name, target, version }) => {
      // A file numbers the versions of a subject without gaps.
      const index = subjects.get(target)?.versions.findIndex(other => other.version === version) ?? -1
      if (index === -1)
        gaps.push(`Version ${version} of ${target} cannot be read, so the file is invalid without ${subject}.`)
      return { name, subject: target, version: index + 1 }
    })
    return {
      type,
      schema: format(type, schema),
      ...(named.length > 0 && { references: named }),
      ...(breaks.has(stored) && { force: true }),
    }
  }
  return sorted(subjects, ({ versions, config: { compatibilityLevel: compatibility, ...others } = {} }, name) => {
    if (Object.keys(others).length > 0)
      gaps.push(`A file cannot have the registry configs ${Object.keys(others).join(', ')} of ${name}.`)
    const all = versions.map(exportVersion)
    return all.length === 0
      ? undefined
      : { ...(compatibility && { compatibility }), ...(all.length === 1 ? all[0] : { versions: all }) }
  })
}

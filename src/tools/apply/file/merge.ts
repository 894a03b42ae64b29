import type { Definition } from './definition.js'
import type { InputGroup } from './group-input.js'
import { quotaKey } from './quota-input.js'

/**
 * Lays a later file over an earlier one. It overrides single settings of a topic, a group, a quota and the cluster. It
 * replaces a user and the versions of a subject. ACLs and `owns` add up.
 */
export function mergeDefinitions(earlier: Definition, later: Definition): Definition {
  const byName = ({ name }: { readonly name: string }) => name
  const subjects = [...later.subjects].map(([name, subject]) => {
    return [name, { ...subject, level: subject.level ?? earlier.subjects.get(name)?.level ?? null }] as const
  })
  return {
    cluster: later.cluster.config.size > 0 ? withConfigs(earlier.cluster, later.cluster) : earlier.cluster,
    topics: overlay(earlier.topics, later.topics, byName, (old, topic) => ({
      ...withConfigs(old, topic),
      partitions: topic.partitions ?? old.partitions,
      replicationFactor: topic.replicationFactor ?? old.replicationFactor,
    })),
    groups: overlay(earlier.groups, later.groups, byName, withConfigs),
    subjects: new Map([...earlier.subjects, ...subjects]),
    users: overlay(earlier.users, later.users, byName, (_, user) => user),
    acls: [...earlier.acls, ...later.acls],
    quotas: overlay(earlier.quotas, later.quotas, ({ owner }) => quotaKey(owner), withConfigs),
    owns: [...earlier.owns, ...later.owns],
  }
}

function withConfigs<T extends InputGroup>(earlier: T, later: T): T {
  return { ...later, config: new Map([...earlier.config, ...later.config]) }
}

function overlay<T>(
  earlier: readonly T[],
  later: readonly T[],
  keyOf: (item: T) => string,
  merge: (old: T, item: T) => T,
): T[] {
  const all = new Map(earlier.map(item => [keyOf(item), item]))
  for (const item of later) {
    const old = all.get(keyOf(item))
    all.set(keyOf(item), old === undefined ? item : merge(old, item))
  }
  return [...all.values()]
}

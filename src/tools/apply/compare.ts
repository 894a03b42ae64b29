/** Compares a cluster with a definition. This is pure: all that it knows is in its arguments. */
import { sortedBy } from '../../base/lists.js'
import { Place } from '../../base/place.js'
import type { ConfigMap } from '../../config/layers.js'
import { MIN_ISR } from '../../config/replica-defaults.js'
import { type Acl, aclKey, inWords } from '../../kafka-client/admin/acls.js'
import { type QuotaOwner, quotaEntity } from '../../kafka-client/admin/quotas.js'
import { AclResourceType, PermissionType } from '../../metadata/acl/acl-codes.js'
import { SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '../../metadata/scram-keys.js'
import { counted } from '../../runtime/text.js'
import { compareSchemas } from './compare-schemas.js'
import { namesInAcl, toAclRule } from './file/acl-rules.js'
import type { Definition } from './file/definition.js'
import { Ownership } from './file/ownership.js'
import { quotaKey } from './file/quota-input.js'
import type { InputTopic } from './file/topic-input.js'
import { type ConfigScope, isManaged, mayPrune, normalValue } from './managed.js'
import type { ClusterState, Configs, Field, Plan, Step, TopicState } from './plan.js'

/** What other objects depend on is created first, and removed last. Nobody can log in before their ACLs exist. */
const ORDER: readonly Step['type'][] = [
  'setConfigs',
  'createTopic',
  'addPartitions',
  'setLevel',
  'register',
  'setQuotas',
  'createAcl',
  'setPassword',
  'deletePassword',
  'deleteAcl',
  'deleteVersion',
  'deleteTopic',
]
const NOT_SET: Configs = { own: new Map() }

/**
 * Plans the steps from a cluster's state to a definition. It removes only what `wanted.owns` covers. `resets` tells
 * whether an existing user gets the password of the definition again.
 */
export function compare(wanted: Definition, state: ClusterState, resets = (_user: string) => false): Plan {
  const plan: Plan = { steps: [], problems: [], notes: [] }
  const owns = new Ownership(wanted.owns)
  const { config, place } = wanted.cluster
  // A cluster with eligible leader replicas refuses to remove its min.insync.replicas.
  const fields = compareConfigs('cluster', config, state.cluster, name => name !== MIN_ISR && owns.has('config', name))
  addConfigs(plan, 'cluster', '', fields, place)
  compareTopics(plan, wanted, state, owns)
  compareGroups(plan, wanted, state, owns)
  compareSchemas(plan, wanted, state, owns)
  compareQuotas(plan, wanted, state, owns)
  compareAcls(plan, wanted, state, owns)
  compareUsers(plan, wanted, state, owns, resets)
  return { ...plan, steps: sortedBy(plan.steps, rankOf) }
}

function rankOf(step: Step): number {
  // A quota or a level that the file lacks stays until the end, because it may be needed until then.
  const isRemoval = step.action === 'delete' && (step.type === 'setQuotas' || step.type === 'setLevel')
  if (isRemoval) return ORDER.indexOf('deleteVersion') - (step.type === 'setQuotas' ? 0.2 : 0.1)
  // A topic gets its own retention before the cluster's changes, and gives it up afterwards. So it never has a default
  // that was not meant for it.
  if (step.type === 'setConfigs') {
    const isReset = step.fields.every(({ value }) => value === null)
    return ORDER.indexOf(step.type) + (step.resource === 'cluster' ? 0.25 : isReset ? 0.5 : 0)
  }
  if (step.type !== 'createAcl' && step.type !== 'deleteAcl') return ORDER.indexOf(step.type)
  // Steps that take permissions away come first, so that nobody has more in between than before and afterwards. The
  // ACLs of the cluster resource come last, because they decide whether we may go on.
  const isGrant = (step.type === 'createAcl') === (step.acl.permissionType === PermissionType.ALLOW)
  return ORDER.indexOf(step.type) + (step.acl.resourceType === AclResourceType.CLUSTER ? 0.5 : isGrant ? 0.25 : 0)
}

function compareConfigs(
  scope: ConfigScope,
  wanted: ConfigMap,
  { own, inherited }: Configs,
  isOwned: (name: string) => boolean,
): Field[] {
  const fields: Field[] = []
  for (const [name, text] of wanted) {
    const previous = own.get(name)
    // The cluster does not show a secret, so one that is set stays.
    if (previous === null || previous === text) continue
    const value = normalValue(scope, name, text)
    if (previous === undefined) fields.push({ name, previous: null, value, inherited: inherited?.get(name) })
    else if (normalValue(scope, name, previous) !== value) fields.push({ name, previous, value })
  }
  for (const [name, previous] of own) {
    if (!wanted.has(name) && isOwned(name) && isManaged(scope, name, previous))
      fields.push({ name, previous, value: null })
  }
  return fields
}

function addConfigs(
  plan: Plan,
  resource: Step<'setConfigs'>['resource'],
  name: string,
  fields: Field[],
  at: Place,
): void {
  if (fields.length === 0) return
  plan.steps.push({ type: 'setConfigs', action: 'change', resource, name, fields, place: at.at('config') })
}

function compareTopics(plan: Plan, { topics }: Definition, state: ClusterState, owns: Ownership): void {
  const byPlainName = new Map<string, string>()
  for (const topic of topics) {
    const { name, partitions, replicationFactor, config, place } = topic
    const plainName = name.replaceAll('.', '_')
    const twin = byPlainName.get(plainName)
    byPlainName.set(plainName, name)
    const existing = state.topics.get(name)
    if (twin !== undefined)
      plan.problems.push({ place, text: `collides with ${twin}: names must differ in more than . and _` })
    else if (existing !== undefined)
      compareTopic(plan, topic, existing, !existing.isInternal && owns.has('topics', name))
    else {
      const values = [...Object.entries({ partitions, replicationFactor }), ...config]
      const fields = values.flatMap(([name, value]) =>
        value === null ? [] : { name, previous: null, value: `${value}` },
      )
      plan.steps.push({ type: 'createTopic', action: 'create', name, topic, fields, place })
    }
  }
  const listed = new Set(topics.map(({ name }) => name))
  for (const [name, { id, isInternal }] of state.topics) {
    if (listed.has(name) || isInternal || !mayPrune(plan, owns, 'topics', name)) continue
    plan.steps.push({ type: 'deleteTopic', action: 'delete', name, id, fields: [], place: new Place(['topics', name]) })
  }
}

function compareTopic(plan: Plan, topic: InputTopic, existing: TopicState, isOwned: boolean): void {
  const { name, place, replicationFactor } = topic
  addConfigs(
    plan,
    'topic',
    name,
    compareConfigs('topic', topic.config, existing, () => isOwned),
    place,
  )
  const count = topic.partitions ?? existing.partitions
  if (count > existing.partitions) {
    const fields = [{ name: 'partitions', previous: `${existing.partitions}`, value: `${count}` }]
    plan.steps.push({ type: 'addPartitions', action: 'change', name, count, fields, place })
  } else if (count < existing.partitions) {
    plan.problems.push({
      place,
      text: `the topic exists with ${counted(existing.partitions, 'partition')}, and none can be removed`,
    })
  }
  if (replicationFactor !== null && replicationFactor !== existing.replicationFactor) {
    const text = `the topic exists with replication factor ${existing.replicationFactor}`
    plan.problems.push({
      place,
      text,
      command: ['topics', 'alter', name, '--replication-factor', `${replicationFactor}`],
    })
  }
}

function compareGroups(plan: Plan, { groups }: Definition, state: ClusterState, owns: Ownership): void {
  const listed = new Map(groups.map(group => [group.name, group]))
  for (const name of new Set([...listed.keys(), ...state.groups.keys()])) {
    const { config = new Map(), place = new Place(['groups', name]) } = listed.get(name) ?? {}
    const fields = compareConfigs('group', config, state.groups.get(name) ?? NOT_SET, () => owns.has('groups', name))
    addConfigs(plan, 'group', name, fields, place)
  }
}

function compareQuotas(plan: Plan, { quotas }: Definition, state: ClusterState, owns: Ownership): void {
  const listed = new Map(quotas.map(quota => [quotaKey(quota.owner), quota]))
  const existing = new Map(state.quotas.map(quota => [quotaKey(quota.owner), quota]))
  for (const [key, { owner }] of new Map<string, { readonly owner: QuotaOwner }>([...listed, ...existing])) {
    const name = quotaEntity(owner).subject
    const { config = new Map(), place = new Place(['quotas', name]) } = listed.get(key) ?? {}
    const fields = compareConfigs('quota', config, existing.get(key) ?? NOT_SET, () => owns.has('quotas', owner))
    const action = !existing.has(key) ? 'create' : config.size > 0 ? 'change' : 'delete'
    if (fields.length > 0) plan.steps.push({ type: 'setQuotas', action, name, owner, fields, place })
  }
}

function compareAcls(plan: Plan, { acls }: Definition, state: ClusterState, owns: Ownership): void {
  const listed = new Map(acls.map(input => [aclKey(input.acl), input]))
  const existing = new Map(state.acls.map(acl => [aclKey(acl), acl]))
  for (const [key, { acl, place }] of listed) {
    if (!existing.has(key))
      plan.steps.push({ type: 'createAcl', action: 'create', name: aclText(acl), acl, fields: [], place })
  }
  const unlisted = [...existing].filter(([key, acl]) => !listed.has(key) && owns.has('acls', namesInAcl(acl)))
  for (const [, acl] of sortedBy(unlisted, ([key]) => key)) {
    const name = aclText(acl)
    const place = new Place(['acls', name])
    if (toAclRule([acl]) === null) plan.notes.push({ place, text: 'kept, because a file cannot list such an ACL' })
    else plan.steps.push({ type: 'deleteAcl', action: 'delete', name, acl, fields: [], place })
  }
}

/** Describes an ACL, as in 'User:alice allow read on topic orders*'. */
export function aclText(acl: Acl): string {
  const { principal, permission, operation, resourceType, name, pattern, host } = inWords([acl])[0]!
  const resource =
    resourceType === 'cluster' ? 'the cluster' : `${resourceType} ${name}${pattern === 'prefixed' ? '*' : ''}`
  return `${principal} ${permission} ${operation} on ${resource}${host === '*' ? '' : ` from ${host}`}`
}

function compareUsers(
  plan: Plan,
  { users }: Definition,
  state: ClusterState,
  owns: Ownership,
  resets: (user: string) => boolean,
): void {
  const listed = new Map(users.map(user => [user.name, user]))
  for (const name of new Set([...listed.keys(), ...state.users.keys()])) {
    const [user, stored] = [listed.get(name), state.users.get(name)]
    const place = user?.place ?? new Place(['users', name])
    const fieldsOf = (mechanisms: typeof SCRAM_MECHANISMS, value: string | null) =>
      mechanisms.map(({ name }) => ({ name, previous: stored?.has(name) ? '(a password)' : null, value }))

    const set = user?.mechanisms.filter(scram => !stored?.has(scram.name) || resets(name)) ?? []
    if (user !== undefined && set.length > 0) {
      const iterations = Math.max(SCRAM_ITERATIONS_MIN, ...(stored?.values() ?? []))
      const source = user.env ? `the variable ${user.env}` : user.file ? 'its file' : 'this file'
      const [action, fields] = [stored ? 'change' : 'create', fieldsOf(set, `(the password in ${source})`)] as const
      plan.steps.push({ type: 'setPassword', action, name, user, mechanisms: set, iterations, fields, place })
    }
    const mechanisms = SCRAM_MECHANISMS.filter(scram => stored?.has(scram.name) && !user?.mechanisms.includes(scram))
    if (mechanisms.length > 0 && owns.has('users', name)) {
      const [action, fields] = [user ? 'change' : 'delete', fieldsOf(mechanisms, null)] as const
      plan.steps.push({ type: 'deletePassword', action, name, mechanisms, fields, place })
    }
  }
}

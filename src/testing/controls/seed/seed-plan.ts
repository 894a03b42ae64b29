/** Limits the plan of `ottla apply` to what a seed may do: create what is new. It reports the rest. */
import { type Acl, inWords } from '../../../kafka-client/admin/acls.js'
import { RESOURCE_TYPES } from '../../../kafka-client/admin/configs.js'
import type { QuotaOwner } from '../../../kafka-client/admin/quotas.js'
import { WILDCARD } from '../../../metadata/acl/acl-codes.js'
import { configText } from '../../../request/audit/config-changes.js'
import { counted } from '../../../runtime/text.js'
import { quotaKey } from '../../../tools/apply/file/quota-input.js'
import type { InputUser } from '../../../tools/apply/file/user-input.js'
import type { Plan, Step } from '../../../tools/apply/plan.js'
import type { Seed } from './seed.js'
import { DELETED, markOf, type SeedHistory } from './seed-history.js'

export const AFTER_DELETION = 'To seed the topic anew, and lose its records, restart after this command'

export interface SeedLimits {
  readonly history: SeedHistory
  /** False once the cluster has topics. A cluster-wide config would change them, and could shorten their retention. */
  readonly mayConfigureCluster: boolean
  readonly otherPasswords: ReadonlySet<InputUser>
}

function markOfAcl({
  principal,
  host,
  resourceType,
  patternType,
  resourceName,
  permissionType,
  operation,
}: Acl): string {
  return markOf('acl', principal, host, resourceType, patternType, resourceName, permissionType, operation)
}

const markOfConfig = (resource: 'cluster' | 'group', owner: string, name: string) =>
  markOf('config', RESOURCE_TYPES[resource], owner, name)
const markOfQuota = (owner: QuotaOwner, name: string) => markOf('quota', quotaKey(owner), name)

/** The marks of all users, ACLs, quotas and configs of a seed. */
export function marksOf({ cluster, groups, quotas, acls, users }: Seed): string[] {
  return [
    ...[...cluster.config.keys()].map(name => markOfConfig('cluster', '', name)),
    ...groups.flatMap(group => [...group.config.keys()].map(name => markOfConfig('group', group.name, name))),
    ...quotas.flatMap(({ owner, config }) => [...config.keys()].map(name => markOfQuota(owner, name))),
    ...acls.map(({ acl }) => markOfAcl(acl)),
    ...users.map(({ name }) => markOf('user', name)),
  ]
}

/** Keeps what neither a seed nor an operator has had before. Topics are left out, because they have no marks. */
export function newEntries(
  steps: readonly Step[],
  { history, mayConfigureCluster, otherPasswords }: SeedLimits,
): Step[] {
  const withNewFields = (step: Step, markOfField: (name: string) => string): Step[] => {
    const fields = step.fields.filter(({ name, previous }) => previous === null && !history.has(markOfField(name)))
    return fields.length === 0 ? [] : [{ ...step, fields }]
  }
  return steps.flatMap(step => {
    if (step.type === 'createAcl') return history.has(markOfAcl(step.acl)) ? [] : [step]
    // After a crash, a new user may have one of the credentials already.
    if (step.type === 'setPassword')
      return history.has(markOf('user', step.name)) || otherPasswords.has(step.user) ? [] : [step]
    if (step.type === 'setQuotas') return withNewFields(step, name => markOfQuota(step.owner, name))
    if (step.type !== 'setConfigs') return []
    const { resource } = step
    if (resource === 'topic' || (resource === 'cluster' && !mayConfigureCluster)) return []
    return withNewFields(step, name => markOfConfig(resource, step.name, name))
  })
}

/** Reports what still differs after the seed has been applied, each with the command that applies it. */
export function reportRest({ steps, problems }: Plan, seed: Seed, { history, otherPasswords }: SeedLimits): void {
  for (const { place, text, command } of problems) {
    if (command !== undefined) history.report(place, `${text}, which it keeps`, command)
    else
      history.report(
        place,
        text,
        ['topics', 'delete', seed.topics.find(topic => topic.place === place)!.name],
        AFTER_DELETION,
      )
  }
  for (const { place, name } of otherPasswords)
    history.report(place, 'the user has another password, and keeps it', ['users', 'set', name])
  for (const step of steps) {
    const { name, place, fields } = step
    if (step.type === 'createAcl') history.report(place, DELETED, commandFor(step.acl))
    else if (step.type === 'addPartitions') {
      const kept = `the topic exists with ${counted(Number(fields[0]!.previous), 'partition')}, which it keeps`
      history.report(place, kept, ['topics', 'alter', name, '--partitions', `${step.count}`])
    } else if (step.type === 'setPassword' && !otherPasswords.has(step.user)) {
      history.report(place, `${fields.map(field => field.name).join(', ')}: ${DELETED}`, ['users', 'set', name])
    } else if (step.type === 'setConfigs' || step.type === 'setQuotas') {
      const textOf = (name: string, value: string) =>
        step.type === 'setQuotas' ? `${name}=${value}` : configText(RESOURCE_TYPES[step.resource], { name, value })
      const kept = fields.map(({ name, previous }) => (previous === null ? `no ${name}` : textOf(name, previous)))
      const owner = Object.entries(step.type === 'setQuotas' ? step.owner : { [step.resource]: name })
      const flags = owner.flatMap(([flag, value]) => [`--${flag}`, value]).filter(Boolean)
      const command = ['configs', 'set', ...flags, ...fields.map(({ name, value }) => textOf(name, value!))]
      history.report(place, `not applied, because the cluster has ${kept.join(', ')}`, command)
    }
  }
}

function commandFor(acl: Acl): string[] {
  const { principal, resourceType, name, pattern, permission, operation, host } = inWords([acl])[0]!
  const resource = resourceType === 'cluster' ? ['--cluster'] : [`--${resourceType}`, name]
  const flags = [...(pattern === 'prefixed' ? ['--prefixed'] : []), ...(host === WILDCARD ? [] : ['--host', host])]
  return [
    'acls',
    'create',
    '--principal',
    principal,
    `--${permission}`,
    '--operation',
    operation,
    ...resource,
    ...flags,
  ]
}

/** Copies the source's ACLs to the target, and deletes the copies of those that the source has revoked. */
import { randomBytes } from 'node:crypto'
import { ErrorCode } from '#protocol/errors.js'
import { DescribeAcls } from '#protocol/messages/describe-acls.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { batches, unique } from '../../base/lists.js'
import { type Acl, createAcls, deleteAcls, findAcls, inWords, toAclFilter } from '../../kafka-client/admin/acls.js'
import { mirrorTopicOf } from '../../kafka-client/admin/mirror-marks.js'
import type { Client } from '../../kafka-client/client.js'
import { checked, refusal } from '../../kafka-client/failure.js'
import {
  AclOperation,
  AclResourceType,
  PatternType,
  PermissionType,
  WILDCARD,
  WILDCARD_PRINCIPAL,
} from '../../metadata/acl/acl-codes.js'
import type { TopicSelection } from '../transfer/source/selection.js'
import { findLockouts, isDeny, restricts, selectAcls } from './acl-selection.js'
import { explainRefusal, limitProblems } from './refusals.js'

const ACLS_PER_REQUEST = 500

/** Stores the keys of the mirror's own ACLs durably. */
type Remember = (own: string[]) => Promise<void>

/** Whether the user of a client is a super user. */
const superUsers = new WeakMap<Client, boolean>()

/**
 * Makes the target's ACLs follow the source's. `own` has the keys of the ACLs that the mirror has created; no other ACL
 * is ever deleted. Resolves with the current problems, and rejects only for outages and fencing.
 */
export async function syncAcls(
  source: Client,
  target: Client,
  selection: TopicSelection,
  own: readonly string[],
  remember: Remember,
): Promise<string[]> {
  const found = await source.retrying(() => findAcls(source, {})).catch(explainRefusal)
  if (typeof found === 'string') return [`The source does not show its ACLs: ${found.replace(/^ACLs: /, '')}`]
  return follow(target, selectAcls(found, selection), own, remember).catch(error => [
    `The target does not take ${explainRefusal(error)}`,
  ])
}

async function follow(target: Client, selected: readonly Acl[], own: readonly string[], remember: Remember) {
  const present = await target.retrying(() => findAcls(target, {}))
  const presentKeys = new Set(present.map(encodeAcl))
  const ownKeys = new Set(own)
  const isAbsent = (acl: Acl) => !presentKeys.has(encodeAcl(acl))
  const risky = findLockouts(
    selected.filter(isAbsent),
    present.filter(acl => !ownKeys.has(encodeAcl(acl))),
  )
  const withheld = new Set(risky.length === 0 || (await isSuperUser(target, own, remember)) ? [] : risky)
  // Without its DENY, an ALLOW would grant more than it does in the source.
  const denials = [...withheld].filter(isDeny)
  const wanted = selected.filter(acl => !withheld.has(acl) && !denials.some(deny => restricts(deny, acl)))
  const wantedKeys = new Set(wanted.map(encodeAcl))
  const added = wanted.filter(isAbsent)
  const revoked = own.filter(key => !wantedKeys.has(key)).map(decodeAcl)
  // Remember an ACL before it is created and until it is deleted, so that an interruption leaves none behind.
  const touched = unique([...own, ...added.map(encodeAcl)])
  if (touched.length > own.length) await remember(touched)
  // In this order, nobody has a right in between that they have neither before nor afterwards.
  const steps = [
    [deleteAcls, revoked.filter(acl => !isDeny(acl))],
    [createAcls, added.filter(isDeny)],
    [createAcls, added.filter(acl => !isDeny(acl))],
    [deleteAcls, revoked.filter(isDeny)],
  ] as const
  for (const [change, acls] of steps) for (const some of batches(acls, ACLS_PER_REQUEST)) await change(target, some)
  if (revoked.length > 0) await remember(touched.filter(key => wantedKeys.has(key)))
  return limitProblems(inWords([...withheld]).map(describeWithheld), 'ACLs')
}

function describeWithheld(acl: ReturnType<typeof inWords>[number]): string {
  const what = `${acl.permission} ${acl.principal} ${acl.operation} on ${acl.pattern} ${acl.resourceType} '${acl.name}'`
  const others = acl.permission === 'deny' ? ' So are the ACLs that it restricts.' : ''
  return `The ACL "${what}" is left out, because it could lock the mirror out.${others} Run the mirror as a super user of the target.`
}

/** Finds out once whether ACLs bind this user, by denying everybody the right to describe an absent topic. */
async function isSuperUser(target: Client, own: readonly string[], remember: Remember): Promise<boolean> {
  if (superUsers.has(target)) return superUsers.get(target)!
  const probe: Acl = {
    resourceType: AclResourceType.TOPIC,
    patternType: PatternType.LITERAL,
    resourceName: mirrorTopicOf(`probe-${randomBytes(8).toString('hex')}`),
    principal: WILDCARD_PRINCIPAL,
    host: WILDCARD,
    operation: AclOperation.DESCRIBE,
    permissionType: PermissionType.DENY,
  }
  await remember([...own, encodeAcl(probe)])
  await createAcls(target, [probe])
  const { topics } = await target.retrying(async () => {
    const broker = (await target.metadata([])).controllerId
    const { resources } = checked(await target.toBroker(broker, DescribeAcls, toAclFilter(probe)), 'ACLs')
    if (resources.length === 0) throw refusal({ errorCode: ErrorCode.REQUEST_TIMED_OUT }, 'ACLs')
    return target.toBroker(broker, Metadata, { topics: [{ name: probe.resourceName }], allowAutoTopicCreation: false })
  })
  const isSuper = topics[0]!.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED
  superUsers.set(target, isSuper)
  await deleteAcls(target, [probe])
  await remember([...own])
  return isSuper
}

function encodeAcl(acl: Acl): string {
  const { resourceType, patternType, resourceName, principal, host, operation, permissionType } = acl
  return JSON.stringify([resourceType, patternType, resourceName, principal, host, operation, permissionType])
}

function decodeAcl(key: string): Acl {
  const [resourceType, patternType, resourceName, principal, host, operation, permissionType] = JSON.parse(key)
  return { resourceType, patternType, resourceName, principal, host, operation, permissionType }
}

/**
 * Finds nodes at which nobody can log in. SCRAM users are stored in the cluster, and only an administrator who has
 * logged in can create them. So a node whose listeners all need SCRAM must get its first user when it is formatted.
 */
import type { Disk } from '#storage/disk.js'
import { metaPropertiesName } from '#storage/meta-properties.js'
import { superUsersOf } from '../../config/authorizer.js'
import { type BrokerConfig, directoriesOf } from '../../config/broker-config.js'
import { usesSasl } from '../../config/listeners.js'
import { AclOperation, AclResourceType, PermissionType } from '../../metadata/acl/acl-codes.js'
import { addScramFlag } from '../../metadata/format/add-scram.js'
import { findLog } from '../../metadata/format/find-log.js'
import type { AclEntry, MetadataImage } from '../../metadata/image.js'
import { SCRAM_MECHANISMS, type ScramMechanism } from '../../metadata/scram-keys.js'
import type { Logger } from '../../runtime/ports.js'
import { RECOVERY_GUIDE } from '../../security/node-login.js'
import { otherControllers } from './cluster-id-check.js'

type Listeners = BrokerConfig['node']['listeners']

/** The users and ACLs that a cluster has, or will have. */
export interface StoredAccess {
  usersOf(mechanism: ScramMechanism): readonly string[]
  readonly acls: readonly Pick<AclEntry, 'resourceType' | 'principal' | 'operation' | 'permissionType'>[]
}

export interface MissingLogin {
  readonly victim: 'nobody' | 'no administrator'
  /** A mechanism that the listeners accept. */
  readonly mechanism: string
  /** A user who could create the others. */
  readonly user: string
}

/** Returns null if an administrator has a credential for these listeners, or if one of them needs no SCRAM. */
export function findMissingLogin(
  config: BrokerConfig,
  listeners: Listeners,
  stored: StoredAccess,
): MissingLogin | null {
  const names = listeners.flatMap(({ name, securityProtocol }) =>
    usesSasl(securityProtocol) ? config.getForListener(name, 'sasl.enabled.mechanisms') : securityProtocol,
  )
  const mechanisms = names.flatMap(name => SCRAM_MECHANISMS.find(one => one.name === name) ?? [])
  if (names.length === 0 || mechanisms.length < names.length) return null

  const users = mechanisms.flatMap(mechanism => stored.usersOf(mechanism))
  const administrators = administratorsOf(config, stored.acls)
  if (users.some(user => administrators?.some(one => one === user || one === '*') ?? true)) return null
  const user = administrators?.find(name => name !== 'ANONYMOUS' && name !== '*') ?? 'admin'
  return { victim: users.length === 0 ? 'nobody' : 'no administrator', mechanism: names[0]!, user }
}

/** The users who may be able to set the passwords of others. Null means all. */
function administratorsOf(config: BrokerConfig, acls: StoredAccess['acls']): string[] | null {
  if (!config.get('authorizer.class.name') || /^true$/i.test(config.get('allow.everyone.if.no.acl.found'))) return null
  const ofAcls = acls.filter(
    ({ resourceType, operation, permissionType }) =>
      resourceType === AclResourceType.CLUSTER &&
      permissionType === PermissionType.ALLOW &&
      (operation === AclOperation.ALTER || operation === AclOperation.ALL),
  )
  const principals = [...superUsersOf(config.get('super.users')), ...ofAcls.map(({ principal }) => principal)]
  // Without any, the owner has chosen that nobody administers the cluster.
  return principals.length === 0 ? null : principals.map(principal => principal.replace(/^User:/, ''))
}

/** Throws if a start would format a cluster that could never get a user. Other controllers may bring users along. */
export function expectFirstLogin(config: BrokerConfig, disk: Disk): void {
  const { node } = config
  if (!node.roles.controller || otherControllers(node).length > 0) return
  const missing = findMissingLogin(config, node.listeners, { usersOf: () => [], acls: [] })
  const isUsed = (path: string) =>
    disk.exists(path) && (disk.exists(`${path}/${metaPropertiesName}`) || findLog(disk, path) !== undefined)
  if (missing === null || directoriesOf(node).some(isUsed)) return
  throw new Error(
    'all listeners need SCRAM, but a new node has no user, so nobody could log in. Nothing was formatted. ' +
      `First run \`ottla format FILE ${addScramFlag(missing.mechanism, missing.user)}\` with this node's configs, ` +
      'or start with a seed file that has users',
  )
}

/** Logs if the owner of a running node cannot log in. Returns notes for the line that says that the node is ready. */
export function reportMissingLogin(config: BrokerConfig, { scram, acls }: MetadataImage, logger: Logger): string[] {
  const { listeners, brokerListeners } = config.node
  const usersOf = ({ type }: ScramMechanism) => [...scram.users(type).keys()]
  const stored = { usersOf, acls: [...acls.entries.values()] }
  const missing = findMissingLogin(config, brokerListeners, stored)
  if (missing === null) return []

  // An administrator or an init container may come through the controller listener.
  const hasOtherWay = findMissingLogin(config, listeners, stored) === null
  if (hasOtherWay && missing.victim !== 'nobody') return []
  const { victim, mechanism, user } = missing
  const cause = victim === 'nobody' ? 'no user has one' : `the administrator ${user} has none`
  const problem = `${victim} can log in: clients need a ${mechanism} password, but ${cause}`
  if (hasOtherWay) logger.warn({}, `${problem}. Create one through a controller listener, or see ${RECOVERY_GUIDE}`)
  else logger.error({}, `${problem}. To set one through a temporary PLAIN login, see ${RECOVERY_GUIDE}`)
  return [`${victim} can log in yet`]
}

import type { CreateAclsRequest } from '#protocol/messages/create-acls.js'
import {
  AclOperation,
  AclResourceType,
  ANY,
  CLUSTER_NAME,
  PatternType,
  PermissionType,
} from '#src/metadata/acl/acl-codes.js'
import type { AclFilter } from '#src/metadata/acl/acl-filter.js'
import type { SeededRandom } from './random.js'

export type Creation = CreateAclsRequest['creations'][number]
type Operation = keyof typeof AclOperation

/** An ACL that allows. A name like 'orders*' is a prefix. */
export function allow(
  user: string,
  operation: Operation,
  type: AclResourceType,
  name = CLUSTER_NAME,
  host = '*',
): Creation {
  const isPrefix = name.length > 1 && name.endsWith('*')
  return {
    resourceType: AclResourceType[type],
    resourceName: isPrefix ? name.slice(0, -1) : name,
    resourcePatternType: isPrefix ? PatternType.PREFIXED : PatternType.LITERAL,
    principal: `User:${user}`,
    host,
    operation: AclOperation[operation],
    permissionType: PermissionType.ALLOW,
  }
}

export function deny(...acl: Parameters<typeof allow>): Creation {
  return { ...allow(...acl), permissionType: PermissionType.DENY }
}

export const ALL_ACLS: AclFilter = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
}

/** The filter for exactly one ACL. */
export function filterOf(acl: Creation): AclFilter {
  return {
    resourceTypeFilter: acl.resourceType,
    resourceNameFilter: acl.resourceName,
    patternTypeFilter: acl.resourcePatternType,
    principalFilter: acl.principal,
    hostFilter: acl.host,
    operation: acl.operation,
    permissionType: acl.permissionType,
  }
}

/** Many of these are prefixes of each other. */
export const RANDOM_NAMES = ['a', 'ab', 'abc', 'abd', 'b', 'ba', 'hard']
/** Hosts that apply to 127.0.0.1, and others. */
export const LOOPBACK_HOSTS = [
  '*',
  '127.0.0.1',
  '127.0.0.0/8',
  '127.0.0.1/32',
  '127.0.0.0/31',
  '127.9.9.9/9',
  '0.0.0.0/0',
]
const OTHER_HOSTS = ['127.0.0.2', '127.0.0.2/31', 'localhost', '::/0']

/** An ACL for alice, bob or everyone. */
export function randomAcl(random: SeededRandom): Creation {
  const type = random.pick(['TOPIC', 'TOPIC', 'TOPIC', 'GROUP', 'CLUSTER'] as const)
  const pattern = random.below(8) === 0 ? '*' : random.pick(RANDOM_NAMES) + random.pick(['', '*'])
  return random.pick([allow, allow, deny])(
    random.pick(['alice', 'bob', '*']),
    random.pick(['ALL', 'WRITE', 'WRITE', 'WRITE', ...Object.keys(AclOperation)]) as Operation,
    type,
    type === 'CLUSTER' ? CLUSTER_NAME : pattern,
    random.pick([...LOOPBACK_HOSTS, ...OTHER_HOSTS]),
  )
}

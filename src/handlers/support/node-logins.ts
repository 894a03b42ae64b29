import {
  CREDENTIAL_CHECK_TAG,
  type CredentialChange,
  NODE_LOGINS_TAG,
  type NodeLoginsReport,
} from '#protocol/ottla/node-logins-tag.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import type { Permissions } from '../../security/acl/authorizer.js'

export interface NodeLoginsServices {
  /** What this node knows about the credentials with which nodes log in. */
  readonly nodeLogins?: {
    report(): Promise<NodeLoginsReport>
    /** Selects the changes that would lock this node out. */
    findOwnLockouts(changes: readonly CredentialChange[]): Promise<CredentialChange[]>
    /** Selects the changes that would lock any node out. With `asksBrokers`, the other brokers check them too. */
    findLockouts(changes: readonly CredentialChange[], asksBrokers: boolean): Promise<CredentialChange[]>
  }
}

/** Answers the tagged fields of node-logins-tag.ts. Returns null if the client has asked nothing that it may know. */
export function answerNodeLogins(
  { nodeLogins }: NodeLoginsServices,
  request: Tagged,
  permissions: Permissions,
): Promise<Tagged> | null {
  if (nodeLogins === undefined) return null
  if (NODE_LOGINS_TAG.isIn(request) && permissions.allowsQuietly('DESCRIBE', 'CLUSTER')) {
    return nodeLogins.report().then(NODE_LOGINS_TAG.write)
  }
  if (!CREDENTIAL_CHECK_TAG.isIn(request) || !permissions.allows('CLUSTER_ACTION', 'CLUSTER')) return null
  // Copy the bytes, because they are views of the receive buffer, which is reused.
  const changes = CREDENTIAL_CHECK_TAG.read(request)!.changes.map(change => ({
    ...change,
    salt: Buffer.from(change.salt),
    storedKey: Buffer.from(change.storedKey),
  }))
  return nodeLogins.findOwnLockouts(changes).then(found => CREDENTIAL_CHECK_TAG.write({ changes: found }))
}

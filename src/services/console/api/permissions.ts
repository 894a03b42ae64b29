import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { HttpError } from '../../../base/http.js'
import type { Client } from '../../../kafka-client/client.js'
import { AclOperation } from '../../../metadata/acl/acl-codes.js'

const OPERATIONS = {
  Describe: AclOperation.DESCRIBE,
  Alter: AclOperation.ALTER,
  AlterConfigs: AclOperation.ALTER_CONFIGS,
}

/**
 * Fails with 403 unless the user has these permissions on the cluster. Use it for work that no broker authorizes, or
 * that must not fail halfway. `action` starts the error message, as in "Watching clients".
 */
export async function expectOnCluster(
  client: Client,
  action: string,
  ...needed: readonly (keyof typeof OPERATIONS)[]
): Promise<void> {
  const response = await client.toAny(DescribeCluster, { includeClusterAuthorizedOperations: true })
  const lacking = needed.find(name => (response.clusterAuthorizedOperations & (1 << OPERATIONS[name])) === 0)
  if (lacking !== undefined) throw new HttpError(403, `${action} needs the permission ${lacking} on the cluster.`)
}

/** Reads the settings of a cluster that decide what its ACLs mean. */

import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { superUsersOf } from '../../../config/authorizer.js'
import { METADATA_VERSION, metadataAllows } from '../../../metadata/metadata-version.js'
import { type Client, VERSIONS_REQUEST } from '../../client.js'
import { hasCode, nullIfFailure } from '../../failure.js'
import type { Acl } from '../acls.js'
import { configResource, type DocumentedEntry } from '../configs.js'

export interface AuthorizerSettings {
  /** Null if they are unknown. Apache Kafka shows only whether the config is set. */
  readonly superUsers: readonly string[] | null
  /** True if `allow.everyone.if.no.acl.found` is true, or is set to a hidden value. */
  readonly mayAllowEveryone: boolean
  /** True if the user may not read the settings, and is therefore no super user. */
  readonly isDenied: boolean
}

/** Asks the first broker that responds. */
export async function readAuthorizerSettings(client: Client): Promise<AuthorizerSettings> {
  const unknown = { superUsers: null, mayAllowEveryone: true, isDenied: false }
  for (const { nodeId } of (await client.metadata([])).brokers) {
    try {
      const configs = await configResource(client, 'broker', String(nodeId)).readDocumented()
      const superUsers = staticValue(configs, 'super.users')
      const everyone = staticValue(configs, 'allow.everyone.if.no.acl.found')
      return {
        superUsers: superUsers === null ? null : superUsersOf(superUsers),
        mayAllowEveryone: everyone === null || everyone.toLowerCase() === 'true',
        isDenied: false,
      }
    } catch (error) {
      if (hasCode(error, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)) return { ...unknown, isDenied: true }
      nullIfFailure(error)
    }
  }
  return unknown
}

/** Returns '' if the config is not set, and null if it is hidden. The authorizer ignores dynamic values. */
function staticValue(configs: readonly DocumentedEntry[], name: string): string | null {
  const settings = configs.filter(config => config.name === name).flatMap(config => [config, ...config.overridden])
  const own = settings.find(({ source }) => source === 'file')
  return own === undefined ? '' : own.value
}

/** False only if the principal is no super user, or if the cluster does not tell. */
export async function isKnownSuperUser(client: Client, principal: string): Promise<boolean> {
  return (await readAuthorizerSettings(client)).superUsers?.includes(principal) ?? false
}

/** Whether the cluster understands address ranges as hosts. It is asked only if one of these ACLs has a range. */
export async function supportsRanges(client: Client, acls: readonly Acl[]): Promise<boolean> {
  if (!acls.some(({ host }) => host.includes('/'))) return true
  const { finalizedFeatures } = await client.toAny(ApiVersions, VERSIONS_REQUEST)
  const level = finalizedFeatures.find(({ name }) => name === METADATA_VERSION)?.maxVersionLevel ?? 0
  return metadataAllows(level, 'aclAddressRanges')
}

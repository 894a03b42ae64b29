import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { CreateAclsRequest, CreateAclsResponse } from '#protocol/messages/create-acls.js'
import {
  AclOperation,
  AclResourceType,
  ANY,
  CLUSTER_NAME,
  MATCH,
  nameOfCode,
  PatternType,
  PermissionType,
} from '../../metadata/acl/acl-codes.js'
import { parseRange } from '../../metadata/acl/acl-hosts.js'
import { subjectOf } from '../../metadata/acl/acl-index.js'
import type { AclEntry, AclsImage, MetadataImage } from '../../metadata/image.js'
import { firstLevelOf, metadataAllows, metadataVersionName } from '../../metadata/metadata-version.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { findNodesWithoutAuthorizer } from '../../metadata/registration/authorizer-feature.js'
import type { Random } from '../../runtime/ports.js'
import { nodesText } from '../../runtime/text.js'
import { batchTooLargeError, type CommandResult, type ItemError, itemError, USER_RECORDS_MAX } from '../command.js'

type NewAcl = Omit<AclEntry, 'id'>

const CODES = [
  ['resourceType', AclResourceType],
  ['patternType', PatternType],
  ['operation', AclOperation],
  ['permissionType', PermissionType],
] as const

interface Context {
  readonly image: MetadataImage
  readonly random: Pick<Random, 'uuid'>
}

/**
 * Creates ACLs. Each succeeds or fails independently. An existing ACL succeeds without writing a record. `connected`
 * has the nodes that fetch the metadata log from this one.
 */
export function createAcls(
  { creations }: CreateAclsRequest,
  connected: readonly number[] = [],
): (context: Context) => CommandResult<CreateAclsResponse> {
  return ({ image, random }) => {
    const unready = findNodesWithoutAuthorizer(image.cluster, connected)
    if (unready.length > 0) {
      const message =
        `No Authorizer is configured on ${nodesText(unready)}, so ACLs would not apply there. ` +
        'Restart every broker and controller with authorizer.class.name first.'
      throw new ApiError(ErrorCode.SECURITY_DISABLED, message)
    }

    const created = new Map<string, NewAcl>()
    const results = creations.map(creation => {
      const { resourceType, resourceName, principal, host, operation, permissionType } = creation
      const patternType = creation.resourcePatternType
      const acl = { resourceType, resourceName, patternType, principal, host, operation, permissionType }
      // As in Kafka, a code that is valid only in filters (ANY or MATCH) fails the whole request.
      if (patternType === MATCH || CODES.some(([field]) => acl[field] === ANY)) {
        throw new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR)
      }
      const problem = aclProblem(acl) ?? hostProblem(host, image.features.metadataVersion)
      if (problem === null && !hasAcl(image.acls, acl)) created.set(JSON.stringify(acl), acl)
      if (created.size > USER_RECORDS_MAX) throw batchTooLargeError()
      return problem ?? itemError(ErrorCode.NONE, '')
    })
    const records = [...created.values()].map(
      (acl): MetadataRecord => ({ type: 'AccessControlEntryRecord', version: 0, value: { id: random.uuid(), ...acl } }),
    )
    return { records, response: { throttleTimeMs: 0, results } }
  }
}

function hasAcl({ index }: AclsImage, acl: NewAcl): boolean {
  const pattern = index.pattern(acl.resourceType, acl.patternType, acl.resourceName)
  return (pattern?.get(subjectOf(acl.principal, acl.host)) ?? []).some(
    other =>
      other.host === acl.host && other.operation === acl.operation && other.permissionType === acl.permissionType,
  )
}

function aclProblem(acl: NewAcl): ItemError | null {
  if (acl.resourceType === AclResourceType.CLUSTER && acl.resourceName !== CLUSTER_NAME) {
    return invalid(`The only valid name for the CLUSTER resource is ${CLUSTER_NAME}`)
  }
  if (acl.resourceName === '') return invalid('Invalid empty resource name')
  for (const [field, table] of CODES) {
    if (nameOfCode(table, acl[field]) === undefined) return invalid(`Invalid ${field} UNKNOWN`)
  }
  if (acl.principal.includes(':')) return null
  return invalid(
    `Could not parse principal from \`${acl.principal}\` ` +
      '(no colon is present separating the principal type from the principal name)',
  )
}

function hostProblem(host: string, metadataVersion: number): ItemError | null {
  if (host === '') return invalid('Host pattern cannot be null or empty')
  if (!host.includes('/')) return null
  if (!metadataAllows(metadataVersion, 'aclAddressRanges')) {
    const first = metadataVersionName(firstLevelOf('aclAddressRanges'))
    const message = `CIDR-based ACL host patterns require metadata version ${first} or higher.`
    return itemError(ErrorCode.UNSUPPORTED_VERSION, message)
  }
  const range = parseRange(host)
  return typeof range === 'string' ? invalid(`Invalid CIDR notation '${host}': ${range}`) : null
}

/** Error messages are cut to this length, because they quote the request and must fit into a protocol string. */
const MESSAGE_LENGTH_MAX = 1000

function invalid(message: string): ItemError {
  return itemError(ErrorCode.INVALID_REQUEST, message.slice(0, MESSAGE_LENGTH_MAX))
}

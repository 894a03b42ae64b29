import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { DeleteAclsRequest, DeleteAclsResponse } from '#protocol/messages/delete-acls.js'
import {
  AclOperation,
  AclResourceType,
  ANY,
  MATCH,
  nameOfCode,
  PatternType,
  PermissionType,
} from '../../metadata/acl/acl-codes.js'
import { type AclFilter, findCandidates, matchingAcls } from '../../metadata/acl/acl-filter.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { type CommandResult, type ControllerContext, itemError, NO_ERROR, USER_RECORDS_MAX } from '../command.js'

/** Per-request limits on the number of ACLs examined by the filters and listed in the response. */
const EXAMINED_MAX = 20_000_000
const LISTED_MAX = 100_000

/** Deletes the ACLs that match the filters. An ACL that matches several filters is listed under each one. */
export function deleteAcls({
  filters,
}: DeleteAclsRequest): (context: Pick<ControllerContext, 'image'>) => CommandResult<DeleteAclsResponse> {
  return ({ image: { acls } }) => {
    const ids = new Set<string>()
    let examined = 0
    let listed = 0
    const filterResults = filters.map(filter => {
      const problem = filterProblem(filter)
      if (problem !== null) return { ...itemError(ErrorCode.INVALID_REQUEST, problem), matchingAcls: [] }
      const candidates = findCandidates(acls, filter)
      const matching = matchingAcls(acls, filter, candidates)
      for (const { id } of matching) ids.add(id)
      examined += candidates.length
      listed += matching.length
      if (ids.size > USER_RECORDS_MAX) {
        const message = `Cannot remove more than ${USER_RECORDS_MAX} acls in a single delete operation.`
        throw new ApiError(ErrorCode.INVALID_REQUEST, message)
      }
      if (examined > EXAMINED_MAX || listed > LISTED_MAX) {
        throw new ApiError(ErrorCode.INVALID_REQUEST, 'The filters cover too many ACLs: send fewer in one request.')
      }
      return { ...NO_ERROR, matchingAcls: matching.map(({ id: _, ...acl }) => ({ ...NO_ERROR, ...acl })) }
    })
    const records = [...ids].map(
      (id): MetadataRecord => ({ type: 'RemoveAccessControlEntryRecord', version: 0, value: { id } }),
    )
    return { records, response: { throttleTimeMs: 0, filterResults } }
  }
}

function filterProblem({ resourceTypeFilter, patternTypeFilter, operation, permissionType }: AclFilter): string | null {
  const isKnown = (table: Readonly<Record<string, number>>, code: number): boolean =>
    code === ANY || nameOfCode(table, code) !== undefined
  const hasPatternType = patternTypeFilter === MATCH || isKnown(PatternType, patternTypeFilter)
  if (!hasPatternType || !isKnown(AclResourceType, resourceTypeFilter)) return 'Unknown patternFilter.'
  return isKnown(AclOperation, operation) && isKnown(PermissionType, permissionType) ? null : 'Unknown entryFilter.'
}

import type { DescribeAclsRequest } from '#protocol/messages/describe-acls.js'
import type { AclEntry, AclsImage } from '../image.js'
import { AclResourceType, ANY, MATCH, PatternType } from './acl-codes.js'
import { type PatternAcls, subjectOf } from './acl-index.js'

/** Selects ACLs in DescribeAcls and DeleteAcls. Null and ANY match everything; '*' matches only '*'. */
export type AclFilter = DescribeAclsRequest

/** Preselects the ACLs that a filter may match, using the index if the filter has a resource name. */
export function findCandidates({ entries, index }: AclsImage, filter: AclFilter): AclEntry[] {
  const { resourceTypeFilter, resourceNameFilter: name, principalFilter: principal, hostFilter: host } = filter
  if (name === null) return [...entries.values()]
  const types = resourceTypeFilter === ANY ? Object.values(AclResourceType) : [resourceTypeFilter]
  const patterns = types.flatMap((type): PatternAcls[] =>
    filter.patternTypeFilter === MATCH
      ? index.patternsFor(type, name)
      : Object.values(PatternType).flatMap(patternType => index.pattern(type, patternType, name) ?? []),
  )
  if (principal === null || host === null) return patterns.flatMap(pattern => [...pattern.values()].flat())
  return patterns.flatMap(pattern => pattern.get(subjectOf(principal, host)) ?? [])
}

/** The ACLs that a filter matches, in any order. */
export function matchingAcls(
  acls: AclsImage,
  filter: AclFilter,
  candidates = findCandidates(acls, filter),
): AclEntry[] {
  const fits = (wanted: number, code: number): boolean => wanted === ANY || wanted === code
  return candidates.filter(
    acl =>
      fits(filter.resourceTypeFilter, acl.resourceType) &&
      (filter.patternTypeFilter === MATCH || fits(filter.patternTypeFilter, acl.patternType)) &&
      fits(filter.operation, acl.operation) &&
      fits(filter.permissionType, acl.permissionType) &&
      (filter.principalFilter ?? acl.principal) === acl.principal &&
      (filter.hostFilter ?? acl.host) === acl.host,
  )
}

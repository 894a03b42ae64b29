import { ApiError, ErrorCode } from '#protocol/errors.js'
import { DescribeAcls } from '#protocol/messages/describe-acls.js'
import { groupBy } from '../base/lists.js'
import { matchingAcls } from '../metadata/acl/acl-filter.js'
import type { PublishedMetadata } from '../metadata/delta.js'
import { clusterHandler } from '../request/handler.js'
import type { AuthorizerServices } from '../security/acl/authorizer.js'

/**
 * DescribeAcls 1-3.
 * Behaviour: returns the ACLs that a filter matches, by resource pattern, in any order. SECURITY_DISABLED without an
 *            authorizer.
 * Needs:     DESCRIBE on the cluster.
 * Versions:  2 flexible, 3 users as resources (KIP-373).
 */
export const describeAcls = clusterHandler(
  DescribeAcls,
  'DESCRIBE',
  ({ authorizer, metadata }: AuthorizerServices & { readonly metadata: PublishedMetadata }, filter) => {
    if (authorizer === null) {
      throw new ApiError(ErrorCode.SECURITY_DISABLED, 'No Authorizer is configured on the broker')
    }
    const matching = matchingAcls(metadata.image.acls, filter)
    const byPattern = groupBy(matching, acl => `${acl.resourceType} ${acl.patternType} ${acl.resourceName}`)
    const resources = [...byPattern.values()].map(acls => {
      const { resourceType, resourceName, patternType } = acls[0]!
      return { resourceType, resourceName, patternType, acls }
    })
    return { errorCode: ErrorCode.NONE, errorMessage: '', resources }
  },
)

import { ApiError, ErrorCode } from '#protocol/errors.js'
import { DescribeAcls } from '#protocol/messages/describe-acls.js'
import { CALLER_TAG } from '#protocol/ottla/caller-tag.js'
import { groupBy } from '../base/lists.js'
import { matchingAcls } from '../metadata/acl/acl-filter.js'
import type { PublishedMetadata } from '../metadata/delta.js'
import { clusterHandler } from '../request/handler.js'
import type { AuthorizerServices } from '../security/acl/authorizer.js'
import { principalText } from '../security/principal.js'

/**
 * DescribeAcls 1-3.
 * Behaviour: returns the ACLs that a filter matches, by resource pattern, in any order. SECURITY_DISABLED without an
 *            authorizer. On request, a tagged field (not in Kafka) has the client's own principal and address.
 * Needs:     DESCRIBE on the cluster.
 * Versions:  2 flexible, 3 users as resources (KIP-373).
 */
export const describeAcls = clusterHandler(
  DescribeAcls,
  'DESCRIBE',
  ({ authorizer, metadata }: AuthorizerServices & { readonly metadata: PublishedMetadata }, filter, { session }) => {
    if (authorizer === null) {
      throw new ApiError(ErrorCode.SECURITY_DISABLED, 'No Authorizer is configured on the broker')
    }
    const matching = matchingAcls(metadata.image.acls, filter)
    const byPattern = groupBy(matching, acl => `${acl.resourceType} ${acl.patternType} ${acl.resourceName}`)
    const resources = [...byPattern.values()].map(acls => {
      const { resourceType, resourceName, patternType } = acls[0]!
      return { resourceType, resourceName, patternType, acls }
    })
    const caller = { principal: principalText(session.principal), address: session.clientAddress }
    return {
      errorCode: ErrorCode.NONE,
      errorMessage: '',
      resources,
      ...(CALLER_TAG.isIn(filter) && CALLER_TAG.write(caller)),
    }
  },
)

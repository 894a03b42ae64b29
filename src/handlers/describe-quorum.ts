import {
  DescribeQuorum,
  type DescribeQuorumRequest,
  type DescribeQuorumResponse,
} from '#protocol/messages/describe-quorum.js'
import { OPEN_DIRECTORIES_TAG, OPEN_QUESTION_TAG, type OpenDirectory } from '#protocol/ottla/open-directories-tag.js'
import { joinTags } from '#protocol/ottla/private-tag.js'
import { clusterHandler } from '../request/handler.js'
import { answerNodeLogins, type NodeLoginsServices } from './support/node-logins.js'
import type { OpenDirectoryServices } from './support/open-directories.js'
import { refusal } from './support/quorum-services.js'

export interface QuorumView {
  describeQuorum(request: DescribeQuorumRequest): Promise<DescribeQuorumResponse>
  surveyDirectories(voters: readonly number[]): Promise<OpenDirectory[]>
}

/**
 * DescribeQuorum 0-2.
 * Behaviour: the quorum leader returns the state of voters and observers; other nodes return NOT_LEADER_OR_FOLLOWER.
 *            The only partition is partition 0 of `__cluster_metadata`. An observer disappears after five minutes
 *            without a fetch. A node that is stopping returns BROKER_NOT_AVAILABLE. On request, a tagged field says
 *            which voters can reach each other (voter-links-tag.ts), or which of their directories every local user
 *            can read (open-directories-tag.ts). Another reports on the logins of nodes (node-logins-tag.ts).
 * Needs:     DESCRIBE on the cluster.
 * Versions:  1 times of fetches (KIP-836), 2 directory ids, endpoints of the voters and error messages (KIP-853).
 */
export const describeQuorum = clusterHandler(
  DescribeQuorum,
  'DESCRIBE',
  (
    services: { readonly quorum: QuorumView } & OpenDirectoryServices & NodeLoginsServices,
    request,
    _context,
    permissions,
  ) => {
    const { quorum, openDirectories } = services
    const describe = () => quorum.describeQuorum(request).catch(error => Promise.reject(refusal(error)))
    const logins = answerNodeLogins(services, request, permissions)
    if (logins !== null) {
      return Promise.all([describe(), logins]).then(([response, tag]) => ({ ...response, ...joinTags(response, tag) }))
    }
    const question = OPEN_QUESTION_TAG.read(request)
    if (question === null) return describe()
    return Promise.all([describe(), openDirectories?.find() ?? [], quorum.surveyDirectories(question.voters)]).then(
      ([response, own, others]) => ({
        ...response,
        ...joinTags(response, OPEN_DIRECTORIES_TAG.write({ directories: [...own, ...others] })),
      }),
    )
  },
)

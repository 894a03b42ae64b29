import {
  DescribeQuorum,
  type DescribeQuorumRequest,
  type DescribeQuorumResponse,
} from '#protocol/messages/describe-quorum.js'
import { clusterHandler } from '../request/handler.js'
import { refusal } from './support/quorum-services.js'

export interface QuorumView {
  describeQuorum(request: DescribeQuorumRequest): Promise<DescribeQuorumResponse>
}

/**
 * DescribeQuorum 0-2.
 * Behaviour: the quorum leader returns the state of voters and observers; other nodes return NOT_LEADER_OR_FOLLOWER.
 *            The only partition is partition 0 of `__cluster_metadata`. An observer disappears after five minutes
 *            without a fetch. A node that is stopping returns BROKER_NOT_AVAILABLE. On request, a tagged field says
 *            which voters can reach each other (voter-links-tag.ts).
 * Needs:     DESCRIBE on the cluster.
 * Versions:  1 times of fetches (KIP-836), 2 directory ids, endpoints of the voters and error messages (KIP-853).
 */
export const describeQuorum = clusterHandler(
  DescribeQuorum,
  'DESCRIBE',
  ({ quorum }: { readonly quorum: QuorumView }, request) =>
    quorum.describeQuorum(request).catch(error => Promise.reject(refusal(error))),
)

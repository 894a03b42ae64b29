import { Vote } from '#protocol/messages/vote.js'
import { answerVote } from '../raft/network/wire-requests.js'
import { quorumHandler } from './support/quorum-services.js'

/**
 * Vote 0-2.
 * Behaviour: a candidate requests this node's vote for an epoch, or asks whether it would get it (pre-vote). A granted
 *            vote is on disk before the response.
 * Needs:     CLUSTER_ACTION on the cluster.
 * Versions:  1 directory ids and endpoints of the leader (KIP-853), 2 pre-votes (KIP-996).
 */
export const vote = quorumHandler(Vote, 'CLUSTER_ACTION', answerVote)

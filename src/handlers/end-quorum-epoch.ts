import { EndQuorumEpoch } from '#protocol/messages/end-quorum-epoch.js'
import { answerEndQuorumEpoch } from '../raft/network/wire-requests.js'
import { quorumHandler } from './support/quorum-services.js'

/**
 * EndQuorumEpoch 0-1.
 * Behaviour: a resigning quorum leader tells the voters, with the preferred order of its successors.
 * Needs:     CLUSTER_ACTION on the cluster.
 * Versions:  1 flexible, candidates with directory ids, endpoints of the leader (KIP-853).
 */
export const endQuorumEpoch = quorumHandler(EndQuorumEpoch, 'CLUSTER_ACTION', answerEndQuorumEpoch)

import { BeginQuorumEpoch } from '#protocol/messages/begin-quorum-epoch.js'
import { answerBeginQuorumEpoch } from '../raft/network/wire-requests.js'
import { quorumHandler } from './support/quorum-services.js'

/**
 * BeginQuorumEpoch 0-1.
 * Behaviour: a new quorum leader announces itself to the voters, which then follow it.
 * Needs:     CLUSTER_ACTION on the cluster.
 * Versions:  1 flexible, directory ids and endpoints of the leader (KIP-853).
 */
export const beginQuorumEpoch = quorumHandler(BeginQuorumEpoch, 'CLUSTER_ACTION', answerBeginQuorumEpoch)

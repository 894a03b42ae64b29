import { UpdateRaftVoter } from '#protocol/messages/update-raft-voter.js'
import { answerUpdateVoter } from '../raft/network/wire-requests.js'
import { quorumHandler } from './support/quorum-services.js'

/**
 * UpdateRaftVoter 0.
 * Behaviour: a voter reports its endpoints and supported levels of kraft.version to the quorum leader.
 * Needs:     CLUSTER_ACTION on the cluster.
 */
export const updateRaftVoter = quorumHandler(UpdateRaftVoter, 'CLUSTER_ACTION', answerUpdateVoter)

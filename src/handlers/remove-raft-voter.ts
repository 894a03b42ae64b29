import { RemoveRaftVoter } from '#protocol/messages/remove-raft-voter.js'
import { answerRemoveVoter } from '../raft/network/wire-requests.js'
import { quorumHandler } from './support/quorum-services.js'

/**
 * RemoveRaftVoter 0.
 * Behaviour: the quorum leader removes a controller from the voters. If it removes itself, it resigns when the change
 *            is committed.
 * Needs:     ALTER on the cluster.
 */
export const removeRaftVoter = quorumHandler(RemoveRaftVoter, 'ALTER', answerRemoveVoter)

import { AddRaftVoter } from '#protocol/messages/add-raft-voter.js'
import { answerAddVoter } from '../raft/network/wire-requests.js'
import { quorumHandler } from './support/quorum-services.js'

/**
 * AddRaftVoter 0-1.
 * Behaviour: the quorum leader adds a caught-up controller to the voters. Requires kraft.version 1; one change of the
 *            voters at a time.
 * Needs:     ALTER on the cluster.
 * Versions:  1 optional response before the change is committed (KIP-1186).
 */
export const addRaftVoter = quorumHandler(AddRaftVoter, 'ALTER', answerAddVoter)

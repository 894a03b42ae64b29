import { RemoveRaftVoter } from '#protocol/messages/remove-raft-voter.js'
import { answerRemoveVoter } from '../raft/network/wire-requests.js'
import { clusterHandler } from '../request/handler.js'
import { type QuorumServices, quorumCaller, sourceOf } from './support/quorum-services.js'

/**
 * RemoveRaftVoter 0.
 * Behaviour: the quorum leader removes a controller from the voters. If it removes itself, it resigns when the change
 *            is committed.
 * Needs:     ALTER on the cluster.
 */
export const removeRaftVoter = clusterHandler(RemoveRaftVoter, 'ALTER', (services: QuorumServices, request, context) =>
  answerRemoveVoter(quorumCaller(services), request, sourceOf(services, context)),
)

import { FetchSnapshot } from '#protocol/messages/fetch-snapshot.js'
import { answerFetchSnapshot } from '../raft/network/wire-requests.js'
import { quorumHandler } from './support/quorum-services.js'

/**
 * FetchSnapshot 0-1.
 * Behaviour: the quorum leader returns part of a snapshot of the metadata log, for a replica that is too far behind to
 *            read the log. The bootstrap snapshot, written when the storage is formatted, cannot be fetched.
 * Needs:     CLUSTER_ACTION on the cluster.
 * Versions:  1 directory id of the replica and endpoints of the leader (KIP-853).
 */
export const fetchSnapshot = quorumHandler(FetchSnapshot, 'CLUSTER_ACTION', answerFetchSnapshot)

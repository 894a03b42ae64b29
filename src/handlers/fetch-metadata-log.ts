import { Fetch } from '#protocol/messages/fetch.js'
import { answerFetch } from '../raft/network/wire-requests.js'
import { clusterHandler } from '../request/handler.js'
import { cancellingCaller, type QuorumServices, sourceOf } from './support/quorum-services.js'

/**
 * Fetch 4-18 on controller listeners.
 * Behaviour: returns the metadata log to voters and observers, including uncommitted records; or the offset to which a
 *            diverging log must be truncated; or the snapshot to fetch. A node that is not the leader responds with the
 *            current leader. A fetch without new records waits.
 * Needs:     CLUSTER_ACTION on the cluster.
 * Versions:  12 the epoch of the last record, 13 topic ids, 15 the replica as a tagged field, 17 its directory id
 *            (KIP-853), 18 its high watermark (KIP-1166).
 */
export const fetchMetadataLog = clusterHandler(Fetch, 'CLUSTER_ACTION', (services: QuorumServices, request, context) =>
  answerFetch(cancellingCaller(services, context), request, context.apiVersion, sourceOf(services, context)),
)

import { ReadShareGroupStateSummary } from '#protocol/messages/read-share-group-state-summary.js'
import { handler } from '../request/handler.js'
import { runStateRequest, type ShareStateServices } from './support/share-requests.js'

/**
 * ReadShareGroupStateSummary 0-1.
 * Behaviour: returns the epochs and start offsets of share partitions; start offset -1 for those without state.
 * Needs:     CLUSTER_ACTION on the cluster.
 * Versions:  1 the number of records whose delivery is complete (KIP-1226).
 */
export const readShareGroupStateSummary = handler(
  ReadShareGroupStateSummary,
  (services: ShareStateServices, request, _context, permissions) =>
    runStateRequest(services, request, permissions, key => ({ type: 'summary', key })),
)

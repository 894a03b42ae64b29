import { WriteShareGroupState } from '#protocol/messages/write-share-group-state.js'
import { handler } from '../request/handler.js'
import { runStateRequest, type ShareStateServices } from './support/share-requests.js'

/**
 * WriteShareGroupState 0-1.
 * Behaviour: merges state batches into the state of share partitions. The start offset never decreases.
 * Needs:     CLUSTER_ACTION on the cluster.
 * Versions:  1 the number of records whose delivery is complete (KIP-1226).
 */
export const writeShareGroupState = handler(
  WriteShareGroupState,
  (services: ShareStateServices, request, _context, permissions) =>
    runStateRequest(services, request, permissions, (key, change) => ({ type: 'write', key, change })),
)

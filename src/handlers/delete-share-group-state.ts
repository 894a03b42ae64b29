import { DeleteShareGroupState } from '#protocol/messages/delete-share-group-state.js'
import { handler } from '../request/handler.js'
import { runStateRequest, type ShareStateServices } from './support/share-requests.js'

/**
 * DeleteShareGroupState 0.
 * Behaviour: deletes the state of share partitions. A partition without state is no error.
 * Needs:     CLUSTER_ACTION on the cluster.
 */
export const deleteShareGroupState = handler(
  DeleteShareGroupState,
  (services: ShareStateServices, request, _context, permissions) =>
    runStateRequest(services, request, permissions, key => ({ type: 'delete', key })),
)

import { InitializeShareGroupState } from '#protocol/messages/initialize-share-group-state.js'
import { handler } from '../request/handler.js'
import { runStateRequest, type ShareStateServices } from './support/share-requests.js'

/**
 * InitializeShareGroupState 0.
 * Behaviour: replaces the state of share partitions by an empty one. The state epoch must not decrease.
 * Needs:     CLUSTER_ACTION on the cluster.
 */
export const initializeShareGroupState = handler(
  InitializeShareGroupState,
  (services: ShareStateServices, request, _context, permissions) =>
    runStateRequest(
      services,
      request,
      permissions,
      (key, { stateEpoch, startOffset }) => ({ type: 'initialize', key, stateEpoch, startOffset }),
      { skipsEmptyTopics: true },
    ),
)

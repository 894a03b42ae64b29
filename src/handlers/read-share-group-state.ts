import { ReadShareGroupState } from '#protocol/messages/read-share-group-state.js'
import { handler } from '../request/handler.js'
import { runStateRequest, type ShareStateServices } from './support/share-requests.js'

/**
 * ReadShareGroupState 0.
 * Behaviour: returns the state of share partitions. Stores the leader epoch, which fences earlier leaders.
 * Needs:     CLUSTER_ACTION on the cluster.
 */
export const readShareGroupState = handler(
  ReadShareGroupState,
  (services: ShareStateServices, request, _context, permissions) =>
    runStateRequest(services, request, permissions, (key, { leaderEpoch }) => ({ type: 'read', key, leaderEpoch })),
)

import { ShareAcknowledge } from '#protocol/messages/share-acknowledge.js'
import { handler } from '../request/handler.js'
import type { ShareLeaderServices } from './share-fetch.js'

/**
 * ShareAcknowledge 1-2.
 * Behaviour: accepts, releases or rejects records that the member has locked: in each partition all of them or none.
 *            Responds when the share coordinator has committed that. Needs the session of an earlier ShareFetch; epoch
 *            -1 closes it and releases the member's other records.
 * Needs:     READ on the group and on the topic.
 * Versions:  2 renewal of locks (KIP-1222).
 */
export const shareAcknowledge = handler(
  ShareAcknowledge,
  ({ shareLeader }: ShareLeaderServices, request, { listenerName }, permissions) =>
    shareLeader().acknowledge(request, listenerName, permissions),
)

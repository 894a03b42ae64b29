import { requestCodec } from '#protocol/codec.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { Reader } from '#protocol/reader.js'
import { authorizerOf } from '../request/handler.js'
import { rawHandler } from '../request/raw-handler.js'
import { ALL_PERMISSIONS } from '../security/acl/authorizer.js'
import type { ShareLeader } from '../share-delivery/share-leader.js'

export interface ShareLeaderServices {
  /** Returns the component that delivers records to share groups. The first call creates it. */
  readonly shareLeader: () => ShareLeader
}

/** The most array elements in one request. Requests that the dispatcher decodes have the same limit. */
const ELEMENTS_MAX = 500_000

/**
 * ShareFetch 1-2.
 * Behaviour: locks records of the session's partitions for a member of a share group, and returns their batches. Waits
 *            up to `maxWaitMs` for `minBytes`. Also takes acknowledgements, and responds when they are committed. Epoch
 *            0 opens the session; -1 closes it and releases the member's records.
 * Needs:     READ on the group and on the topic.
 * Versions:  2 strict record limit (KIP-1206) and renewal of locks (KIP-1222).
 */
export const shareFetch = rawHandler<ShareLeaderServices>(ShareFetch, 'alone', (services, raw) => {
  const reader = new Reader(raw.buffer, raw.start, raw.end, ELEMENTS_MAX)
  const request = requestCodec(ShareFetch, raw.apiVersion).read(reader)
  const permissions = authorizerOf(services)?.permissionsOf(raw.channel.session, ShareFetch.name) ?? ALL_PERMISSIONS
  services.shareLeader().fetch(request, raw, permissions)
})

import { Fetch } from '#protocol/messages/fetch.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import type { FetchHandler } from '../replication/fetch/fetch-handler.js'
import { readFetchRequest } from '../replication/fetch/fetch-request.js'
import type { TopicIndex } from '../replication/partition/topic-index.js'
import { rawHandler } from '../request/raw-handler.js'

export interface FetchServices {
  readonly replicas: { readonly fetchHandler: FetchHandler; readonly topics: TopicIndex }
  readonly groups?: Pick<GroupCoordinator, 'connections'>
}

/**
 * Fetch 4-18.
 * Behaviour: returns records, starting with the batch that contains the offset. Fills the response in the order of the
 *            partitions, with at least one whole batch. Waits up to `maxWaitMs` for `minBytes`, unless a partition
 *            is read from an older segment. Consumers read up to the high watermark, or up to the last stable offset.
 * Needs:     READ on the topic; for followers, CLUSTER_ACTION on the cluster instead. The staging partition of a
 *            mirror also needs ALTER on the cluster.
 * Versions:  4 isolation, 5 log start offset, 7 sessions (KIP-227), 9 leader epochs, 11 rack, 12 flexible and diverging
 *            epochs, 13 topic ids, 15 the replica as a tagged field, 16 the current leader, 17 and 18 for the metadata
 *            quorum.
 */
export const fetch = rawHandler<FetchServices>(Fetch, 'alone', ({ replicas, groups }, request) => {
  const connections = groups?.connections
  if (connections != null) {
    const { buffer, start, end, apiVersion } = request
    const { topics } = replicas
    connections.onFetch(readFetchRequest(buffer, start, end, apiVersion, topics), request.context(), topics)
  }
  replicas.fetchHandler.handle(request)
})

import type { SetAsideEntry } from '#storage/set-aside/entry.js'
import type { TopicsImage } from '../../metadata/image.js'
import type { TopicIndex } from '../../replication/partition/topic-index.js'

/**
 * Returns how a user has deleted the records of a set-aside entry, or null if the entry must stay.
 *
 * Only precautions follow a deletion. A `loss` is probably the last copy of records that the user could no longer see.
 * A topic that the metadata merely lacks does not count as deleted, because the quorum may have lost it.
 */
export function findDeletion(entry: SetAsideEntry, topics: TopicsImage, hosted: TopicIndex | undefined): string | null {
  const { kind, topicId, partition, endOffset } = entry
  if (kind !== 'precaution' || topicId === null) return null
  if (topics.isDeleted(topicId)) return 'their topic was deleted'
  const deletedBelow = hosted?.byId(topicId)?.hosted[partition]?.log.deletedBelow ?? 0
  return deletedBelow > 0 && endOffset !== null && endOffset <= deletedBelow ? 'their offsets were deleted' : null
}

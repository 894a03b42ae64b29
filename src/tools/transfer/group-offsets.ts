/** Reads and writes consumer group offsets in a running cluster. */
import { ErrorCode } from '#protocol/errors.js'
import { batches } from '../../base/lists.js'
import { commitOffsets, fetchOffsets, groupOffsets } from '../../kafka-client/admin/group-offsets.js'
import type { Client } from '../../kafka-client/client.js'
import { fallback } from '../../kafka-client/failure.js'
import { inOrder } from '../../kafka-client/partitions.js'
import type { GroupName, SavedOffset } from './saved.js'

/** The coordinator stores a commit as one batch, which may have 1 MiB by default. */
const COMMIT_BYTES_MAX = 512 * 1024
/** The most bytes of a stored offset, without its texts. */
const RECORD_BYTES = 80

/** Reads the committed offsets of a group, or the start offsets of a share group. An unknown group has none. */
export async function readTargetOffsets(client: Client, { id, type }: GroupName): Promise<SavedOffset[]> {
  const read = type === 'share' ? readStartOffsets : readCommitted
  return (await read(client, id).catch(fallback(null, ErrorCode.GROUP_ID_NOT_FOUND))) ?? []
}

/**
 * Sets offsets of a group, and creates the group if necessary. The coordinator refuses that while the group has
 * members, and the result is then 'active'. A share group forgets what it has acknowledged in these partitions.
 */
export async function writeTargetOffsets(
  client: Client,
  { id, type }: GroupName,
  offsets: readonly SavedOffset[],
): Promise<'written' | 'active'> {
  if (offsets.length === 0) return 'written'
  const writing = type === 'share' ? groupOffsets(client, id, type).write(offsets) : commit(client, id, offsets)
  return writing.then(() => 'written', fallback('active', ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.NON_EMPTY_GROUP))
}

async function readStartOffsets(client: Client, groupId: string): Promise<SavedOffset[]> {
  const offsets = await groupOffsets(client, groupId, 'share').read()
  return offsets.map(({ topic, partition, offset }) => ({ topic, partition, offset, leaderEpoch: -1, metadata: '' }))
}

async function readCommitted(client: Client, groupId: string): Promise<SavedOffset[]> {
  return inOrder(savedOffsetsOf(await fetchOffsets(client, groupId)).filter(({ offset }) => offset >= 0))
}

/** Converts one group of an OffsetFetch response. A partition without a committed offset has the offset -1. */
export function savedOffsetsOf({ topics }: Awaited<ReturnType<typeof fetchOffsets>>): SavedOffset[] {
  return topics.flatMap(({ name, partitions }) =>
    partitions.map(one => ({
      topic: name,
      partition: one.partitionIndex,
      offset: one.committedOffset,
      leaderEpoch: one.committedLeaderEpoch,
      metadata: one.metadata ?? '',
    })),
  )
}

async function commit(client: Client, groupId: string, offsets: readonly SavedOffset[]): Promise<void> {
  const textBytes = offsets.reduce(
    (most, one) => Math.max(most, Buffer.byteLength(groupId + one.topic + one.metadata)),
    0,
  )
  for (const some of batches(offsets, Math.ceil(COMMIT_BYTES_MAX / (RECORD_BYTES + textBytes)))) {
    // Drop the source's leader epoch. A consumer would wait until the target's leader has reached it.
    await commitOffsets(client, groupId, some, ({ metadata }) => metadata)
  }
}

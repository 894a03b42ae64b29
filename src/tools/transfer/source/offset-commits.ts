import { messageCodec } from '#protocol/codec.js'
import { OffsetCommitKey, OffsetCommitValue } from '#protocol/internal/group-records.js'
import { clampLong } from '#protocol/records/long.js'
import { readRecords } from '#protocol/records/reader.js'
import { entryOf } from '../../../base/lists.js'
import { readerOf } from '../../../coordinator/record-codec.js'
import { isToolGroup } from '../../../kafka-client/admin/tool-groups.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import type { SavedGroup, SavedOffset } from '../saved.js'
import type { TxnPart } from './cut.js'
import type { SavedLog } from './saved-log.js'

interface Commit extends TopicPartition {
  readonly group: string
  /** The committed offset, or null if the record deletes it. */
  readonly value: SavedOffset | null
  readonly part: TxnPart | null
}

/**
 * Replays the tail of `__consumer_offsets`, so that the saved offsets match the saved transactions. OffsetFetch alone
 * does not show which transaction has committed an offset. So the backup notes the topic's last stable offsets, calls
 * OffsetFetch, and then applies the later commits of the transactions that it keeps.
 */
export class OffsetCommits {
  /** Becomes false if this version of Ottla cannot decode a record. */
  isReadable = true
  readonly #commits: Commit[] = []

  listenTo(log: SavedLog): void {
    log.onBatch = (bytes, position, part) => {
      try {
        for (const { key, value, offset } of readRecords(bytes, position)) {
          if (key !== null && (part !== null || log.slotOf(offset) === 0)) this.#add(key, value, part)
        }
      } catch {
        this.isReadable = false
      }
    }
  }

  appliedTo(groups: readonly SavedGroup[], late: ReadonlySet<TxnPart>): SavedGroup[] {
    const byId = new Map(groups.map(group => [group.id, group]))
    const offsets = new Map(groups.map(group => [group.id, new Map(group.offsets.map(one => [nameOf(one), one]))]))
    for (const commit of this.#commits) {
      const { group, value, part } = commit
      if (part !== null && (!part.marker?.isCommit || late.has(part))) continue
      if (value === null) offsets.get(group)?.delete(nameOf(commit))
      else entryOf(offsets, group, () => new Map()).set(nameOf(commit), value)
    }
    return [...offsets].map(([id, own]) => ({
      ...(byId.get(id) ?? { id, type: 'classic', options: {} }),
      offsets: [...own.values()],
    }))
  }

  #add(key: Uint8Array, bytes: Uint8Array | null, part: TxnPart | null): void {
    const keyReader = readerOf(key)
    // Only key types 0 and 1 are offset commits, and both have the same fields.
    if (keyReader.int16() > OffsetCommitKey.key) return
    const { group, topic, partition } = messageCodec(OffsetCommitKey, 0).read(keyReader)
    if (isToolGroup(group)) return
    const reader = bytes && readerOf(bytes)
    const found = reader && messageCodec(OffsetCommitValue, reader.int16()).read(reader)
    const value = found && {
      topic,
      partition,
      offset: clampLong(found.offset),
      leaderEpoch: found.leaderEpoch,
      metadata: found.metadata,
    }
    this.#commits.push({ group, topic, partition, value, part })
    if (value !== null) part?.consumed.push({ partition: nameOf(value), offset: value.offset })
  }
}

import { mapConcurrently } from '../../../base/concurrency.js'
import { listed } from '../../../base/place.js'
import type { GroupView } from '../../../kafka-client/admin/described-group.js'
import { existingTopic } from './create-topics.js'
import { committedOffsets, type GroupOffsets, shareLags, stateText, watchGroup } from './group-requests.js'
import { NotYet, type Operation } from './operation.js'
import { PartitionReader } from './partition-reader.js'
import { type PartitionRequests, partitionsOf } from './partition-requests.js'

/** Waits until a group has committed all records of `topics`, or of its own topics if `topics` is null. */
export function consumed(operation: Operation, groupId: string, topics: readonly string[] | null): Promise<void> {
  const lags = new Lags()
  return watchGroup(operation, groupId, async group => {
    const isShare = group?.type === 'share'
    const offsets = await (isShare ? shareLags : committedOffsets)(operation, groupId)
    const names = topics ?? topicsOf(operation, group, offsets)
    const partitions = names.flatMap(name => partitionsOf(operation, existingTopic(operation, name)))
    const lines = await mapConcurrently(partitions, async each => {
      const known = offsets.get(each.topic.name)?.get(each.index)
      if (!isShare || known === undefined) return await lags.of(each, known)
      return known === 0 ? null : `${each.name}: lag ${known}`
    })
    const behind = lines.filter(line => line !== null)
    if (behind.length > 0) throw new NotYet(`${stateText(group)}\n  ${listed(behind, '\n  ')}`)
  })
}

function topicsOf({ image }: Operation, group: GroupView | null, offsets: GroupOffsets): string[] {
  // Wait for a rebalance to end, because the coordinator does not report subscriptions during one.
  if (group === null || !['Stable', 'Empty'].includes(group.state)) throw new NotYet(stateText(group))
  const names = [...(group.subscribed.size > 0 ? group.subscribed : offsets.keys())]
  const existing = names.filter(name => image.topics.byName(name) !== undefined)
  if (existing.length > 0) return existing.sort()
  const reason = names.length === 0 ? 'it has committed no offsets' : `its topics do not exist: ${listed(names)}`
  throw new NotYet(`${stateText(group)}, and ${reason}`)
}

/**
 * Measures a group's lag. Transaction markers and aborted records do not count: many clients never commit past them.
 */
class Lags {
  /** For each partition, the offset of a record known to be unconsumed. It saves reading the log on every retry. */
  readonly #unconsumed = new Map<string, number>()

  /** Returns a line that describes the group's lag on this partition, or null if the group has caught up. */
  async of(partition: PartitionRequests, committed: number | undefined): Promise<string | null> {
    const end = await partition.offset('end')
    if ((committed ?? 0) >= end) return null
    const from = Math.max(committed ?? 0, await partition.offset('start'))
    const position = committed === undefined ? 'no committed offset' : `committed offset ${committed}`
    const line = `${partition.name}: lag ${end - from} (${position}, end offset ${end})`
    if (from <= (this.#unconsumed.get(partition.name) ?? -1)) return line
    const reader = new PartitionReader(partition, from, false)
    for await (const records of reader.read()) {
      this.#unconsumed.set(partition.name, records.at(-1)!.offset)
      return line
    }
    return reader.isBlocked ? `${line}, behind an open transaction` : null
  }
}

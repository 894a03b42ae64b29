import { mapConcurrently } from '../../../base/concurrency.js'
import { listed } from '../../../base/place.js'
import type { GroupView } from '../../../kafka-client/admin/described-group.js'
import { existingTopic } from './create-topics.js'
import { committedOffsets, type GroupOffsets, shareLags, stateText, watchGroup } from './group-requests.js'
import { NotYet, type Operation } from './operation.js'
import { PartitionReader } from './partition-reader.js'
import { type PartitionRequests, partitionsOf } from './partition-requests.js'

/** Waits until no record follows the committed offsets of a group. `topics`: null for those of the group. */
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
  // During a rebalance, the coordinator does not tell the subscriptions.
  if (group === null || !['Stable', 'Empty'].includes(group.state)) throw new NotYet(stateText(group))
  const names = [...(group.subscribed.size > 0 ? group.subscribed : offsets.keys())]
  const existing = names.filter(name => image.topics.byName(name) !== undefined)
  if (existing.length > 0) return existing.sort()
  const reason = names.length === 0 ? 'it has committed no offsets' : `its topics do not exist: ${listed(names)}`
  throw new NotYet(`${stateText(group)}, and ${reason}`)
}

/**
 * Transaction markers and aborted records do not count as lag, because many clients never commit an offset after them.
 */
class Lags {
  /** The offset of a record that the group had not consumed, by partition. It saves reading the log again. */
  readonly #unconsumed = new Map<string, number>()

  /** Describes the lag; null if there is none. */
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

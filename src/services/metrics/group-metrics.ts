import type { Long } from '#protocol/records/long.js'
import type { GroupMachine } from '../../coordinator/group/group-machine.js'
import type { Group } from '../../coordinator/group/group-types.js'
import { isToolGroup } from '../../kafka-client/admin/tool-groups.js'
import { type ReportSeries, type Scrape, toLabel } from './catalog.js'
import type { HighWatermarks } from './high-watermarks.js'

const STATES: { readonly [G in Group as G['type']]: readonly G['state'][] } = {
  classic: ['Empty', 'PreparingRebalance', 'CompletingRebalance', 'Stable'],
  consumer: ['Empty', 'Assigning', 'Reconciling', 'Stable'],
  share: ['Empty', 'Stable'],
  streams: ['Empty', 'NotReady', 'Assigning', 'Reconciling', 'Stable'],
}

export interface GroupPosition {
  /** The committed offset, or the start offset of a share group. */
  readonly offset: Long
  /** The number of records after `offset` that a share group has acknowledged or archived. */
  readonly finished?: number
}

export interface ConsumedTopic {
  /** The group id, as the value of a label. */
  readonly group: string
  readonly topic: string
  /** The group's position in each partition, or null where it is not available. */
  readonly partitions: Iterable<readonly [number, GroupPosition | null]>
}

/** Counts the groups that this broker coordinates. */
export function* reportGroups(shards: readonly GroupMachine[], report: ReportSeries): Scrape {
  const states = new Map<string, number>()
  const countOf = (state: string) => states.get(state) ?? 0
  let groupCount = 0
  let offsetCount = 0
  for (const { groups, offsets } of shards) {
    for (const { groupId, type, state, members } of [...groups.values()]) {
      groupCount++
      for (const key of [state, type + state]) states.set(key, countOf(key) + 1)
      for (const partitions of offsets.of(groupId).values()) offsetCount += partitions.size
      report('kafka_consumergroup_members', members.size, toLabel(groupId))
      yield
    }
  }
  for (const [type, names] of Object.entries(STATES)) {
    for (const state of names) report('ottla_groups', countOf(type + state), type, state)
  }
  report('kafka_coordinator_group_groupmetadatamanager_numgroups', groupCount)
  report('kafka_coordinator_group_groupmetadatamanager_numgroupsstable', countOf('Stable'))
  report('kafka_coordinator_group_groupmetadatamanager_numgroupsempty', countOf('Empty'))
  report('kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance', countOf('PreparingRebalance'))
  report('kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance', countOf('CompletingRebalance'))
  report('kafka_coordinator_group_groupmetadatamanager_numoffsets', offsetCount)
}

/** Tells `ends` which partitions the groups consume, so that it fetches their high watermarks. */
export function* wantHighWatermarks(topics: Iterable<ConsumedTopic>, ends: HighWatermarks): Scrape {
  for (const { topic, partitions } of topics) {
    for (const [partition] of partitions) {
      ends.want(topic, partition)
      yield
    }
  }
}

/** Reports consumer lag. The groups of backups and mirrors are left out, because they have their own metrics. */
export function* reportLag(topics: Iterable<ConsumedTopic>, ends: HighWatermarks, report: ReportSeries): Scrape {
  let unknown = 0
  for (const { group, topic, partitions } of topics) {
    if (isToolGroup(group)) continue
    let sum: number | null = null
    for (const [partition, position] of partitions) {
      yield
      if (position === null) {
        unknown++
        continue
      }
      const offset = Number(position.offset)
      // Some clients commit -1 for "no offset".
      if (offset < 0) continue
      report('kafka_consumergroup_current_offset', offset, group, topic, partition)
      const end = ends.of(topic, partition)
      if (end === null) {
        unknown++
        continue
      }
      // Clamp the lag at 0, because the group may have committed a higher offset since we read the high watermark.
      const lag = Math.max(0, end - offset - (position.finished ?? 0))
      report('kafka_consumergroup_lag', lag, group, topic, partition)
      sum = (sum ?? 0) + lag
    }
    if (sum !== null) report('kafka_consumergroup_lag_sum', sum, group, topic)
  }
  report('ottla_consumergroup_unknown_lags', unknown)
}

/** Lists each group's topics. It iterates over copies, because groups may change while the generator is paused. */
export function* consumedTopics(
  shards: readonly GroupMachine[],
  shared: readonly ConsumedTopic[],
): Iterable<ConsumedTopic> {
  yield* shared
  // Skip the ids already reported as share groups, in case a group has changed its type during the scrape.
  const sharing = new Set(shared.map(({ group }) => group))
  for (const { offsets } of shards) {
    for (const groupId of offsets.groupIds()) {
      const group = toLabel(groupId)
      if (sharing.has(group)) continue
      for (const [topic, partitions] of [...offsets.of(groupId)]) yield { group, topic, partitions: [...partitions] }
    }
  }
}

import type { GroupMachine } from '../coordinator/group/group-machine.js'
import type { Report, Steps } from './catalog.js'
import type { HighWatermarks } from './high-watermarks.js'
import { labelOf } from './label.js'

/** Counts the groups that this broker coordinates. */
export function* reportGroups(shards: readonly GroupMachine[], report: Report): Steps {
  const states = new Map<string, number>()
  const countOf = (state: string) => states.get(state) ?? 0
  let groupCount = 0
  let offsetCount = 0
  for (const { groups, offsets } of shards) {
    for (const { groupId, state, members } of [...groups.values()]) {
      groupCount++
      states.set(state, countOf(state) + 1)
      for (const partitions of offsets.of(groupId).values()) offsetCount += partitions.size
      report('kafka_consumergroup_members', members.size, labelOf(groupId))
      yield
    }
  }
  report('kafka_coordinator_group_groupmetadatamanager_numgroups', groupCount)
  report('kafka_coordinator_group_groupmetadatamanager_numgroupsstable', countOf('Stable'))
  report('kafka_coordinator_group_groupmetadatamanager_numgroupsempty', countOf('Empty'))
  report('kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance', countOf('PreparingRebalance'))
  report('kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance', countOf('CompletingRebalance'))
  report('kafka_coordinator_group_groupmetadatamanager_numoffsets', offsetCount)
}

/** Notes the partitions for which groups have offsets. */
export function* wantHighWatermarks(shards: readonly GroupMachine[], ends: HighWatermarks): Steps {
  for (const { topic, partitions } of committedTopics(shards)) {
    for (const [partition] of partitions) {
      ends.want(topic, partition)
      yield
    }
  }
}

export function* reportLag(shards: readonly GroupMachine[], ends: HighWatermarks, report: Report): Steps {
  let unknown = 0
  for (const { group, topic, partitions } of committedTopics(shards)) {
    let sum: number | null = null
    for (const [partition, { offset }] of partitions) {
      yield
      // Some clients commit -1 for "no offset".
      if (offset < 0) continue
      report('kafka_consumergroup_current_offset', offset, group, topic, partition)
      const end = ends.of(topic, partition)
      if (end === null) {
        unknown++
        continue
      }
      // The commit may be newer than the high watermark.
      const lag = Math.max(0, end - offset)
      report('kafka_consumergroup_lag', lag, group, topic, partition)
      sum = (sum ?? 0) + lag
    }
    if (sum !== null) report('kafka_consumergroup_lag_sum', sum, group, topic)
  }
  report('ottla_consumergroup_unknown_lags', unknown)
}

/** Iterates over copies: an entry that is deleted and added again between two steps would come twice. */
function* committedTopics(shards: readonly GroupMachine[]) {
  for (const { offsets } of shards) {
    for (const groupId of offsets.groupIds()) {
      const group = labelOf(groupId)
      for (const [topic, partitions] of [...offsets.of(groupId)]) yield { group, topic, partitions: [...partitions] }
    }
  }
}

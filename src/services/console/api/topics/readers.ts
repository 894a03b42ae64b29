/** Finds the groups that read each topic, including those that have not committed an offset yet. */
import { groupBy, unique } from '../../../../base/lists.js'
import type { GroupLag } from '../../../../kafka-client/admin/group-list.js'
import type { Survey } from '../../../../kafka-client/admin/survey.js'
import { nameOf, type TopicPartition } from '../../../../kafka-client/partitions.js'
import { type MessageCounts, totalOf, withAssignments } from '../groups/uncommitted.js'
import type { GroupOfTopic, TopicGroup } from './types.js'

/** Returns a row for each group, and the rows of each topic. `counts` must cover `partitions`. */
export async function findReaders(
  survey: Survey,
  listed: readonly GroupLag[],
  partitions: readonly TopicPartition[],
  counts: MessageCounts,
) {
  const perTopic = (all: readonly TopicPartition[]) => groupBy(all, ({ topic }) => topic)
  const mayHaveMessages = (one: TopicPartition) => counts.get(nameOf(one)) !== 0
  const filled = perTopic(partitions.filter(mayHaveMessages))
  const byTopic = new Map(partitions.map(({ topic }) => [topic, [] as GroupOfTopic[]]))
  const groups: TopicGroup[] = []

  for (const one of await withAssignments(survey, listed)) {
    const { group, state } = one
    groups.push({
      group,
      state,
      lag: one.lag,
      lagAtLeast: one.lagAtLeast,
      uncommitted: totalOf(one.withoutOffset, counts),
    })
    const lags = new Map(one.topics.map(lag => [lag.topic, lag]))
    const withoutOffset = perTopic(one.withoutOffset)
    const filledWithOffset = perTopic(one.offsets?.filter(mayHaveMessages) ?? [])
    for (const topic of unique([...lags.keys(), ...withoutOffset.keys()])) {
      const { lag = null, lagAtLeast } = lags.get(topic) ?? {}
      const lacksOffsets = (filledWithOffset.get(topic)?.length ?? 0) < (filled.get(topic)?.length ?? 0)
      byTopic.get(topic)?.push({
        group,
        state,
        lag,
        lagAtLeast,
        uncommitted: totalOf(withoutOffset.get(topic) ?? [], counts),
        hasOffsets: lags.has(topic),
        mayHaveUnread: lag !== 0 || lacksOffsets,
      })
    }
  }
  return { groups, byTopic }
}

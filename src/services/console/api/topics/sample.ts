/** Reads offsets, sizes and lag of topics, with a few requests for each broker. */
import { groupBy } from '../../../../base/lists.js'
import { REMOTE_METADATA_TOPIC } from '../../../../config/tiering/tiering-settings.js'
import { backupNameOf } from '../../../../kafka-client/admin/backup-groups.js'
import { topicConfigs } from '../../../../kafka-client/admin/configs.js'
import { groupLags } from '../../../../kafka-client/admin/group-list.js'
import { leaderLogs } from '../../../../kafka-client/admin/leader-logs.js'
import { type RecordedBackup, recordedBackups } from '../../../../kafka-client/admin/recorded-backups.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import { tieredTopics } from '../../../../kafka-client/admin/tier-options.js'
import { surveyTiers } from '../../../../kafka-client/admin/tiers.js'
import { healthOf } from '../../../../kafka-client/admin/topics.js'
import type { Client } from '../../../../kafka-client/client.js'
import { EARLIEST, LATEST } from '../../../../kafka-client/offsets.js'
import { nameOf, type PartitionInfo, type Topic } from '../../../../kafka-client/partitions.js'
import { wallTime } from '../../../../runtime/node/real-time.js'
import type { Millis } from '../../../../runtime/ports.js'
import type { PartitionRow, TopicGroup } from './types.js'

/** With more topics than this, skip looking up which are tiered, unless there are signs of tiered storage. */
const FEW_TOPICS = 500

export interface SampledTopic extends Omit<Topic, 'partitions'> {
  readonly partitions: readonly PartitionRow[]
  readonly groups: readonly TopicGroup[]
}

export interface Sample {
  /** When the end offsets were requested. */
  readonly time: Millis
  readonly topics: readonly SampledTopic[]
  /** All groups of the cluster except those of backups, each with its lag in these topics. */
  readonly groups: readonly TopicGroup[]
  readonly backups: readonly RecordedBackup[]
  readonly gaps: readonly string[]
}

export async function takeSample(client: Client, topics: readonly Topic[]): Promise<Sample> {
  const survey = new Survey(client)
  const all = topics.flatMap(({ partitions }) => partitions)
  // The start offsets are read first, so that retention cannot move them past the end offsets that were read.
  const starts = await survey.offsets(all, EARLIEST)
  const time = wallTime()
  const ends = await survey.offsets(all, LATEST)
  const logs = await leaderLogs(survey, all)
  const mayBeTiered =
    topics.length <= FEW_TOPICS ||
    topics.some(({ name }) => name === REMOTE_METADATA_TOPIC) ||
    [...logs.values()].some(({ tier }) => tier !== null)
  const tiered = await tieredTopics(client, mayBeTiered ? topics : [])
  const tiers = await surveyTiers(
    survey,
    all.filter(({ topic }) => tiered.has(topic)),
    logs,
  )
  const listed = await groupLags(survey, ends)
  // Omit the groups that record backup progress. Their lag grows between backups, and would mask real consumer lag.
  const groups = listed.filter(({ group }) => backupNameOf(group) === null)
  const backups = await recordedBackups(survey, listed, time)
  const weakened = topics.filter(({ partitions }) => partitions.some(one => one.isr.length < one.replicas.length))
  const configs = await topicConfigs(client, weakened, ['min.insync.replicas'])
  const lags = groups.flatMap(({ group, state, topics: read }) => read.map(one => ({ group, state, ...one })))
  const groupsByTopic = groupBy(lags, ({ topic }) => topic)
  const rowOf = (one: PartitionInfo): PartitionRow => {
    const { partition, leader, replicas, isr } = one
    const name = nameOf(one)
    const [start = null, end = null, bytes = null] = [starts.get(name), ends.get(name), logs.get(name)?.bytes]
    const row = { partition, leader, replicas, isr, health: healthOf(one, configs), start, end, bytes }
    return tiers.has(name) ? { ...row, tiers: tiers.get(name)! } : row
  }
  return {
    time,
    topics: topics.map(topic => ({
      ...topic,
      partitions: topic.partitions.map(rowOf),
      groups: groupsByTopic.get(topic.name)?.map(groupRowOf) ?? [],
    })),
    groups: groups.map(groupRowOf),
    backups,
    gaps: survey.gaps,
  }
}

function groupRowOf({ group, state, lag }: TopicGroup): TopicGroup {
  return { group, state, lag }
}

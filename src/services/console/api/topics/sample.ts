/** Reads offsets, sizes and lag of topics, with a few requests for each broker. */
import { REMOTE_METADATA_TOPIC } from '../../../../config/tiering/tiering-settings.js'
import { topicConfigs } from '../../../../kafka-client/admin/configs.js'
import { type CopyState, readCopyStates } from '../../../../kafka-client/admin/copy-states.js'
import { groupLags } from '../../../../kafka-client/admin/group-list.js'
import { leaderLogs } from '../../../../kafka-client/admin/leader-logs.js'
import { mirrorOfTopic } from '../../../../kafka-client/admin/mirror-marks.js'
import { type RecordedBackup, recordedBackups } from '../../../../kafka-client/admin/recorded-backups.js'
import { type RecordedMirror, recordedMirrors } from '../../../../kafka-client/admin/recorded-mirrors.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import { tieredTopics } from '../../../../kafka-client/admin/tier-options.js'
import { surveyTiers } from '../../../../kafka-client/admin/tiers.js'
import { isToolGroup } from '../../../../kafka-client/admin/tool-groups.js'
import { healthOf } from '../../../../kafka-client/admin/topics.js'
import type { Client } from '../../../../kafka-client/client.js'
import { EARLIEST, LATEST } from '../../../../kafka-client/offsets.js'
import { nameOf, type PartitionInfo, type Topic } from '../../../../kafka-client/partitions.js'
import { wallTime } from '../../../../runtime/node/real-time.js'
import type { Millis } from '../../../../runtime/ports.js'
import { countsBetween } from '../groups/uncommitted.js'
import { findReaders } from './readers.js'
import type { GroupOfTopic, PartitionRow, TopicGroup } from './types.js'

/** With more topics than this, skip looking up which are tiered or copies, unless there are signs of them. */
const FEW_TOPICS = 500

export interface SampledTopic extends Omit<Topic, 'partitions'> {
  readonly partitions: readonly PartitionRow[]
  readonly groups: readonly GroupOfTopic[]
  readonly copy?: CopyState | undefined
}

export interface Sample {
  /** When the end offsets were requested. */
  readonly time: Millis
  readonly topics: readonly SampledTopic[]
  /** All groups of the cluster except those of backups and mirrors, each with its lag in these topics. */
  readonly groups: readonly TopicGroup[]
  readonly backups: readonly RecordedBackup[]
  readonly mirrors: readonly RecordedMirror[]
  readonly hasSilentBroker?: boolean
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
  const groups = listed.filter(({ group }) => !isToolGroup(group))
  const backups = await recordedBackups(survey, listed, time)
  const mayHaveCopies =
    topics.length <= FEW_TOPICS ||
    survey.halfRestored.size > 0 ||
    topics.some(({ name }) => mirrorOfTopic(name) !== null)
  const copies = await readCopyStates(client, mayHaveCopies ? topics : [])
  const mirrors = await recordedMirrors(survey, listed, copies, wallTime())
  const weakened = topics.filter(({ partitions }) => partitions.some(one => one.isr.length < one.replicas.length))
  const configs = await topicConfigs(client, weakened, ['min.insync.replicas'])
  const readers = await findReaders(survey, groups, all, countsBetween(all, starts, ends))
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
      groups: readers.byTopic.get(topic.name) ?? [],
      copy: copies.get(topic.name),
    })),
    groups: readers.groups,
    backups,
    mirrors,
    hasSilentBroker: survey.hasSilentBroker,
    gaps: survey.gaps,
  }
}

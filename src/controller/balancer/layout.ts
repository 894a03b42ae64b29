/** Combines the controller's metadata with what the brokers report of their log directories. */
import { ErrorCode } from '#protocol/errors.js'
import type { DescribeLogDirsResponse } from '#protocol/messages/describe-log-dirs.js'
import { isPause, type Steps } from '../../base/slices.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { topicConfigOf } from '../../config/topic-config.js'
import { demotionIn } from '../../metadata/demotion.js'
import { type MetadataImage, NO_LEADER, type PartitionImage, ResourceType } from '../../metadata/image.js'
import type { DirectoryLayout, Layout, NodeLayout, PartitionLayout } from '../../planner/layout.js'
import { listReportedLogs } from '../../planner/reported-logs.js'
import { isActiveBroker, isCordoned, isReassigning } from '../cluster-view.js'
import { partitionKey, targetOf } from './state.js'

export type DirectoryReport = DescribeLogDirsResponse['results'][number]
/** The reported log directories of each node. Nodes that did not respond are omitted. */
export type Reports = ReadonlyMap<number, readonly DirectoryReport[]>

export interface LayoutInput {
  readonly image: MetadataImage
  readonly config: BrokerConfig
  readonly reports: Reports
  /** Whether no other node answered DescribeLogDirs. The balancer then assumes that they all have free space. */
  readonly areOthersSilent: boolean
}

const CLOSED: readonly DirectoryLayout[] = [{ path: '', isOnline: true, isCordoned: true, space: null }]

export function buildNodeLayouts({ image, reports, areOthersSilent }: LayoutInput): NodeLayout[] {
  const { cluster } = image
  const demoted = demotionIn(image)?.brokerId
  return Array.from(cluster.brokers.values(), ({ id, rack }) => {
    const isClosed = isCordoned(cluster, id) || id === demoted
    const reported = reports.get(id)?.map(report => toDirectoryLayout(report, isClosed))
    const directories = reported ?? (areOthersSilent && !isClosed ? [] : CLOSED)
    return { id, rack, isUp: isActiveBroker(cluster, id), directories }
  })
}

function toDirectoryLayout(report: DirectoryReport, isClosed: boolean): DirectoryLayout {
  const { logDir: path, errorCode, totalBytes = -1, usableBytes: freeBytes = -1 } = report
  const space = totalBytes > 0 && freeBytes >= 0 ? { totalBytes, freeBytes } : null
  return { path, isOnline: errorCode === ErrorCode.NONE, isCordoned: isClosed || report.isCordoned === true, space }
}

/** Whether disk usage would exceed `percent` after adding `moreBytes`. False if the disk size is unknown. */
export function isAbove({ space }: Pick<DirectoryLayout, 'space'>, percent: number, moreBytes = 0): boolean {
  return space !== null && space.totalBytes - space.freeBytes + moreBytes > (space.totalBytes * percent) / 100
}

/** Finds the directories of a partition's current and future replica in one node's report. */
export function findReplicaDirectories(reports: readonly DirectoryReport[], topic: string, partition: number) {
  const pathOf = (isFuture: boolean) =>
    reports.find(({ topics }) =>
      topics.some(
        ({ name, partitions }) =>
          name === topic && partitions.some(one => one.partitionIndex === partition && one.isFutureKey === isFuture),
      ),
    )?.logDir
  return { current: pathOf(false), future: pathOf(true) }
}

interface Draft extends PartitionLayout {
  bytes: number
  isMoving: boolean
  readonly directories: (string | null)[]
}

export function minIsrOf({ image, config }: LayoutInput, topic: string): number {
  return topicConfigOf(config, image.configs.of(ResourceType.TOPIC, topic)).minInsyncReplicas
}

/** Builds the layout of a partition from the metadata alone, without its size and directories. */
export function buildPartitionLayout(topic: string, partition: number, image: PartitionImage, minIsr: number): Draft {
  const replicas = targetOf(image)
  const leader = image.leader === NO_LEADER ? null : image.leader
  const directories = replicas.map(() => null)
  const isMoving = isReassigning(image)
  return { topic, partition, replicas, directories, leader, isr: image.isr, minIsr, bytes: 0, isMoving }
}

export interface ReportedLayout {
  readonly layout: Layout
  /** The keys of the partitions that are moving between the directories of a node. */
  readonly copying: readonly string[]
}

/**
 * Builds the planner's layout of the cluster, in slices. It captures the topics at the start, so later records do not
 * affect it. The partitions in `pinned` are marked as moving, so that the planner leaves them alone.
 */
export function* buildLayout(
  input: LayoutInput,
  pinned: Iterable<{ topic: string; partition: number }>,
): Steps<ReportedLayout> {
  const nodes = buildNodeLayouts(input)

  const partitions: Draft[] = []
  const byTopic = new Map<string, Draft[]>()
  for (const topic of [...input.image.topics.all()]) {
    const minIsr = minIsrOf(input, topic.name)
    const drafts: Draft[] = []
    byTopic.set(topic.name, drafts)
    for (const partition of topic.partitions) {
      const draft = buildPartitionLayout(topic.name, drafts.length, partition, minIsr)
      drafts.push(draft)
      if (isPause(partitions.push(draft))) yield
    }
    yield
  }

  // Add the sizes and directories that the brokers have reported.
  const copying: string[] = []
  let seen = 0
  for (const [id, directories] of input.reports) {
    for (const { topic, partition, directory, bytes, isFuture } of listReportedLogs(directories)) {
      if (isPause(++seen)) yield
      const draft = byTopic.get(topic)?.[partition]
      const at = draft?.replicas.indexOf(id) ?? -1
      if (draft === undefined || at < 0) continue
      draft.bytes = Math.max(draft.bytes, bytes)
      draft.directories[at] = directory
      if (!isFuture) continue
      draft.isMoving = true
      copying.push(partitionKey(draft))
    }
  }

  for (const { topic, partition } of pinned) {
    const draft = byTopic.get(topic)?.[partition]
    if (draft !== undefined) draft.isMoving = true
    if (isPause(++seen)) yield
  }

  return { layout: { nodes, partitions }, copying }
}

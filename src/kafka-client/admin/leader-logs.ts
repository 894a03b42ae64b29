import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { type ReportedTier, TIER_TAG } from '#protocol/ottla/log-dir-tags.js'
import { allFinished } from '../../base/concurrency.js'
import { batches } from '../../base/lists.js'
import { byLeader, byTopic, nameOf, type PartitionInfo } from '../partitions.js'
import type { Survey } from './survey.js'

const PARTITIONS_PER_REQUEST = 2000

export interface LeaderLog {
  /** The size of the log on the leader's disk, without remote segments. */
  readonly bytes: number
  /** The log directory. Its sizes are -1 if the broker does not report them. */
  readonly directory: { readonly path: string; readonly totalBytes: number; readonly usableBytes: number }
  /** The state of tiered storage. Null if the log is not tiered, or if the broker is Apache Kafka. */
  readonly tier: ReportedTier | null
}

/** Describes each partition's log on its leader, by partition name. Unreported logs are left out. */
export async function leaderLogs(
  survey: Survey,
  partitions: readonly PartitionInfo[],
): Promise<Map<string, LeaderLog>> {
  const found = new Map<string, LeaderLog>()
  const askLeader = async (led: readonly PartitionInfo[]) => {
    const { leader } = led[0]!
    if (leader === null) return
    for (const batch of batches(led, PARTITIONS_PER_REQUEST)) {
      const topics = byTopic(batch, one => one.partition).map(one => ({ topic: one.name, partitions: one.partitions }))
      const response = await survey.ask(leader, DescribeLogDirs, { topics, ...TIER_TAG.request })
      if (response === null) return
      if (response.results.length === 0) return survey.addGap('Sizes need the permission Describe on the cluster.')
      for (const { logDir: path, totalBytes, usableBytes, topics: hosted } of response.results) {
        const directory = { path, totalBytes, usableBytes }
        for (const { name: topic, partitions: logs } of hosted) {
          for (const log of logs.filter(({ isFutureKey }) => !isFutureKey)) {
            const name = nameOf({ topic, partition: log.partitionIndex })
            found.set(name, { bytes: log.partitionSize, directory, tier: TIER_TAG.read(log) })
          }
        }
      }
    }
  }
  await allFinished(byLeader(partitions).map(askLeader))
  return found
}

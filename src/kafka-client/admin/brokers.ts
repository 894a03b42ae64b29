import { ErrorCode } from '#protocol/errors.js'
import type { DescribeConfigsResponse } from '#protocol/messages/describe-configs.js'
import { DescribeLogDirs, type DescribeLogDirsRequest } from '#protocol/messages/describe-log-dirs.js'
import { Metadata } from '#protocol/messages/metadata.js'
import type { ResponseOutputOf } from '#protocol/schema.js'
import { groupBy, sortedBy, sum, unique } from '../../base/lists.js'
import { DEMOTION_OPTION, type Demotion, parseDemotion } from '../../metadata/demotion.js'
import { ResourceType } from '../../metadata/image.js'
import { addressText } from '../../runtime/host-addresses.js'
import type { ClusterMetadata } from '../client.js'
import { checked } from '../failure.js'
import type { PartitionInfo } from '../partitions.js'
import type { Survey } from './survey.js'

type LogDir = ResponseOutputOf<typeof DescribeLogDirs>['results'][number]

/** Returns one row for each broker that is running, hosts one of the partitions, or is in `registered`. */
export function summarizeBrokers(
  metadata: ClusterMetadata,
  partitions: readonly PartitionInfo[],
  registered: readonly number[] = [],
) {
  const leaders = groupBy(partitions, ({ leader }) => leader)
  const replicaIds = partitions.flatMap(partition => partition.replicas)
  const replicas = groupBy(replicaIds, id => id)
  const running = new Map(metadata.brokers.map(broker => [broker.nodeId, broker]))
  return sortedBy(unique([...running.keys(), ...replicas.keys(), ...registered]), id => id).map(id => {
    const broker = running.get(id)
    return {
      broker: id,
      state: broker ? 'up' : 'down',
      leaders: leaders.get(id)?.length ?? 0,
      replicas: replicas.get(id)?.length ?? 0,
      rack: broker?.rack ?? null,
      address: broker ? addressText(broker) : null,
    }
  })
}

export function summarizeLogDir({ errorCode, logDir, topics, usableBytes }: LogDir) {
  const sizes = topics.flatMap(({ partitions }) => partitions.map(({ partitionSize }) => partitionSize))
  const state = errorCode === ErrorCode.NONE ? 'online' : 'offline'
  const freeBytes = usableBytes < 0 ? null : usableBytes
  return { state, replicas: sizes.length, bytes: sum(sizes), freeBytes, directory: logDir }
}

export async function readLogDirs(survey: Survey, broker: number, topics: DescribeLogDirsRequest['topics']) {
  const response = await survey.ask(broker, DescribeLogDirs, { topics })
  if (response?.errorCode !== ErrorCode.CLUSTER_AUTHORIZATION_FAILED) return response?.results ?? null
  survey.addGap('To see disks, you need the permission Describe on the cluster.')
  return null
}

/**
 * The topics on these brokers that the user may not describe. Metadata silently leaves them out, but a broker lists all
 * of its logs. Brokers that do not respond are skipped.
 */
export async function hiddenTopics(survey: Survey, brokers: readonly number[], visible: ReadonlySet<string>) {
  const lists = await Promise.all(
    brokers.map(async broker => {
      const response = await survey.ask(broker, DescribeLogDirs, { topics: null })
      const results = response === null ? [] : checked(response, `broker ${broker}`).results
      return results.flatMap(({ topics }) => topics.map(({ name }) => name))
    }),
  )
  const names = unique(lists.flat()).filter(name => !visible.has(name))
  if (names.length === 0) return []
  // Ask for each name, to tell forbidden topics from those that were just created or deleted.
  const request = { topics: names.map(name => ({ name })), allowAutoTopicCreation: false }
  const { topics } = await survey.client.toAny(Metadata, request)
  return topics.flatMap(({ name, errorCode }) => (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED ? [name!] : []))
}

/** Asks which broker the controller has demoted as sick. */
export const DEMOTION_REQUEST = {
  resources: [{ resourceType: ResourceType.BROKER, resourceName: '', configurationKeys: [DEMOTION_OPTION] }],
}

/** Parses the response to DEMOTION_REQUEST. Returns null if no broker is demoted, or the user may not read that. */
export function describedDemotion({ results }: Pick<DescribeConfigsResponse, 'results'>): Demotion | null {
  return parseDemotion(results[0]?.configs?.find(({ name }) => name === DEMOTION_OPTION)?.value)
}

/**
 * Returns what most brokers report, because a broker that is cut off has stale metadata. A demotion wins a tie: the
 * broker that has not heard of it is probably the demoted one.
 */
export function prevailingDemotion(reports: readonly (Demotion | null)[]): Demotion | null {
  const demotionsFirst = sortedBy(reports, report => Number(report === null))
  const groups = groupBy(demotionsFirst, report => report?.brokerId).values()
  return sortedBy(groups, same => -same.length)[0]?.[0] ?? null
}

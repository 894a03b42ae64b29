import { ErrorCode } from '#protocol/errors.js'
import { DescribeLogDirs, type DescribeLogDirsRequest } from '#protocol/messages/describe-log-dirs.js'
import type { ResponseOutputOf } from '#protocol/schema.js'
import { groupBy, sortedBy, sum, unique } from '../../base/lists.js'
import { addressText } from '../address.js'
import type { ClusterMetadata } from '../client.js'
import type { Partition } from '../partitions.js'
import type { Survey } from './survey.js'

/** Returns one row for each broker that is running, hosts one of the partitions, or is in `registered`. */
export function summarizeBrokers(
  metadata: ClusterMetadata,
  partitions: readonly Partition[],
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

export function summarizeLogDir({
  errorCode,
  logDir,
  topics,
  usableBytes,
}: ResponseOutputOf<typeof DescribeLogDirs>['results'][number]) {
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

import { ErrorCode } from '#protocol/errors.js'
import { AlterReplicaLogDirs, type AlterReplicaLogDirsRequest } from '#protocol/messages/alter-replica-log-dirs.js'
import { entryOf } from '../base/lists.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import { errorCodeOf, isExpectedError } from '../replication/replication-error.js'
import { clusterHandler } from '../request/handler.js'

/** The file systems' limit on a folder name, and the length of the suffix in a future replica's folder name. */
const FOLDER_NAME_LENGTH_MAX = 255
const FUTURE_SUFFIX_LENGTH = 40

/**
 * AlterReplicaLogDirs 1-2.
 * Behaviour: starts to move replicas of this broker to another log directory, given by its absolute path.
 *            DescribeLogDirs shows the progress. LOG_DIR_NOT_FOUND for a directory that is not in `log.dirs`. If the
 *            request names a replica twice, the last directory wins. A replica that this broker does not have gets an
 *            error, but is created in that directory if it is assigned here later. INVALID_REPLICA_ASSIGNMENT for a
 *            cordoned directory, unless the replica is already there. Unlike in Kafka, that allows cancelling a move
 *            out of a cordoned directory.
 * Needs:     ALTER on the cluster.
 * Versions:  2 flexible.
 */
export const alterReplicaLogDirs = clusterHandler(
  AlterReplicaLogDirs,
  'ALTER',
  ({ replicas }: { readonly replicas: ReplicaManager }, { dirs }) => {
    const results = [...pathsByTopic(dirs)].map(([topicName, paths]) => ({
      topicName,
      partitions: Array.from(paths, ([partitionIndex, path]) => ({
        partitionIndex,
        errorCode: move(replicas, path, topicName, partitionIndex),
      })),
    }))
    return { results }
  },
)

/** Collects the requested log directory of each replica, by topic and partition. Skips topics without partitions. */
function pathsByTopic(dirs: AlterReplicaLogDirsRequest['dirs']): ReadonlyMap<string, ReadonlyMap<number, string>> {
  const byTopic = new Map<string, Map<number, string>>()
  for (const { path, topics } of dirs) {
    for (const { name, partitions } of topics) {
      if (partitions.length === 0) continue
      const paths = entryOf(byTopic, name, () => new Map<number, string>())
      for (const partition of partitions) paths.set(partition, path)
    }
  }
  return byTopic
}

function move(replicas: ReplicaManager, path: string, topic: string, index: number): number {
  if (topic.length + String(index).length + 1 + FUTURE_SUFFIX_LENGTH > FOLDER_NAME_LENGTH_MAX)
    return ErrorCode.INVALID_TOPIC_EXCEPTION
  const directory = replicas.directories.find(each => each.absolutePath === path)
  if (directory === undefined) return ErrorCode.LOG_DIR_NOT_FOUND
  if (directory.offline !== null) return ErrorCode.KAFKA_STORAGE_ERROR
  const hosted = replicas.topics.byName(topic)?.hosted[index]
  if (hosted?.directory !== directory && replicas.placement.isCordoned(directory)) {
    return ErrorCode.INVALID_REPLICA_ASSIGNMENT
  }
  if (hosted === undefined) replicas.placement.prefer(topic, index, directory)
  try {
    const partition = replicas.partitionOf(topic, index)
    if (partition.isOffline) return ErrorCode.KAFKA_STORAGE_ERROR
    replicas.futures.move(partition, directory)
    return ErrorCode.NONE
  } catch (error) {
    if (!isExpectedError(error)) throw error
    const code = errorCodeOf(error)
    // Clients of this API expect REPLICA_NOT_AVAILABLE instead of NOT_LEADER_OR_FOLLOWER.
    return code === ErrorCode.NOT_LEADER_OR_FOLLOWER ? ErrorCode.REPLICA_NOT_AVAILABLE : code
  }
}

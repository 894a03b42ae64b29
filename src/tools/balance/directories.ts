import { posix, win32 } from 'node:path'
import { ErrorCode } from '#protocol/errors.js'
import { AlterReplicaLogDirs } from '#protocol/messages/alter-replica-log-dirs.js'
import { allFinished } from '../../base/concurrency.js'
import { groupBy } from '../../base/lists.js'
import type { Client } from '../../kafka-client/client.js'
import { type Failure, refusal } from '../../kafka-client/failure.js'
import { byTopic, nameOf, type TopicPartition } from '../../kafka-client/partitions.js'
import type { DirectoryLayout, NodeLayout } from '../../planner/layout.js'
import { startSurvey } from './read-layout.js'

export interface TargetDirectory extends TopicPartition {
  readonly node: number
  readonly directory: string
}

/**
 * The error codes that count as success. A broker that does not host the replica yet returns an error, but remembers
 * the directory and creates the replica there later.
 */
const ACCEPTED: readonly number[] = [
  ErrorCode.NONE,
  ErrorCode.REPLICA_NOT_AVAILABLE,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
]

/**
 * Sends AlterReplicaLogDirs to each node. Naming a replica's current directory cancels its move. Resolves with the
 * refusals by partition name, and with the nodes that did not respond.
 */
export async function sendToDirectories(client: Client, destinations: readonly TargetDirectory[]) {
  const survey = startSurvey(client)
  const refusals = new Map<string, Failure>()
  const silent: number[] = []
  await allFinished(
    [...groupBy(destinations, ({ node }) => node)].map(async ([node, ofNode]) => {
      const dirs = [...groupBy(ofNode, ({ directory }) => directory)].map(([path, some]) => ({
        path,
        topics: byTopic(some, ({ partition }) => partition),
      }))
      const response = await survey.ask(node, AlterReplicaLogDirs, { dirs })
      if (response === null) silent.push(node)
      for (const { topicName: topic, partitions } of response?.results ?? []) {
        for (const result of partitions.filter(({ errorCode }) => !ACCEPTED.includes(errorCode))) {
          const name = nameOf({ topic, partition: result.partitionIndex })
          const isCordoned = result.errorCode === ErrorCode.INVALID_REPLICA_ASSIGNMENT
          const errorMessage = isCordoned ? 'It is cordoned; see `ottla cluster uncordon`' : null
          refusals.set(name, refusal({ ...result, errorMessage }, `the directory of ${name} on node ${node}`))
        }
      }
    }),
  )
  return { refusals, silent }
}

/**
 * Finds a node's directory by any spelling of its absolute path. Like Kafka, a node reports `log.dirs=./d2` as
 * `/srv/./d2`, but people write `/srv/d2`, and shell completion adds a separator.
 */
export function findDirectory(node: NodeLayout | undefined, path: string): DirectoryLayout | undefined {
  const directories = node?.directories ?? []
  const exact = directories.find(one => one.path === path)
  if (exact !== undefined) return exact
  // With '..' after a symbolic link, two directories can have the same normal path. Then neither is chosen.
  const alike = directories.filter(one => normalize(one.path) === normalize(path))
  return alike.length === 1 ? alike[0] : undefined
}

/** The node may run on another operating system than this command, so the path itself selects the rules. */
function normalize(path: string): string {
  return path.startsWith('/') ? posix.join(path, '.') : win32.join(path, '.').toLowerCase()
}

import type { PartitionLog } from '#storage/log/log.js'
import { lookUp } from '#storage/log/reading/unblocked-read.js'
import { apiError } from '../replication-error.js'
import type { Partition } from './partition.js'
import type { WaitingFetch } from './waiting-requests.js'

/**
 * Runs `read`, which may use a replica's leader epochs, producer state and indexes, without blocking on the disk. If
 * that data is not cached, returns a promise and runs `read` later, perhaps several times. The promise also rejects if
 * the replica loses leadership, is removed or goes offline meanwhile. `prepare` preloads what `read` will need.
 */
export function lookUpIn<T>(
  partition: Partition,
  read: () => T,
  prepare = (log: PartitionLog) => log.prepare(),
): T | Promise<T> {
  const { log } = partition
  const preparing = prepare(log)
  const result = preparing === null ? lookUp(log, read) : preparing.then(() => lookUpIn(partition, read, prepare))
  return result instanceof Promise ? whileInPlace(partition, result) : result
}

/**
 * Awaits disk I/O on a replica. Rejects early with ApiError if the replica loses its leadership, is removed or goes
 * offline. So when a stalled disk causes a leader change, the client can retry at the new leader.
 */
export function whileInPlace<T>(partition: Partition, work: Promise<T>): Promise<T> {
  const wasLeader = partition.isLeader
  return new Promise((resolve, reject) => {
    let isWatching = true
    const stopWatching = (): void => {
      if (isWatching) partition.waiting.removeFetch(watcher)
      isWatching = false
    }
    const onMoved = (): void => {
      if (!partition.isOffline && !partition.isRemoved && (partition.isLeader || !wasLeader)) return
      stopWatching()
      reject(apiError(partition.isOffline ? 'KAFKA_STORAGE_ERROR' : 'NOT_LEADER_OR_FOLLOWER'))
    }
    const watcher: WaitingFetch = { nextWaiting: null, previousWaiting: null, onMoved }
    partition.waiting.addFetch(watcher)
    work.finally(stopWatching).then(resolve, reject)
  })
}

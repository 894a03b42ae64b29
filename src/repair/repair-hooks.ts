import type { RepairHooks } from '../replication/hooks.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import type { AbsentReplicas } from './log-ends/absent-replicas.js'
import { isNearlyFull } from './obstacles.js'
import { OverrunCheck } from './overrun-check.js'
import type { Repairs, RepairsOptions } from './repairs.js'
import { causeToKeep } from './set-aside/causes.js'
import { WipedLogs } from './set-aside/wiped-logs.js'

export interface RepairHookParts extends RepairsOptions {
  readonly replicas: ReplicaManager
  readonly repairs: Repairs
  readonly absent?: AbsentReplicas
}

/** Connects the parts of this folder to replication. */
export function createRepairHooks(parts: RepairHookParts): RepairHooks {
  const { replicas, repairs, absent, clock, logger, config, clusterClock } = parts
  const overruns = new OverrunCheck(clock, logger)
  const wiped = new WipedLogs(replicas, logger)
  return {
    clock: clusterClock,
    onBrokersChanged(image) {
      clusterClock?.setBrokers(image)
      repairs.retry()
    },
    retry: () => repairs.retry(),
    onBadBatches: partition => repairs.complain(partition),
    onMissedTombstones: partition => repairs.onMissedTombstones(partition),
    onOutOfRange: (log, fetchOffset) => overruns.onOutOfRange(log, fetchOffset),
    maySendTo: followerId => absent?.withholds(followerId) !== true,
    // A replica that is out of sync may not have fetched the tombstones yet, and would keep the deleted values for
    // ever. Followers keep them too, because they may become the leader.
    tombstoneHoldMs: partition =>
      partition.replicas.every(id => partition.isr.includes(id)) || isNearlyFull(partition)
        ? 0
        : config.tombstoneHoldMs,
    causeToKeep: (partition, drop) => causeToKeep(partition, drop, replicas.nodeId, clock.wallTime()),
    judgeLog: (partition, image, isNew) => wiped.judge(partition, image, isNew),
  }
}

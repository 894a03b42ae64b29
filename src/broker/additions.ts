import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { DirectoryWatches } from '../health/directory-watches.js'
import { HandOver } from '../health/hand-over.js'
import { PeerWatch, type PeerWatchParts } from '../health/peer-watch.js'
import { PlannedHandOver } from '../health/planned-hand-over.js'
import { ServingStates } from '../health/serving-states.js'
import { Succession } from '../health/succession.js'
import type { RaftDriver } from '../raft/driver.js'
import { AbsentReplicas } from '../repair/log-ends/absent-replicas.js'
import { createRepairHooks } from '../repair/repair-hooks.js'
import { Repairs, type RepairsOptions } from '../repair/repairs.js'
import type { HealthHooks } from '../replication/hooks.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import type { NodeDirectories } from './directories/directories.js'
import type { BrokerPorts } from './ports.js'

export interface AdditionParts {
  readonly replicas: ReplicaManager
  readonly ports: BrokerPorts
  /** The configs at the start, and the current ones. */
  readonly config: BrokerConfig
  readonly current: () => BrokerConfig
  readonly directories: NodeDirectories
  readonly watches: DirectoryWatches
  readonly quorum: Pick<RaftDriver, 'waitsForDisk' | 'scrub' | 'scrubber'>
  readonly repair: Pick<RepairsOptions, 'config' | 'logger' | 'peers' | 'clusterClock'>
  readonly peerWatch: Pick<PeerWatchParts, 'probes' | 'isAwaited' | 'sendHeartbeat' | 'dismissClients'>
  /** Starts or stops asking the controller to fence this broker. */
  readonly withdraw: (isWithdrawn: boolean) => void
}

/** Puts health and repair together, and attaches them to replication. `tiering/` does the same for tiered storage. */
export class Additions {
  readonly repairs: Repairs
  readonly absent: AbsentReplicas
  readonly handOver: HandOver
  readonly plannedHandOver: PlannedHandOver
  readonly peerWatch: PeerWatch

  constructor(parts: AdditionParts) {
    const { replicas, ports, directories, watches, quorum } = parts
    const options = { ...parts.repair, clock: ports.clock, quorum, handOver: () => this.handOver }
    const repairs = (this.repairs = new Repairs(replicas, options))
    const absent = (this.absent = new AbsentReplicas(replicas, directories.metadata.path, ports))
    const handOver = (this.handOver = this.#makeHandOver(parts))
    this.plannedHandOver = new PlannedHandOver({
      clock: ports.clock,
      logger: parts.repair.logger,
      replicas,
      dropFollowers: (partition, ids) => replicas.cluster!.isrManager.drop(partition, ids),
      sendHeartbeat: parts.peerWatch.sendHeartbeat,
    })
    const logger = ports.logger.child({ component: 'peers' })
    const watched = { replicas, watches, handOver, repairs }
    this.peerWatch = new PeerWatch({
      ...parts.peerWatch,
      ...watched,
      clock: ports.clock,
      logger,
      config: parts.current,
    })
    const repair = createRepairHooks({ ...options, replicas, repairs, absent })
    replicas.attach({ health: this.#makeHealthHooks(watches), repair })
  }

  /** Stops the work on replicas. PeerWatch must be closed earlier, when the broker leaves the cluster. */
  close(): void {
    this.absent.close()
    this.handOver.close()
    this.plannedHandOver.close()
    this.repairs.close()
  }

  /** Also without stall detection, a broker must bring back the replicas that an earlier process has handed over. */
  #makeHandOver(parts: AdditionParts): HandOver {
    const { replicas, withdraw } = parts
    const cluster = replicas.cluster!
    return new HandOver({
      nodeId: replicas.nodeId,
      clock: parts.ports.clock,
      logger: parts.repair.logger,
      servingStates: makeServingStates(parts),
      image: () => replicas.image,
      partitions: () => replicas.onlinePartitions(),
      repairs: this.repairs,
      isPeerWell: id => this.peerWatch.isWell(id),
      actions: {
        mark: (partition, done) => cluster.reportLost(partition, done),
        unmark: (partition, done) => cluster.reportFound(partition, done),
        stopFetching: partition => cluster.fetchers.stop(partition),
        resumeFetching: partitions => cluster.follow(partitions, replicas.image!),
        resign: partition => replicas.resign(partition),
        withdraw,
      },
    })
  }

  #makeHealthHooks(watches: DirectoryWatches): HealthHooks {
    const { handOver, plannedHandOver, peerWatch } = this
    return {
      newSuccession(inheritedEnd) {
        const succession = new Succession(inheritedEnd)
        plannedHandOver.onLeading(succession)
        return succession
      },
      onAppended: partition => peerWatch.onAppended(partition),
      isAway: partition => handOver.isAway(partition),
      mayHaveMoved: partition => plannedHandOver.isInDoubt(partition),
      isPaused: partition => handOver.isPaused(partition),
      adopt(partition) {
        handOver.adopt(partition)
        return true
      },
      refusesWrite: needsFollowers => peerWatch.refusesWrite(needsFollowers),
      mayBeReplaced: ({ topic, index }) => peerWatch.mayBeReplaced(topic.name, index),
      onFollowerServed: (followerId, bytes) => peerWatch.onFollowerServed(followerId, bytes),
      isStalled: directory => watches.stateOf(directory) === 'stalled',
      unlessStalled: (directory, step) => watches.unlessStalled(directory, step),
    }
  }
}

function makeServingStates({ config, directories, watches, quorum }: AdditionParts) {
  const isOff = config.get('log.dir.stall.timeout.ms') === 0
  return new ServingStates<LogDirectory>({
    ...directories,
    stalledAt: directory => (isOff ? Infinity : watches.stalledAt(directory)),
    stuckMs: directory => watches.of(directory).stuckMs,
    metadataWaitsForDisk: () => quorum.waitsForDisk,
    sessionTimeoutMs: config.get('broker.session.timeout.ms'),
  })
}

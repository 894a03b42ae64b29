import type { BrokerConfig } from '../../config/broker-config.js'
import { TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import type { StateBudget } from '../../coordinator/state-budget.js'
import type { MarkerSender } from '../../coordinator/transaction/marker-order.js'
import { createMarkerSender } from '../../coordinator/transaction/marker-sender.js'
import { createPartitionVerifier, type PartitionVerifier } from '../../coordinator/transaction/partition-verifier.js'
import { TransactionCoordinator } from '../../coordinator/transaction/transaction-coordinator.js'
import type { TransactionConfig } from '../../coordinator/transaction/transaction-turn.js'
import type { MetadataSubscriber } from '../../metadata/delta.js'
import type { MetadataImage } from '../../metadata/image.js'
import { TRANSACTION_VERSION } from '../../metadata/supported-features.js'
import type { ConnectedBrokers } from '../../peers/broker-clients.js'
import type { LocalRequests } from '../../peers/controller-channel.js'
import { type ConfigSources, liveConfig } from '../live-config.js'
import { connectBrokers } from '../network/broker-connections.js'
import type { BrokerPorts } from '../ports.js'

export interface TransactionsParts {
  readonly config: () => BrokerConfig
  readonly image: () => MetadataImage
  readonly ports: BrokerPorts
  readonly mayBeReplaced?: (topic: string, partition: number) => boolean
  readonly budget: StateBudget
  readonly nextProducerId: () => Promise<number>
  /** Handles WriteTxnMarkers for the partitions of this broker. */
  readonly ownRequests: LocalRequests
}

/** Holds a broker's transaction coordinator, marker sender and partition verifier. */
export class Transactions {
  readonly coordinator: TransactionCoordinator
  readonly verifier: PartitionVerifier
  readonly #parts: TransactionsParts
  readonly #markers: MarkerSender & MetadataSubscriber
  readonly #connections: readonly ConnectedBrokers[]

  constructor(parts: TransactionsParts) {
    this.#parts = parts
    const { config, image, budget, nextProducerId } = parts
    const { clock, logger: ofNode } = parts.ports
    const logger = ofNode.child({ component: 'transactions' })
    const start = config()
    const timeoutMs = start.get('request.timeout.ms')

    // Use separate connections: markers wait for replication, and must not delay the verification of producers.
    const markerConnections = connectBrokers(parts, `markers-${start.node.nodeId}`)
    const verifierConnections = connectBrokers(parts, `verification-${start.node.nodeId}`)
    this.#connections = [markerConnections, verifierConnections]
    this.#markers = createMarkerSender({ clients: markerConnections, image, clock, logger })

    this.coordinator = new TransactionCoordinator({
      config: liveConfig(config, TRANSACTION_OPTIONS),
      partitionCount: () =>
        image().topics.byName(TRANSACTION_TOPIC)?.partitions.length ??
        config().get('transaction.state.log.num.partitions'),
      transactionVersion: () => image().features.level(TRANSACTION_VERSION),
      nextProducerId,
      markers: this.#markers,
      mayBeReplaced: partition => parts.mayBeReplaced?.(TRANSACTION_TOPIC, partition) === true,
      commitTimeoutMs: timeoutMs,
      loadBytesMax: start.get('transaction.state.log.load.buffer.size'),
      budget,
      clock: parts.ports.dataClock ?? clock,
      logger,
    })

    this.verifier = createPartitionVerifier({
      coordinator: this.coordinator,
      nodeId: start.node.nodeId,
      leaderOf: partition => this.#liveLeaderOf(partition),
      clients: verifierConnections,
      clock,
      logger,
      timeoutMs,
    })
  }

  /** The metadata subscribers for transactions, in the order in which they must be called. */
  get subscribers(): readonly MetadataSubscriber[] {
    return [...this.#connections, this.#markers]
  }

  /** Whether markers or verifications wait for another broker. */
  isWaitingFor(brokerId: number): boolean {
    return this.#connections.some(connections => connections.isWaitingFor(brokerId))
  }

  /** Closes the coordinator. Open transactions continue on the new leaders of the coordinator's partitions. */
  close(): void {
    this.coordinator.close()
    this.#markers.close()
    for (const connections of this.#connections) connections.close()
  }

  #liveLeaderOf(partition: number): number {
    const { topics, cluster } = this.#parts.image()
    const leader = topics.partition(TRANSACTION_TOPIC, partition)?.leader ?? -1
    return cluster.broker(leader)?.fenced === false ? leader : -1
  }
}

/** The options that the transaction coordinator uses. */
const TRANSACTION_OPTIONS: ConfigSources<TransactionConfig> = {
  timeoutMsMax: 'transaction.max.timeout.ms',
  timeoutCheckIntervalMs: 'transaction.abort.timed.out.transaction.cleanup.interval.ms',
  idExpirationMs: 'transactional.id.expiration.ms',
  idExpirationCheckIntervalMs: 'transaction.remove.expired.transaction.cleanup.interval.ms',
  isTwoPhaseCommitEnabled: 'transaction.two.phase.commit.enable',
}

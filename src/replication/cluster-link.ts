import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { ControllerChannel } from '../peers/controller-channel.js'
import type { Network } from '../runtime/ports.js'
import type { Standings } from './health/standings.js'

/**
 * What replication needs to reach other brokers and the controller. The addresses of the brokers come with the metadata
 * (`onMetadata`).
 */
export interface ClusterLink {
  /** Opens the connections to leaders: one for each leader and fetcher. */
  readonly network: Network
  /** Sends AlterPartition, AssignReplicasToDirs and ElectLeaders to the controller. */
  readonly controller: ControllerChannel
  /** The epoch of this broker's registration. It is -1 before the registration, and then nothing is fetched. */
  readonly brokerEpoch: () => number
  /** The listener of other brokers to connect to (`inter.broker.listener.name`), in capitals. */
  readonly interBrokerListener: string
  /** Enables handing over the replicas of a stalled log directory to other brokers. */
  readonly stalls?: StallLink
}

export interface StallLink {
  readonly standings: Standings<LogDirectory>
  /** Sets whether the broker asks to be fenced. */
  readonly withdraw: (isWithdrawn: boolean) => void
}

/**
 * The defaults that depend on the size of the cluster. Unless the user sets them, a topic gets up to three replicas,
 * and a topic with three or more replicas needs two in sync.
 */
import type { BrokerConfig } from './broker-config.js'

export const REPLICAS_DEFAULT = 3
export const MIN_ISR_DEFAULT = 2
export const MIN_ISR = 'min.insync.replicas'

/**
 * The controller stores the default minimum as a topic config, so that every leader and controller applies the same
 * number, even if it runs Kafka. The plus sign tells this value from a user's. Kafka parses it as 2.
 */
export const STORED_MIN_ISR_DEFAULT = `+${MIN_ISR_DEFAULT}`

export type FactorOption =
  | 'default.replication.factor'
  | 'offsets.topic.replication.factor'
  | 'transaction.state.log.replication.factor'
  | 'share.coordinator.state.topic.replication.factor'

/** Returns the replication factor that the user has set with this option, or null. */
export function configuredFactor(config: BrokerConfig, name: FactorOption): number | null {
  return config.effective.has(name) ? config.get(name) : null
}

export function defaultFactorFor(brokerCount: number): number {
  return Math.max(1, Math.min(REPLICAS_DEFAULT, brokerCount))
}

/** The default minimum ISR. With two replicas it is 1, because a minimum of 2 would block writes at every restart. */
export function defaultMinIsrFor(replicationFactor: number): number {
  return replicationFactor >= REPLICAS_DEFAULT ? MIN_ISR_DEFAULT : 1
}

import type { BrokerConfig } from '../../config/broker-config.js'
import type { Millis } from '../../runtime/ports.js'

export interface BalanceSettings {
  readonly isEnabled: boolean
  /** Infinity if the replicas of a fenced node are never re-created. */
  readonly nodeTimeoutMs: Millis
  readonly fullPercent: number
  readonly bytesPerSecond: number
  readonly parallelMoves: number
  readonly checkIntervalMs: Millis
  /** No move starts for this long after a node has come or gone, or after someone else has moved a replica. */
  readonly calmMs: Millis
  /** The pause after a plan of which no move has arrived, such as an empty one. */
  readonly retryMs: Millis
  /** The longest wait for what may never happen: that a node returns or catches up, or that a command goes on. */
  readonly patienceMs: Millis
  /** A partition that was moved is not moved for a full disk for this long. */
  readonly restMs: Millis
  /** How long the files of a removed replica stay on its disk. */
  readonly deleteDelayMs: Millis
}

export function balanceSettingsOf(config: BrokerConfig): BalanceSettings {
  const nodeTimeoutMs = config.get('auto.balance.node.timeout.ms')
  const checkIntervalMs = config.get('auto.balance.check.interval.ms')
  return {
    isEnabled: config.get('auto.balance.enable'),
    nodeTimeoutMs: nodeTimeoutMs < 0 ? Number.POSITIVE_INFINITY : nodeTimeoutMs,
    fullPercent: config.get('auto.balance.full.percent'),
    bytesPerSecond: config.get('auto.balance.throttle.bytes.per.second'),
    parallelMoves: config.get('auto.balance.parallel.moves'),
    checkIntervalMs,
    calmMs: 3 * checkIntervalMs,
    retryMs: 10 * checkIntervalMs,
    patienceMs: 30 * checkIntervalMs,
    restMs: 60 * checkIntervalMs,
    deleteDelayMs: config.get('log.segment.delete.delay.ms'),
  }
}

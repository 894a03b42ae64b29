import type { BrokerConfig } from '../../config/broker-config.js'
import type { Millis } from '../../runtime/ports.js'

export interface BalanceSettings {
  readonly isEnabled: boolean
  /** How long a node must be down before its replicas are re-created elsewhere; Infinity for never. */
  readonly nodeTimeoutMs: Millis
  readonly fullPercent: number
  readonly bytesPerSecond: number
  readonly parallelMoves: number
  readonly checkIntervalMs: Millis
  /** How long the balancer pauses after a node goes up or down, or after someone else moves a replica. */
  readonly quietMs: Millis
  /** How long to wait before planning again if no move of the last plan has completed. */
  readonly retryMs: Millis
  /** The maximum wait for a node to return or catch up, or for a CLI command that has announced replica moves. */
  readonly waitMsMax: Millis
  /** The cooldown after a partition's move, during which it is not moved again to relieve a full disk. */
  readonly restMs: Millis
  /** How long the files of a removed replica stay on its disk. */
  readonly deleteDelayMs: Millis
}

export function readBalanceSettings(config: BrokerConfig): BalanceSettings {
  const nodeTimeoutMs = config.get('auto.balance.node.timeout.ms')
  const checkIntervalMs = config.get('auto.balance.check.interval.ms')
  return {
    isEnabled: config.get('auto.balance.enable'),
    nodeTimeoutMs: nodeTimeoutMs < 0 ? Number.POSITIVE_INFINITY : nodeTimeoutMs,
    fullPercent: config.get('auto.balance.full.percent'),
    bytesPerSecond: config.get('auto.balance.throttle.bytes.per.second'),
    parallelMoves: config.get('auto.balance.parallel.moves'),
    checkIntervalMs,
    quietMs: 3 * checkIntervalMs,
    retryMs: 10 * checkIntervalMs,
    waitMsMax: 30 * checkIntervalMs,
    restMs: 60 * checkIntervalMs,
    deleteDelayMs: config.get('log.segment.delete.delay.ms'),
  }
}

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
}

export function balanceSettingsOf(config: BrokerConfig): BalanceSettings {
  const nodeTimeoutMs = config.get('auto.balance.node.timeout.ms')
  return {
    isEnabled: config.get('auto.balance.enable'),
    nodeTimeoutMs: nodeTimeoutMs < 0 ? Number.POSITIVE_INFINITY : nodeTimeoutMs,
    fullPercent: config.get('auto.balance.full.percent'),
    bytesPerSecond: config.get('auto.balance.throttle.bytes.per.second'),
    parallelMoves: config.get('auto.balance.parallel.moves'),
    checkIntervalMs: config.get('auto.balance.check.interval.ms'),
  }
}

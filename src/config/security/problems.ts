/**
 * A security config takes effect, or it is refused. The rules in this folder apply only where ignoring a config could
 * leave the node more open than its author meant. Other unknown configs cause a warning, so Kafka's files keep working.
 */
import type { BrokerConfig } from '../broker-config.js'
import type { Problem } from '../problem.js'
import { halfGivenProblems } from './half-given.js'
import { misnamedProblems } from './misnamed.js'

/** `isMapGiven` is false if `listener.security.protocol.map` is a default. */
export function securityProblems(config: BrokerConfig, isMapGiven = true): Problem[] {
  return [...misnamedProblems(config), ...halfGivenProblems(config, isMapGiven)]
}

/** Returns the problems that a dynamic change adds. An old stored config must not block the change that corrects it. */
export function addedSecurityProblems(current: BrokerConfig, next: BrokerConfig): Problem[] {
  const keyOf = ({ option, message }: Problem): string => `${option} ${message}`
  const known = new Set(securityProblems(current).map(keyOf))
  return securityProblems(next).filter(found => !known.has(keyOf(found)))
}

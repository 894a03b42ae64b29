import { addressOf } from '../../harness/wire.js'

/** Maps the fixed ports of a client's tests to the ports of these brokers, for ports.cjs. */
export function redirects(fixed: readonly number[], bootstrap: string): Record<number, number> {
  const ports = bootstrap.split(',').map(address => addressOf(address).port)
  return Object.fromEntries(fixed.map((port, index) => [port, ports[index] ?? ports[0]!]))
}

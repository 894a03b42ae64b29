import type { SeedOptions } from '../control/data/data-types.js'
import type { ClockOptions } from '../control/lifecycle/lifecycle-types.js'

/** The arguments of the test controls. */
export interface ControlOptions extends SeedOptions, ClockOptions {
  /**
   * Serves health, metrics and the test controls over HTTP on 127.0.0.1: true for any free port, or a port. In a
   * cluster, each node has a server, and the port is that of node 1.
   */
  readonly http?: boolean | number
}

export const CONTROL_ARGUMENTS: Readonly<Record<keyof ControlOptions, true>> = {
  topics: true,
  records: true,
  clock: true,
  http: true,
}

const PORT_MAX = 65535

/** The options that the argument `http` stands for. Throws TypeError if it is invalid. */
export function httpProfile(http: ControlOptions['http'] = false, nodeId = 1): Readonly<Record<string, string>> {
  if (http === false) return {}
  const port = http === true ? 0 : http
  if (!Number.isInteger(port) || port < 0 || port > PORT_MAX) {
    throw new TypeError(`http: allowed are true, false and a port from 0 to ${PORT_MAX}`)
  }
  return { 'http.listener': `127.0.0.1:${nodeId === 1 ? port : 0}`, 'http.controls.enable': 'true' }
}

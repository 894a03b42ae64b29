import { HostAddresses } from '#src/runtime/host-addresses.js'
import type { Clock, Connection, ConnectOptions, Millis, Network } from '#src/runtime/ports.js'
import { Violation } from './checkers/history.js'
import type { SimProcess } from './process.js'
import type { World } from './world.js'

/** The longest time for which a connection waits for a name that has been found before. */
const KNOWN_NAME_MS = 150

/** How the name server answers for a name. */
export interface SlowName {
  readonly ms: Millis
  readonly fails: boolean
}

/** The network of a process that looks up a host name before each connection, as the port of Node.js does. */
export function withLookups(world: World, process: SimProcess, clock: Clock, network: Network): Network {
  const { scheduler, coverage } = world
  const running = new Set<string>()
  const found = new Set<string>()
  const fail = (text: string): void => world.fail(new Violation(`slow names are contained: ${process.name} ${text}`))
  const lookUp = async (host: string): Promise<readonly string[]> => {
    if (running.has(host)) fail(`runs two lookups of ${host} at once`)
    running.add(host)
    const slow = world.slowNames.get(host)
    if (slow !== undefined) coverage.count('slow lookup')
    await new Promise<void>(resolve => scheduler.after(slow?.ms ?? 0, process, 'lookup', resolve))
    running.delete(host)
    if (slow?.fails === true) throw Object.assign(new Error(`getaddrinfo EAI_AGAIN ${host}`), { code: 'EAI_AGAIN' })
    found.add(host)
    return [host]
  }
  const addresses = new HostAddresses(clock, lookUp)
  const connect = (options: ConnectOptions): Promise<Connection> =>
    new Promise((resolve, reject) => {
      const { host, port, timeoutMs } = options
      const deadline = clock.now() + timeoutMs
      let isWaiting = true
      const abort = (why: string): void => {
        isWaiting = false
        reject(new Error(`cannot connect to ${host}:${port}: ${why}`))
      }
      const timers = [clock.at(deadline, () => abort(`no response within ${timeoutMs} ms`))]
      const onFound = async (): Promise<void> => {
        if (isWaiting) await network.connect({ ...options, timeoutMs: deadline - clock.now() }).then(resolve, reject)
        isWaiting = false
      }
      addresses
        .of(host, { isWaiting: () => isWaiting, abort })
        .finally(() => {
          for (const timer of timers) timer.cancel()
        })
        .then(onFound, error => abort(error.message))
      // After a pause, timers fire in the order of their creation, so this one must be set last.
      if (found.has(host)) timers.push(clock.at(clock.now() + KNOWN_NAME_MS, () => fail(`waits for the name ${host}`)))
    })
  return { ...network, connect }
}

/**
 * Checks the ports of `ottla cluster` before any node starts. Most of them are computed, so a node's own error would
 * show a number that the user has never seen.
 */
import { createServer } from 'node:net'
import { PORT_MAX } from '../../kafka-client/address.js'
import { usage } from '../../kafka-client/failure.js'
import { listenOn } from '../../runtime/node/listen.js'
import { createNodeNetwork } from '../../runtime/node/network.js'

export interface PlannedPort {
  /** The host to listen on, without brackets. The empty string means every interface. */
  readonly host: string
  readonly port: number
  /** What listens there, such as 'the console of node-2'. */
  readonly use: string
  /** Where the number comes from, such as '--console 8080, plus 10 for each further node'. */
  readonly origin: string
  /** The flag or file that changes the port. */
  readonly setting: string
}

const BIND_PROBLEMS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'is in use',
  EACCES: 'is not allowed for this user',
}

const described = ({ use, origin }: PlannedPort): string => `${use} (${origin})`

/** Throws Failure if a port is too high, or if two servers would need the same one. */
export function checkPortPlan(ports: readonly PlannedPort[]): void {
  for (const [at, one] of ports.entries()) {
    if (one.port > PORT_MAX) {
      throw usage(`${described(one)} would need port ${one.port}, but the highest is ${PORT_MAX}. Lower ${one.setting}`)
    }
    const rival = ports.slice(0, at).find(other => isSameAddress(one, other))
    if (rival === undefined) continue
    const settings = [...new Set([rival.setting, one.setting])].join(' or ')
    throw usage(
      `port ${one.port} is needed twice: for ${described(rival)}, and for ${described(one)}. Change ${settings}`,
    )
  }
}

function isSameAddress(one: PlannedPort, other: PlannedPort): boolean {
  if (one.port === 0 || one.port !== other.port) return false
  const ipOf = (host: string) => (host === 'localhost' ? '127.0.0.1' : host)
  const covers = (wide: string, host: string) =>
    wide === '' || wide === '::' || (wide === '0.0.0.0' && !host.includes(':')) || ipOf(wide) === ipOf(host)
  return covers(one.host, other.host) || covers(other.host, one.host)
}

/** Listens on each port for a moment. Resolves with a message for each port that is not available. */
export async function findUnavailablePorts(ports: readonly PlannedPort[]): Promise<string[]> {
  const network = createNodeNetwork()
  const lines: string[] = []
  for (const one of ports.filter(({ port }) => port !== 0)) {
    try {
      const host = ['', 'localhost'].includes(one.host) ? one.host : await network.addressOf(one.host)
      const servers = await listenOn(() => createServer(socket => socket.destroy()), { host, port: one.port })
      await Promise.all(servers.map(server => new Promise(resolve => server.close(resolve))))
    } catch (error) {
      // Other errors are about the host, which the user has named. The node reports those when it starts.
      const problem = BIND_PROBLEMS[(error as NodeJS.ErrnoException).code ?? '']
      if (problem) lines.push(`port ${one.port} ${problem}. It is for ${described(one)}. Change ${one.setting}`)
    }
  }
  return lines
}

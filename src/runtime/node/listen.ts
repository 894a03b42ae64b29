import net from 'node:net'
import { isLoopback } from '../host-addresses.js'
import type { Millis } from '../ports.js'
import { soon, startTimer } from './real-time.js'

/** A loopback connection is accepted or refused at once. This limit is for firewalls that drop it. */
const PROBE_MS_MAX: Millis = 100
/** How often `localhost` with port 0 tries to get a port that is free on both of its addresses. */
const ATTEMPTS_MAX = 20

type ServerAddress = net.ListenOptions & { readonly host: string; readonly port: number }

/**
 * Creates the servers for an address, and makes them listen. An empty host means all addresses. `localhost` gets two
 * servers with the same port, because clients resolve that name to 127.0.0.1 or to ::1. The first server is for IPv4,
 * and it is the only one on a machine without IPv6. Rejects with the system's error.
 */
export async function listenOn<S extends net.Server>(create: () => S, address: ServerAddress): Promise<[S, ...S[]]> {
  const isLocalhost = address.host.toLowerCase() === 'localhost'
  await expectNoRival(isLocalhost ? ['127.0.0.1', '::1'] : [address.host], address.port)
  if (!isLocalhost) return [await bind(create(), address)]

  for (let attempt = 1; ; attempt++) {
    const first = await bind(create(), { ...address, host: '127.0.0.1' })
    const { port } = first.address() as net.AddressInfo
    try {
      return [first, await bind(create(), { ...address, host: '::1', port })]
    } catch (error) {
      // Systems report a lack of IPv6 with many different codes.
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') return [first]
      first.close()
      if (address.port !== 0 || attempt === ATTEMPTS_MAX) throw error
    }
  }
}

function bind<S extends net.Server>(server: S, { host, ...options }: ServerAddress): Promise<S> {
  return new Promise((resolve, reject) => {
    server.once('error', reject).once('listening', () => resolve(server))
    server.listen(host === '' ? options : { ...options, host })
  })
}

/**
 * macOS, the BSDs and Windows let a server bind a loopback address while another program listens on all addresses with
 * the same port. The server would then take that program's local clients. So we first connect to the address, and
 * report EADDRINUSE if a program accepts, as Linux does. A trial bind to all addresses would find the program too, but
 * it makes desktop firewalls ask the user for permission.
 */
async function expectNoRival(hosts: readonly string[], port: number): Promise<void> {
  if (process.platform === 'linux' || port === 0) return
  const accepts = await Promise.all(hosts.map(host => isLoopback(host) && isAccepting(host, port)))
  const taken = hosts[accepts.indexOf(true)]
  if (taken === undefined) return
  throw Object.assign(new Error(`listen EADDRINUSE: address already in use ${taken}:${port}`), {
    code: 'EADDRINUSE',
    port,
  })
}

function isAccepting(host: string, port: number): Promise<boolean> {
  return new Promise(resolve => {
    const socket = net.connect({ host, port })
    const end = (isAccepted: boolean): void => {
      cancelTimeout()
      socket.destroy()
      resolve(isAccepted)
    }
    // A busy event loop runs its timers before it looks at the socket, so give the result one more turn.
    const cancelTimeout = startTimer(PROBE_MS_MAX, () => soon(() => end(false)))
    socket.on('error', () => end(false))
    // The socket connects to itself if the system happens to choose `port` as its own port.
    socket.once('connect', () => end(socket.localPort !== port))
  })
}

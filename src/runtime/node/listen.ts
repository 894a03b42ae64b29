import net from 'node:net'
import { isLoopback } from '../host-addresses.js'
import type { Millis } from '../ports.js'
import { soon, startTimer } from './real-time.js'

/** A loopback connection is accepted or refused at once. This limit is for firewalls that drop it. */
const PROBE_MS_MAX: Millis = 100

/**
 * Makes a server listen; an empty host means all addresses. Rejects with the system's error.
 *
 * macOS, the BSDs and Windows let a server bind a loopback address while another program listens on all addresses with
 * the same port. The server would then take that program's local clients. So we first connect to the address, and
 * report EADDRINUSE if a program accepts, as Linux does. A trial bind to all addresses would find the program too, but
 * it makes desktop firewalls ask the user for permission.
 */
export async function listenOn(
  server: net.Server,
  { host, ...options }: net.ListenOptions & { readonly host: string; readonly port: number },
): Promise<void> {
  const { port } = options
  if (process.platform !== 'linux' && port !== 0 && isLoopback(host) && (await isAccepting(host, port))) {
    throw Object.assign(new Error(`listen EADDRINUSE: address already in use ${host}:${port}`), {
      code: 'EADDRINUSE',
      port,
    })
  }
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject)
    server.listen(host === '' ? options : { ...options, host }, resolve)
  })
}

function isAccepting(host: string, port: number): Promise<boolean> {
  return new Promise(resolve => {
    // Try only the first address of `localhost`, because a server binds only that one.
    const socket = net.connect({ host, port, autoSelectFamily: false })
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

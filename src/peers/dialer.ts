import type { OnceLog } from '../runtime/once-log.js'
import type { Clock, Connection, ConnectOptions, Network, TlsContext } from '../runtime/ports.js'
import type { ClientMechanism } from '../security/sasl/mechanism.js'
import { LoginRefusedError, SaslConnection } from './sasl-connection.js'
import { isConnectionRefused } from './versioned-peer.js'

/** The TLS context and SASL mechanism for connecting to a listener. Each is null if the listener does not use it. */
export interface DialSecurity {
  readonly tls: TlsContext | null
  readonly mechanism: ClientMechanism | null
}

export interface DialerParts {
  readonly network: Network
  readonly clock: Clock
  /** Returns the current security settings. It is called for each connection, because certificates change. */
  readonly security: () => DialSecurity
  /** Logs failed handshakes and logins, because callers retry them without a log line. */
  readonly log?: OnceLog
  /** The client id of the requests of a login. */
  readonly clientId?: string
  /** Called when a peer has refused a login. */
  readonly onRefused?: () => void
}

/** The minimum timeout of the TLS handshake and of the login, even if the caller's connect timeout is shorter. */
const HANDSHAKE_MS_MIN = 10_000

/** Wraps a network so that `connect` also performs the TLS handshake and the SASL login. */
export function createDialer(parts: DialerParts): Network {
  const { network, clock, security, log, clientId = 'ottla', onRefused } = parts
  const secure = async (options: ConnectOptions, { tls, mechanism }: DialSecurity): Promise<Connection> => {
    const { host, port } = options
    const timeoutMs = Math.max(options.timeoutMs, HANDSHAKE_MS_MIN)
    const plain = await network.connect(options)
    try {
      const transport = tls === null ? plain : await tls.connect(plain, host, timeoutMs)
      if (mechanism === null) return transport
      return await SaslConnection.open(transport, { mechanism, host, clock, timeoutMs, clientId })
    } catch (error) {
      const message = `cannot authenticate with ${host}:${port}: ${(error as Error).message}`
      log?.warn({}, message)
      if (error instanceof LoginRefusedError) onRefused?.()
      throw new Error(message)
    }
  }
  return {
    listen: (options, onConnection) => network.listen(options, onConnection),
    addressOf: host => network.addressOf(host),
    connect: options => {
      const current = security()
      return current.tls === null && current.mechanism === null ? network.connect(options) : secure(options, current)
    },
  }
}

/** Whether nothing listens at an address. Sends no byte, so it needs no credentials for that listener. */
export async function isNotListening(network: Network, options: ConnectOptions): Promise<boolean> {
  try {
    const connection = await network.connect(options)
    connection.destroy()
    return false
  } catch (error) {
    return isConnectionRefused(error)
  }
}

import type { ConfigMap } from '../../config/layers.js'
import type { DialSecurity } from '../../peers/dialer.js'
import type { Millis, Network } from '../../runtime/ports.js'

export const CLIENT_ID = 'ottla-doctor'

/** The settings and environment of the client that the doctor imitates. */
export interface ExaminedClient {
  readonly security: DialSecurity
  /** The properties of --command-config. */
  readonly options: ConfigMap
  /** The IP addresses of a host. Rejects if it has none. */
  resolve(host: string): Promise<readonly string[]>
  wallTime(): Millis
  /** The client id in requests. The default is CLIENT_ID. */
  readonly clientId?: string
  /** The network to connect through. The default is that of Node.js. */
  readonly network?: Network
  /** Ends the examination early. */
  readonly signal?: AbortSignal
}

/** The client's settings together with the time limits of one examination. */
export interface Visit extends ExaminedClient {
  /** The timeout for one DNS lookup, handshake or request. */
  readonly stepMs: Millis
  /** Aborts when the examination ends, which closes all connections. */
  readonly signal: AbortSignal
}

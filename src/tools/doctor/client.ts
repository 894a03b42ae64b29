import type { ConfigMap } from '../../config/layers.js'
import type { DialSecurity } from '../../peers/dialer.js'
import { startTimer } from '../../runtime/node/real-time.js'
import type { Millis, Network } from '../../runtime/ports.js'

export const CLIENT_ID = 'ottla-doctor'

/** The client whose view the doctor takes. */
export interface ExaminedClient {
  readonly security: DialSecurity
  /** The properties of --command-config. */
  readonly options: ConfigMap
  /** The IP addresses of a host. Rejects if it has none. */
  resolve(host: string): Promise<readonly string[]>
  wallTime(): Millis
  /** By default CLIENT_ID. */
  readonly clientId?: string
  /** By default the network of Node.js. */
  readonly network?: Network
  /** Ends the examination early. */
  readonly signal?: AbortSignal
}

/** A client during one examination. */
export interface Visit extends ExaminedClient {
  /** The time for one lookup, handshake or request. */
  readonly stepMs: Millis
  /** The end of the examination, which closes all connections. */
  readonly signal: AbortSignal
}

/** Rejects if the work takes too long. The work continues. */
export function within<T>(timeoutMs: Millis, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const cancel = startTimer(timeoutMs, () => reject(new Error(`no result within ${timeoutMs} ms`)))
    work.then(resolve, reject).finally(cancel)
  })
}

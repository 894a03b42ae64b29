import { setMaxListeners } from 'node:events'
import type { Broker } from '../../broker/create-broker.js'
import { Client } from '../../kafka-client/client.js'
import type { ConsoleContext } from './route.js'

/** Whose permissions the console uses, and how it connects with them. */
export interface Identity {
  /** Null if people share the identity. */
  readonly name: string | null
  /** False after the password has changed or the token has expired. */
  isValid(): Promise<boolean>
  /** The current run of the node. Throws HttpError if it does not serve. */
  node(): Broker | null
  connect(node: Broker | null): Promise<Pick<ConsoleContext, 'settings' | 'registry' | 'history'>>
}

/** The connections and caches of one identity. A restart or a reset of the node replaces them. */
export class User {
  readonly identity: Identity
  #current: { node: Broker | null; context: Promise<ConsoleContext>; end: AbortController } | null = null

  constructor(identity: Identity) {
    this.identity = identity
  }

  context(): Promise<ConsoleContext> {
    const node = this.identity.node()
    if (this.#current?.node === node) return this.#current.context
    this.close()
    const end = new AbortController()
    setMaxListeners(0, end.signal)
    const context = this.identity.connect(node).then(access => ({
      ...access,
      node,
      userName: this.identity.name,
      client: new Client(access.settings, () => {}),
      signal: end.signal,
    }))
    this.#current = { node, context, end }
    return context
  }

  close(): void {
    this.#current?.end.abort()
    // The request that asked for the context has reported its error.
    this.#current?.context.then(({ client }) => client.close()).catch(() => {})
    this.#current = null
  }
}

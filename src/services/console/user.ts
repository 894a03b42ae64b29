import { setMaxListeners } from 'node:events'
import type { Broker } from '../../broker/create-broker.js'
import { Client } from '../../kafka-client/client.js'
import type { ConsoleContext } from './route.js'

/** A Kafka identity on whose behalf the console connects to the cluster. */
export interface ConsoleIdentity {
  /** The user name, or null if all users share this identity. */
  readonly name: string | null
  /** False after the password has changed or the token has expired. */
  isValid(): Promise<boolean>
  /** Resolves when the password changes or the user is deleted, or when `signal` aborts. */
  untilRevoked?(signal: AbortSignal): Promise<void>
  /** Returns the current broker instance, or null for `ottla console`. Throws HttpError if the node is down. */
  node(): Broker | null
  connect(node: Broker | null): Promise<Pick<ConsoleContext, 'settings' | 'registry' | 'history'>>
}

/** The connections and caches of one identity. A restart or a reset of the node replaces them. */
export class User {
  readonly identity: ConsoleIdentity
  #current: { node: Broker | null; context: Promise<ConsoleContext>; end: AbortController } | null = null
  /** The changes in progress. They keep the client open. */
  readonly #changes = new Set<Promise<unknown>>()

  constructor(identity: ConsoleIdentity) {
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

  /**
   * Lets a change finish even if the session ends meanwhile. A user who sets their own password ends their session with
   * the first of several steps, and the old password would remain for the other mechanisms.
   */
  finish<T>(change: Promise<T>): Promise<T> {
    this.#changes.add(change)
    return change.finally(() => this.#changes.delete(change))
  }

  close(): void {
    this.#current?.end.abort()
    const finished = Promise.allSettled(this.#changes)
    // Ignore a failure to connect here: the request that created the context has already reported it.
    this.#current?.context.then(({ client }) => finished.then(() => client.close())).catch(() => {})
    this.#current = null
  }
}

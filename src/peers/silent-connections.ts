import { ApiVersions } from '#protocol/messages/api-versions.js'
import { BUSY_TAG } from '#protocol/ottla/busy-tag.js'
import { type Address, addressText } from '../runtime/host-addresses.js'
import { OnceLog } from '../runtime/once-log.js'
import type { Clock, Logger, Millis, Network } from '../runtime/ports.js'
import { TICK_MS, Ticker } from '../runtime/ticker.js'
import { Peer } from './peer.js'

export interface WatchedConnection {
  /** The number of reads from the socket so far. */
  readonly reads: number
  /** Whether a response is outstanding. */
  readonly isWaiting: boolean
  readonly isClosed: boolean
  /** Fails the requests in progress, and discards the bytes that have not reached the peer. */
  abort(why: string): void
}

export interface SilentConnectionsParts {
  readonly network: Network
  readonly clock: Clock
  readonly logger: Logger
  readonly isEnabled: () => boolean
}

/** The silence after which we ask the peer. It doubles after each needless question, and is reset after a while. */
const PATIENCE_MS_MIN: Millis = 750
const PATIENCE_RESET_MS: Millis = 60_000
const QUESTION_MS_MAX: Millis = 2000
/** How long a response that the peer had sent before its answer may still take to arrive. */
const GRACE_MS: Millis = 200

interface Watch {
  readonly peer: Address & { readonly clientId: string }
  reads: number
  /** How long the connection has waited without a read; null if it was not waiting at the last tick. */
  silentMs: Millis | null
  patienceMs: Millis
  patientUntil: Millis
  /** When to abort the connection unless it reads something first. */
  abortAt: Millis
  isAsking: boolean
}

/**
 * Replaces connections to other nodes that the network has dropped without telling either end, as a firewall does.
 *
 * Silence alone proves nothing, because a request may rightly take long. So we open a second connection, and ask the
 * peer whether it is working on a request of ours. If it is not, the request or its response was lost. If the peer does
 * not answer, or is a Kafka node that ignores the question, the request keeps its usual timeout.
 */
export class SilentConnections {
  readonly #parts: SilentConnectionsParts
  readonly #watches = new Map<WatchedConnection, Watch>()
  readonly #questions = new Set<Peer>()
  readonly #ticker: Ticker
  readonly #log: OnceLog
  #isClosed = false

  constructor(parts: SilentConnectionsParts) {
    this.#parts = parts
    this.#ticker = new Ticker(parts.clock, () => this.#tick())
    this.#log = new OnceLog(parts.clock, (fields, message) => parts.logger.warn(fields, message))
  }

  /** Watches a connection until it is closed. */
  watch(connection: WatchedConnection, peer: Watch['peer']): void {
    if (this.#isClosed) return
    const patience = { patienceMs: PATIENCE_MS_MIN, patientUntil: Infinity }
    this.#watches.set(connection, { peer, reads: 0, silentMs: null, ...patience, abortAt: Infinity, isAsking: false })
    this.#ticker.start()
  }

  close(): void {
    this.#isClosed = true
    this.#ticker.stop()
    for (const question of this.#questions) question.close()
  }

  #tick(): void {
    const now = this.#parts.clock.now()
    for (const [connection, watch] of this.#watches) {
      if (connection.isClosed) this.#watches.delete(connection)
      else this.#check(connection, watch, now)
    }
    if (this.#watches.size === 0) this.#ticker.stop()
  }

  #check(connection: WatchedConnection, watch: Watch, now: Millis): void {
    if (connection.reads !== watch.reads || watch.silentMs === null) {
      watch.reads = connection.reads
      watch.silentMs = connection.isWaiting ? 0 : null
      watch.abortAt = Infinity
    } else if (now >= watch.abortAt) {
      const address = addressText(watch.peer)
      this.#log.warn({ address }, `replacing a connection to ${address}: the network drops its packets`)
      connection.abort(`the connection to ${address} has gone silent`)
    } else if (!watch.isAsking) {
      watch.silentMs += TICK_MS
      if (now >= watch.patientUntil) watch.patienceMs = PATIENCE_MS_MIN
      if (watch.silentMs >= watch.patienceMs && this.#parts.isEnabled()) void this.#examine(connection, watch)
    }
  }

  async #examine(connection: WatchedConnection, watch: Watch): Promise<void> {
    const { reads } = connection
    watch.isAsking = true
    watch.silentMs = 0
    const answer = await this.#ask(watch.peer)
    const now = this.#parts.clock.now()
    watch.isAsking = false

    if (answer === 'unsupported') this.#watches.delete(connection)
    else if (answer === 'busy' || connection.reads !== reads) {
      watch.patienceMs *= 2
      watch.patientUntil = now + PATIENCE_RESET_MS
    } else if (answer === 'idle') watch.abortAt = now + GRACE_MS
  }

  async #ask({ host, port, clientId }: Watch['peer']): Promise<'busy' | 'idle' | 'unsupported' | 'unanswered'> {
    const { network, clock } = this.#parts
    const timeouts = { connectTimeoutMs: QUESTION_MS_MAX, requestTimeoutMs: QUESTION_MS_MAX }
    const question = await Peer.connect(network, clock, { host, port, clientId, ...timeouts }).catch(() => null)
    if (question === null) return 'unanswered'

    this.#questions.add(question)
    if (this.#isClosed) question.close()
    const request = { clientSoftwareName: 'ottla', clientSoftwareVersion: '1', ...BUSY_TAG.request }
    const response = await question.send(ApiVersions, 3, request).catch(() => null)
    this.#questions.delete(question)
    question.close()

    if (response === null) return 'unanswered'
    const isBusy = BUSY_TAG.read(response)
    if (isBusy === null) return 'unsupported'
    return isBusy ? 'busy' : 'idle'
  }
}

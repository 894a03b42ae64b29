import { buildBatch } from '#protocol/records/build.js'
import type { Peer } from '#src/peers/peer.js'
import { fetchPartition, produceBatch, recordsFrom } from '../support/clients/partition-requests.js'
import { connectTo } from '../support/cluster-client.js'
import { newTopic } from '../support/fixtures/new-topics.js'
import { createTopicAt } from '../support/plain-requests.js'

export const TOPIC = 'client'
const PAUSE_MS = 2
const FETCH_BYTES_MAX = 1 << 20

export function connectClient(port: number): Promise<Peer> {
  return connectTo(port, { clientId: 'client', connectTimeoutMs: 5000, requestTimeoutMs: 30_000 })
}

/** A well-behaved client that writes numbered records, reads them back, and checks every response. */
export class SteadyClient {
  readonly #peer: Peer
  readonly #latenciesMs: number[] = []
  readonly #failures: string[] = []
  #next = 0
  #stopped = false
  #running: Promise<void> = Promise.resolve()

  private constructor(peer: Peer) {
    this.#peer = peer
  }

  static async start(port: number): Promise<SteadyClient> {
    await createTopicAt(`127.0.0.1:${port}`, newTopic(TOPIC))
    const client = new SteadyClient(await connectClient(port))
    client.#running = client.#run()
    return client
  }

  async #run(): Promise<void> {
    try {
      while (!this.#stopped) {
        const begun = performance.now()
        await this.#round()
        this.#latenciesMs.push(performance.now() - begun)
        await new Promise(resolve => setTimeout(resolve, PAUSE_MS))
      }
    } catch (error) {
      this.#failures.push(`the client was disturbed at record ${this.#next}: ${String(error)}`)
    }
  }

  async #round(): Promise<void> {
    const value = `value-${this.#next}`
    const batch = buildBatch({
      baseOffset: 0,
      records: [{ key: null, value: Buffer.from(value), timestamp: Date.now() }],
    })
    const partition = await produceBatch(this.#peer, [TOPIC, 0], batch, { version: 8, timeoutMs: 10_000 })
    if (partition.errorCode !== 0 || partition.baseOffset !== this.#next) {
      throw new Error(`Produce returned ${JSON.stringify(partition)}`)
    }
    const limits = { maxWaitMs: 10_000, maxBytes: FETCH_BYTES_MAX }
    const [record] = recordsFrom((await fetchPartition(this.#peer, [TOPIC, 0], this.#next, limits)).records)
    if (record?.text !== value || record.offset !== this.#next)
      throw new Error(`read ${record?.text} instead of ${value}`)
    this.#next++
  }

  /** Stops the client and returns its failures. */
  async finish(): Promise<readonly string[]> {
    this.#stopped = true
    await this.#running
    this.#peer.close()
    if (this.#next === 0) this.#failures.push('the well-behaved client never got a response')
    return this.#failures
  }

  summary(): string {
    const sorted = [...this.#latenciesMs].sort((a, b) => a - b)
    const at = (share: number) => (sorted[Math.floor(sorted.length * share)] ?? Number.NaN).toFixed(1)
    return `${this.#next} rounds, p50 ${at(0.5)} ms, p99 ${at(0.99)} ms`
  }
}

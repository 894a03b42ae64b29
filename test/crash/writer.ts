import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { type Peer, PeerError } from '#src/peers/peer.js'
import { parseValue, valueText } from '../chaos/history.js'
import { type Batch, NumberedBatches } from '../chaos/numbered-batches.js'
import { fetchUnlessAtEnd, produceBatch } from '../support/clients/partition-requests.js'
import { connectTo } from '../support/cluster-client.js'
import { Ledger } from '../support/ledger/ledger.js'
import { readLog } from '../support/ledger/read-log.js'
import type { SeededRandom } from '../support/random.js'

const RECORDS_A_BATCH_MAX = 20
const FETCH_BYTES_MAX = 4 << 20

export function connectPeer(port: number, clientId: string): Promise<Peer> {
  return connectTo(port, { clientId, connectTimeoutMs: 5000, requestTimeoutMs: 60_000 })
}

/**
 * The two producers of a partition, and the ledger of what they were told. The idempotent one sends unacknowledged
 * records again with the same producer id and sequences. The plain one never retries. So the records of both must be
 * there at most once, and in order.
 */
export class PartitionWriters {
  readonly ledger: Ledger
  /** A single broker that answers has no reason to refuse a write, so each error code is a failure. */
  readonly failures: string[] = []
  readonly #place: readonly [topic: string, partition: number]
  readonly #writers = new Map<string, NumberedBatches>()

  constructor(topic: string, partition: number, random: SeededRandom) {
    this.#place = [topic, partition]
    for (const name of [`idempotent-${partition}`, `plain-${partition}`]) {
      const plan = { name, random, recordsMax: RECORDS_A_BATCH_MAX, intervalMs: 0, keyOf: () => Buffer.from(name) }
      this.#writers.set(name, new NumberedBatches(plan))
    }
    const originOf = (value: string) => {
      const order = parseValue(value)
      return order !== null && order.number < (this.#writers.get(order.writer)?.sent ?? 0) ? { order } : null
    }
    this.ledger = new Ledger(`${topic}-${partition}`, { originOf, hasNoGaps: true })
  }

  /** Writes until the connections break or `isOver` returns true. */
  async run(port: number, isOver: () => boolean): Promise<void> {
    await Promise.all(this.#writers.keys().map(name => this.#write(name, port, isOver)))
  }

  async verify(peer: Peer): Promise<void> {
    const fetchAt = (offset: number) => fetchUnlessAtEnd(peer, this.#place, offset, FETCH_BYTES_MAX)
    this.ledger.verify(await readLog(this.ledger.name, fetchAt))
  }

  async #write(name: string, port: number, isOver: () => boolean): Promise<void> {
    const batches = this.#writers.get(name)!
    const peer = await connectPeer(port, name).catch(() => null)
    if (peer === null) return
    try {
      if (name.startsWith('plain')) batches.waiting = []
      else if (batches.producerId < 0) batches.producerId = await initProducerId(peer)
      await batches.stream(batch => this.#send(peer, name, batch), isOver)
    } catch (error) {
      if (!(error instanceof PeerError)) this.failures.push(`${name}: ${String(error)}`)
    } finally {
      peer.close()
    }
  }

  async #send(peer: Peer, name: string, batch: Batch): Promise<void> {
    const { from, count, bytes } = batch
    const { errorCode, baseOffset } = await produceBatch(peer, this.#place, bytes)
    if (errorCode !== 0) throw new Error(`Produce returned ${errorCode} for record ${from}`)
    this.#writers.get(name)!.remove(batch)
    for (let i = 0; i < count; i++) this.ledger.acknowledge(valueText(name, from + i), baseOffset + i)
  }
}

async function initProducerId(peer: Peer): Promise<number> {
  const response = await peer.send(InitProducerId, 4, { transactionalId: null, transactionTimeoutMs: 60_000 })
  if (response.errorCode !== 0) throw new Error(`InitProducerId returned ${response.errorCode}`)
  return response.producerId
}

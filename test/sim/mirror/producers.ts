/** The producers of the target. A copy must refuse them, and a promoted topic must take them. */
import { ErrorCode, errorName } from '#protocol/errors.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { PeerError } from '#src/peers/peer.js'
import type { Batch } from '../backup/batches.js'
import { Violation } from '../checkers/history.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { isPassing, unexpected } from '../client/errors.js'
import { TransactionalProducer } from '../client/transactional-producer.js'
import { until } from '../client/until.js'
import type { Consumer } from './consumer.js'
import { LIVENESS_MS, type MirrorWorld, type TargetPartition } from './world.js'

export const LOCAL_KEY = 'local'
/** The source's producer 1 writes to this topic, and the target's second producer gets the same id. */
const TRANSACTION_TOPIC = 'app-repartition'

/** Whether a producer of the target has written the batch. */
export function isLocal({ rows }: Batch): boolean {
  return rows[0]?.key === LOCAL_KEY
}

export class Producers {
  readonly #world: MirrorWorld
  readonly #client: ClusterClient

  constructor(world: MirrorWorld) {
    this.#world = world
    this.#client = world.target.client('producer')
  }

  /** Keeps trying to write, like a producer that was moved too early. */
  async tryEarly(): Promise<void> {
    const world = this.#world
    for (; world.promotedMs === Infinity; await this.#client.pause(world.confirmedMs < Infinity ? 100 : 1000)) {
      const one = this.#client.random.pick(world.partitions)
      const code = one && (await this.#send(one, 'early', -1))
      if (code === ErrorCode.POLICY_VIOLATION) world.count('producer: refused by a copy')
      else if (code) throw unexpected(`Produce to ${one.name}`, code)
      if (code !== ErrorCode.NONE) continue
      if (world.confirmedMs === Infinity)
        throw new Violation(`a copy refuses producers: ${one.name} has taken a record`)
      world.count('producer: accepted during a promotion', one.name)
    }
  }

  /** Each partition gets a producer with the id that a producer of the source had there. */
  async expectAccepted(consumer: Consumer): Promise<void> {
    const world = this.#world
    const list = () => world.partitions.filter(({ name }) => !world.isDamaged(name))
    const hasTransaction =
      this.#client.random.below(4) === 0 && list().some(({ name }) => name === `${TRANSACTION_TOPIC}-0`)
    if (hasTransaction) await this.#transact()
    const write = async ({ name, topic }: TargetPartition): Promise<void> => {
      const producerId = topic.startsWith('app-') ? 2 : 3
      const code = await this.#retry(() => this.#send(list().find(one => one.name === name)!, 'late', producerId))
      if (code !== ErrorCode.NONE) throw new Violation(`promoted topics take producers: ${name}: ${errorName(code)}`)
    }
    await Promise.all(list().map(write))
    await consumer.readAll()
    for (const one of list()) {
      const expected = hasTransaction && one.name === `${TRANSACTION_TOPIC}-0` ? 'committed,late' : 'late'
      const values = [...consumer.reading(one).rows.values()].map(({ value }) => value ?? '')
      const found = String(values.filter(value => ['aborted', 'committed', 'late'].includes(value)))
      if (found !== expected)
        throw new Violation(`promoted topics take producers: ${one.name} has [${found}] instead of [${expected}]`)
    }
  }

  async #transact(): Promise<void> {
    const client = this.#client
    await this.#retry(async () => {
      const request = { transactionalId: null, transactionTimeoutMs: 0 }
      return (await client.ask(-1, InitProducerId, 4, request)).errorCode === ErrorCode.NONE || null
    })
    const options = {
      transactionalId: 'p1',
      transactionVersion: client.random.pick([0, 2]),
      timeoutMs: 60_000,
      crashOneIn: Infinity,
    }
    const { history, coverage, fencing } = this.#world.target
    const checkers = { history, coverage, fencing, transactions: { isVoid: true, add() {} } }
    const producer = new TransactionalProducer(
      { ...checkers, logsDebug: false, note() {}, client: () => client },
      client,
      options,
    )
    await producer.initialize()
    for (const outcome of ['aborted', 'committed']) {
      await producer.send(TRANSACTION_TOPIC, 0, [outcome])
      await producer.end(outcome, outcome === 'committed')
    }
    // The coordinator answers this only after it has written the markers.
    await producer.initialize()
    this.#world.count('producer: transaction after the promotion')
  }

  #retry<T>(attempt: () => Promise<T | null>): Promise<T> {
    const deadline = this.#client.clock.now() + LIVENESS_MS
    return until(this.#client, deadline, 'promoted topics take producers: a request keeps failing', attempt)
  }

  /** Returns the error code, or null after an error that clients retry. */
  async #send(
    { topic, partition, leader }: TargetPartition,
    value: string,
    producerId: number,
  ): Promise<number | null> {
    if (leader < 0) return null
    const records = buildBatch({
      ...(producerId < 0 ? {} : { producerId, producerEpoch: 0, baseSequence: 0 }),
      records: [{ timestamp: Math.floor(this.#world.nowMs), key: Buffer.from(LOCAL_KEY), value: Buffer.from(value) }],
    })
    const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: 1000, topicData }
    try {
      const { responses } = await this.#client.askAt(this.#world.target.bootstrap[leader - 1]!, Produce, 9, request)
      const { errorCode } = responses[0]!.partitionResponses[0]!
      return isPassing(errorCode) ? null : errorCode
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return null
    }
  }
}

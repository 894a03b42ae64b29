import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Peer } from '#src/peers/peer.js'
import { type ClusterClient, RefusedError } from '../../chaos/cluster-client.js'
import { createTopic } from '../../chaos/scene.js'
import { recordsFrom } from '../../support/clients/partition-requests.js'
import { until } from '../../support/wait.js'
import { SETTLE_MS } from './site.js'

/**
 * A topic with one partition, and the records that were acknowledged in it. Requests name the topic by its id, so they
 * never reach an earlier topic of the same name.
 */
export class Ledger {
  readonly name: string
  readonly topicId: string
  /** The values by offset. */
  readonly acknowledged = new Map<number, string>()
  readonly #client: ClusterClient
  #sent = 0

  private constructor(client: ClusterClient, name: string, topicId: string) {
    this.#client = client
    this.name = name
    this.topicId = topicId
  }

  /** `deletedIds`: the earlier topics of this name, which a broker that is behind may still report. */
  static async create(client: ClusterClient, name: string, deletedIds: readonly string[] = []): Promise<Ledger> {
    await createTopic({ client }, name, 1)
    const topicId = await client.until(`a new id of ${name}`, SETTLE_MS, async () => {
      const { errorCode, topicId } = (await client.refresh([name])).topics[0]!
      return errorCode === ErrorCode.NONE && !deletedIds.includes(topicId!) ? topicId! : null
    })
    return new Ledger(client, name, topicId)
  }

  /** Writes one record, and repeats it until it is acknowledged. Returns its offset. */
  write(bytes: number): Promise<number> {
    return this.#client.until(`a write to ${this.name}`, SETTLE_MS, () => this.writeOnce(bytes))
  }

  /** Sends one record, whose key has this size. Rejects unless it is acknowledged. */
  async writeOnce(bytes: number): Promise<number> {
    const { topicId } = this
    const value = `${topicId}:${this.#sent++}`
    const record = { key: Buffer.alloc(bytes, value), value: Buffer.from(value), timestamp: Date.now() }
    const topicData = [{ topicId, partitionData: [{ index: 0, records: buildBatch({ records: [record] }) }] }]
    const { responses } = await (await this.#leader()).send(Produce, 13, { acks: -1, timeoutMs: 5000, topicData })
    const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!
    if (errorCode !== ErrorCode.NONE) throw new RefusedError('Produce', errorCode)
    assert(!this.acknowledged.has(baseOffset), `offset ${baseOffset} of ${this.name} was acknowledged twice`)
    this.acknowledged.set(baseOffset, value)
    return baseOffset
  }

  /** Returns the values of all records by offset. */
  async read(): Promise<Map<number, string>> {
    const found = new Map<number, string>()
    for (let next = 0; ;) {
      const { records, highWatermark } = await this.#client.until(`${this.name} at ${next}`, SETTLE_MS, () =>
        this.#fetch(next),
      )
      for (const { offset, text } of recordsFrom(records, next)) {
        found.set(offset, text)
        next = offset + 1
      }
      if (next >= highWatermark) return found
    }
  }

  /** Throws unless the topic has each acknowledged record at its offset, and no record of another topic. */
  async verify(): Promise<void> {
    // The high watermark of a new or a former leader may be behind, so one more record marks the end.
    const last = await this.write(1)
    const options = { what: `offset ${last} of ${this.name}`, timeoutMs: SETTLE_MS, pause: 100 }
    const found = await until(
      () => this.read(),
      values => values.has(last),
      options,
    )
    const lost = [...this.acknowledged].filter(([offset, value]) => found.get(offset) !== value)
    assert(lost.length === 0, `${this.name} has lost ${lost.length} of ${this.acknowledged.size} acknowledged records`)
    const foreign = [...found.values()].filter(value => !value.startsWith(this.topicId))
    assert.deepEqual(foreign, [], `${this.name} has records of another topic`)
  }

  async delete(): Promise<void> {
    const request = { topics: [{ topicId: this.topicId }], timeoutMs: 5000 }
    await this.#client.until(`the deletion of ${this.name}`, SETTLE_MS, async () => {
      const { errorCode } = (await this.#client.ask(DeleteTopics, 6, request)).responses[0]!
      // An earlier attempt may have succeeded without a response.
      if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.UNKNOWN_TOPIC_ID)
        throw new RefusedError('DeleteTopics', errorCode)
    })
  }

  async #fetch(fetchOffset: number) {
    const topics = [{ topicId: this.topicId, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] }]
    const response = await (await this.#leader()).send(Fetch, 13, { maxWaitMs: 1000, minBytes: 1, topics })
    const data = response.responses[0]?.partitions[0]
    if (data?.errorCode !== ErrorCode.NONE) throw new RefusedError('Fetch', data?.errorCode ?? response.errorCode)
    // A read from a cold log may outlast the fetch. An empty response proves nothing, so the caller asks again.
    return (data.records?.length ?? 0) === 0 && fetchOffset < data.highWatermark ? null : data
  }

  /** Asks for the leader each time. The client's own cache would prefer the higher epoch of a deleted topic. */
  async #leader(): Promise<Peer> {
    const { brokers, topics } = await this.#client.refresh([this.name])
    const leader = brokers.find(({ nodeId }) => nodeId === topics[0]!.partitions[0]?.leaderId)
    if (leader === undefined) throw new RefusedError('Metadata', ErrorCode.LEADER_NOT_AVAILABLE)
    return this.#client.peer(`${leader.host}:${leader.port}`)
  }
}

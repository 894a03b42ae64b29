import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Peer } from '#src/peers/peer.js'
import { type ClusterClient, RefusedError } from '../../chaos/cluster-client.js'
import { createTopic } from '../../chaos/scene.js'
import { Ledger } from '../../support/ledger/ledger.js'
import { readLog } from '../../support/ledger/read-log.js'
import { until } from '../../support/wait.js'
import { SETTLE_MS } from './site.js'

/**
 * A topic with one partition, and the records that were acknowledged in it. Requests name the topic by its id, so they
 * never reach an earlier topic of the same name.
 */
export class TopicLedger {
  readonly name: string
  readonly topicId: string
  /** Where reads begin. */
  startOffset = 0
  readonly #client: ClusterClient
  #ledger: Ledger
  #sent = 0

  private constructor(client: ClusterClient, name: string, topicId: string) {
    this.#client = client
    this.name = name
    this.topicId = topicId
    this.#ledger = this.#createLedger()
  }

  /** The values by offset. */
  get acknowledged(): ReadonlyMap<number, string> {
    return this.#ledger.toldRecords()
  }

  /** Gives up the records that were acknowledged so far. */
  forget(): void {
    this.#ledger = this.#createLedger()
  }

  /** `deletedIds`: the earlier topics of this name, which a broker that is behind may still report. */
  static async create(client: ClusterClient, name: string, deletedIds: readonly string[] = []): Promise<TopicLedger> {
    await createTopic({ client }, name, 1)
    const topicId = await client.until(`a new id of ${name}`, SETTLE_MS, async () => {
      const { errorCode, topicId } = (await client.refresh([name])).topics[0]!
      return errorCode === ErrorCode.NONE && !deletedIds.includes(topicId!) ? topicId! : null
    })
    return new TopicLedger(client, name, topicId)
  }

  /** Writes one record, and repeats it until it is acknowledged. Returns its offset. */
  write(bytes: number, mustStay = true): Promise<number> {
    return this.#client.until(`a write to ${this.name}`, SETTLE_MS, () => this.writeOnce(bytes, mustStay))
  }

  /** Sends one record, whose key has this size. Rejects unless it is acknowledged. */
  async writeOnce(bytes: number, mustStay = true): Promise<number> {
    const { topicId } = this
    const value = `${topicId}:${this.#sent++}`
    const record = { key: Buffer.alloc(bytes, value), value: Buffer.from(value), timestamp: Date.now() }
    const topicData = [{ topicId, partitionData: [{ index: 0, records: buildBatch({ records: [record] }) }] }]
    const { responses } = await (await this.#leader()).send(Produce, 13, { acks: -1, timeoutMs: 5000, topicData })
    const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!
    if (errorCode !== ErrorCode.NONE) throw new RefusedError('Produce', errorCode)
    const conflict = mustStay ? this.#ledger.acknowledge(value, baseOffset) : null
    assert(conflict === null, conflict?.text)
    return baseOffset
  }

  /** Returns the values of all records by offset. */
  read(): Promise<Map<number, string>> {
    const fetch = (next: number) => this.#client.until(`${this.name} at ${next}`, SETTLE_MS, () => this.#fetch(next))
    return readLog(this.name, fetch, { start: this.startOffset })
  }

  /** Throws unless the topic has each acknowledged record at its offset, and no duplicate or record of another topic. */
  async verify(): Promise<void> {
    // The high watermark of a new or a former leader may be behind, so one more record marks the end.
    const last = await this.write(1)
    const options = { what: `offset ${last} of ${this.name}`, timeoutMs: SETTLE_MS, pause: 100 }
    const found = await until(
      () => this.read(),
      values => values.has(last),
      options,
    )
    this.#ledger.verify(found)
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

  /** Each attempt has its own value. One that has timed out may be appended after a later one, so any order is fine. */
  #createLedger(): Ledger {
    return new Ledger(this.name, { originOf: value => (value.startsWith(this.topicId) ? {} : null) })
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

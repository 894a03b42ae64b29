/**
 * Writes to the schemas topic of an Ottla cluster as one more node of its registry would: each batch is planned on the
 * state at the end of the log, and is appended only if the log still ends there. So a running registry and this writer
 * never give one id to two schemas.
 */
import { isDeepStrictEqual } from 'node:util'
import { ErrorCode } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { configResource, topicValues } from '../../kafka-client/admin/configs.js'
import { createTopic, SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import type { Client } from '../../kafka-client/client.js'
import { checked, Failure, fallback, hasCode, Status } from '../../kafka-client/failure.js'
import { produceToLeader } from '../../kafka-client/leader-requests.js'
import { encodeCondition, WAITED_HEADER } from '../../replication/partition/conditional-append.js'
import { encodeKey, encodeRecord } from '../../serde/registry/stored/encode.js'
import { type RegistryRecord, SCHEMAS_TOPIC_OPTIONS } from '../../serde/registry/stored/records.js'
import type { JobClock } from './clock.js'
import { ORIGIN_HEADER, SchemasReader } from './schemas-reader.js'

/** The size of the keys and values of a batch, unless it has one record. It is well below max.message.bytes. */
const BATCH_BYTES_MAX = 256 * 1024
/** The replication factor of a new schemas topic, if the user may not read the options of the brokers. */
const REPLICAS = 3

export class SchemasWriter {
  readonly reader: SchemasReader
  readonly #client: Client
  readonly #replicationFactor: number
  readonly #clock: JobClock
  readonly #signal: AbortSignal | undefined

  constructor(client: Client, topic: string, replicationFactor: number, clock: JobClock, signal?: AbortSignal) {
    this.#clock = clock
    this.reader = new SchemasReader(client, topic, signal)
    this.#client = client
    this.#replicationFactor = replicationFactor
    this.#signal = signal
  }

  /**
   * Appends the records that `plan` returns for the state of `reader`, until it returns none. A lost response does no
   * harm, because the next plan lacks what has arrived. `origin` becomes the ORIGIN_HEADER of the records.
   */
  async write(plan: () => readonly RegistryRecord[], origin: string | null): Promise<void> {
    let written: RegistryRecord | undefined
    for (let isDone = false; !isDone;) {
      const sinceMs = this.#clock.now()
      isDone = await this.#client.retry(this.#signal).run(async () => {
        await this.reader.read()
        const records = plan()
        if (records.length === 0) return true
        // A foreign record that is read back differently would otherwise be written for ever.
        if (isDeepStrictEqual(records[0], written)) {
          throw new Failure(`the record ${encodeKey(records[0]!)} has no effect in topic '${this.reader.topic}'.`)
        }
        await this.#prepareTopic()
        await this.#append(takeBatch(records), origin, this.#clock.now() - sinceMs)
        written = records[0]
        return false
      })
    }
  }

  /** Sends CreateTopics even if the topic exists, because it carries a mirror's fence and Produce does not. */
  async #prepareTopic(): Promise<void> {
    const { topic, partition } = this.reader
    const options = { partitions: 1, replicationFactor: this.#replicationFactor }
    await createTopic(this.#client, topic, { ...options, config: Object.entries(SCHEMAS_TOPIC_OPTIONS) }).catch(
      error => {
        const isNeedless = partition !== null && hasCode(error, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        if (!isNeedless && !hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)) throw error
      },
    )
    if (partition === null) throw temporary(`topic '${topic}' is not ready yet`)
    const values = await topicValues(this.#client, [{ name: topic }], ['cleanup.policy'])
    if (values.get(topic)?.get('cleanup.policy')?.includes('delete')) {
      throw new Failure(`topic '${topic}' would lose schemas by retention. Set its cleanup.policy to compact.`)
    }
  }

  async #append(records: readonly RegistryRecord[], origin: string | null, waitedMs: number): Promise<void> {
    const { log, partition, topic } = this.reader
    // The inventory may add a USED_ID record with the same key, which must not have a lower id.
    for (const record of records) if (record.type === 'USED_ID') log.inventory.reserve(record)
    const timestamp = this.#clock.wallTime()
    const headers = origin === null ? [] : [{ key: ORIGIN_HEADER, value: Buffer.from(origin) }]
    const firstHeaders = [...headers, { key: WAITED_HEADER, value: Buffer.from(waitedMs.toFixed(0)) }]
    const { encoded } = log.inventory.prepare(records)
    const batch = buildBatch({
      ...encodeCondition(log.offset, log.lastProducerId),
      partitionLeaderEpoch: partition!.leaderEpoch,
      records: encoded.map((record, index) => ({ ...record, timestamp, headers: index ? headers : firstHeaders })),
    })
    const [result] = await produceToLeader(
      this.#client,
      [{ ...partition!, records: batch }],
      this.#client.brokerTimeoutMs,
    )
    if (result!.errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) {
      throw temporary(`other writers keep changing topic '${topic}'`)
    }
    checked(result!, `topic '${topic}'`)
  }
}

/** Creates a writer for the topic that the cluster's registry uses, or would use if it were started. */
export async function openSchemasWriter(client: Client, clock: JobClock, signal?: AbortSignal): Promise<SchemasWriter> {
  return client.retry(signal).run(async () => {
    const { brokers } = await client.metadata([])
    if (brokers.length === 0) throw temporary('the cluster has no live broker')
    const broker = configResource(client, 'broker', String(brokers[0]!.nodeId))
    const options = await broker.read().catch(fallback([], ErrorCode.CLUSTER_AUTHORIZATION_FAILED))
    const option = (wanted: string) => options.find(({ name }) => name === wanted)?.value
    const factor = option('registry.topic.replication.factor') ?? option('offsets.topic.replication.factor')
    const replicas = factor ? Number(factor) : Math.min(REPLICAS, brokers.length)
    return new SchemasWriter(client, option('registry.topic') ?? SCHEMAS_TOPIC, replicas, clock, signal)
  })
}

function temporary(message: string): Failure {
  return new Failure(message, Status.FAILED, ErrorCode.LEADER_NOT_AVAILABLE)
}

function takeBatch(records: readonly RegistryRecord[]): readonly RegistryRecord[] {
  let bytes = 0
  for (const [index, record] of records.entries()) {
    const { key, value } = encodeRecord(record)
    bytes += key.length + (value?.length ?? 0)
    if (index > 0 && bytes > BATCH_BYTES_MAX) return records.slice(0, index)
  }
  return records
}

import { ErrorCode } from '#protocol/errors.js'
import type { StoredRecord } from '#protocol/records/reader.js'
import type { Client } from '../../kafka-client/client.js'
import { checked, Failure, refusal } from '../../kafka-client/failure.js'
import { EARLIEST, fetchFromLeader, LATEST, listFromLeader } from '../../kafka-client/leader-requests.js'
import type { PartitionWithLeader } from '../../kafka-client/transport.js'
import { RegistryState } from '../../serde/registry/state/registry-state.js'
import { encodeKey } from '../../serde/registry/stored/encode.js'
import type { RegistryRecord } from '../../serde/registry/stored/records.js'
import { ReplayedLog } from '../../serde/registry/stored/replayed-log.js'

/** A header of each record that a mirror writes. Its value is the id of the source cluster. */
export const ORIGIN_HEADER = 'ottla.origin'

const FETCH_LIMITS = { isCommitted: false, waitMs: 0, partitionBytes: 1024 * 1024 }
/** The most memory for the schemas of one cluster. A registry with default options cannot load more either. */
const MEBIBYTES_MAX = 512
/** The registry of the cluster warns of unreadable records, and does not serve them either. */
const NO_WARNINGS = { warn() {}, debug() {} }

type SchemasPartition = PartitionWithLeader & { readonly topicId: string; readonly leaderEpoch: number }

/** Replays the schemas topic of any Kafka cluster. If nothing has changed, a read costs one Fetch request. */
export class SchemasReader {
  readonly topic: string
  /** The replayed log. It is replaced if the topic is deleted or truncated. */
  log = new ReplayedLog(null, new RegistryState(), NO_WARNINGS)
  /** The partition and its leader after a successful read, or null if the topic does not exist. */
  partition: SchemasPartition | null = null
  /** Increases whenever `log` changes. */
  revision = 0
  readonly #client: Client
  readonly #signal: AbortSignal | undefined
  /** The ORIGIN_HEADER of the newest record of each key. */
  readonly #origins = new Map<string, string>()

  constructor(client: Client, topic: string, signal?: AbortSignal) {
    this.#client = client
    this.topic = topic
    this.#signal = signal
  }

  /** The cluster from which a mirror has copied the entry with this record's key, unless it was changed here since. */
  findOrigin(record: RegistryRecord): string | undefined {
    return this.#origins.get(encodeKey(record))
  }

  /** Replays all records that were committed before the call. */
  read(): Promise<void> {
    return this.#client.retry(this.#signal).run(async () => {
      const known = this.partition
      this.partition = null
      const partition = known ?? (await this.#findPartition())
      if (partition !== null) await this.#readFrom(partition)
      else if (this.log.topicId !== null) this.#reset(null, 0)
      this.partition = partition
    })
  }

  get #subject(): string {
    return `topic '${this.topic}'`
  }

  async #findPartition(): Promise<SchemasPartition | null> {
    const [found] = (await this.#client.metadata([this.topic])).topics
    if (found === undefined || found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return null
    const { topicId, partitions } = checked(found, this.#subject)
    const { leaderId = -1, leaderEpoch = -1 } = partitions.find(one => one.partitionIndex === 0) ?? {}
    const partition = { topic: this.topic, topicId, partition: 0, leader: leaderId < 0 ? null : leaderId, leaderEpoch }
    // A new leader refuses this request until its high watermark has caught up.
    await this.#listOffset(partition, LATEST)
    return partition
  }

  async #listOffset(partition: SchemasPartition, timestamp: number): Promise<number> {
    return checked((await listFromLeader(this.#client, [partition], timestamp))[0]!, this.#subject).offset
  }

  async #readFrom(partition: SchemasPartition): Promise<void> {
    if (this.log.topicId !== partition.topicId)
      this.#reset(partition.topicId, await this.#listOffset(partition, EARLIEST))
    const { log } = this
    const tryAgain = () => refusal({ errorCode: ErrorCode.OFFSET_NOT_AVAILABLE }, this.#subject)
    for (let end = Infinity; log.offset < end;) {
      if (log.inventory.bytes > MEBIBYTES_MAX * 2 ** 20) {
        throw new Failure(`${this.#subject} has more than ${MEBIBYTES_MAX} MiB of schemas.`)
      }
      const position = { ...partition, offset: log.offset, lastFetchedEpoch: log.lastEpoch }
      const fetched = (await fetchFromLeader(this.#client, [position], FETCH_LIMITS))[0]!
      if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE || fetched.hasDiverged) {
        this.#reset(null, 0)
        throw tryAgain()
      }
      end = Math.min(end, checked(fetched, this.#subject).highWatermark)
      if (log.offset >= end) return
      this.revision++
      Array.from(log.replay(fetched.records))
      if (log.offset === position.offset) throw tryAgain()
    }
  }

  #reset(topicId: string | null, startOffset: number): void {
    this.log = new ReplayedLog(topicId, new RegistryState(), NO_WARNINGS)
    this.log.offset = startOffset
    this.log.onRecord = (record, headers) => this.#trackOrigin(record, headers)
    this.#origins.clear()
    this.revision++
  }

  #trackOrigin(record: RegistryRecord, headers: StoredRecord['headers']): void {
    const origin = headers.find(({ key }) => key === ORIGIN_HEADER)?.value
    if (record.type === 'DELETE_SUBJECT') {
      for (const { subject, version } of this.log.content.versionsOf(record.subject)) {
        this.#origins.delete(encodeKey({ type: 'SCHEMA', subject, version, value: null }))
      }
    } else if (origin && 'value' in record && record.value !== null) {
      this.#origins.set(encodeKey(record), Buffer.from(origin).toString())
    } else this.#origins.delete(encodeKey(record))
  }
}

import { murmur2 } from '../../base/hashes.js'
import { dateOf } from '../../runtime/node/real-time.js'
import { fnv1a, type PartitionerName } from '../partitioners.js'
import { KeyPlacement } from './key-placement.js'
import {
  describeRetention,
  findRefusal,
  type IncomingRecord,
  limitsSize,
  recordBytes,
  type TopicRules,
} from './topic-rules.js'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
/** The retention that we assume if we may not read the topic's. It is Kafka's default. */
const DEFAULT_RETENTION_MS = 7 * DAY_MS
/** The check for repeated keys remembers this many. */
const KEYS_MAX = 100_000

export interface ImportWarning {
  readonly kind: 'refusal' | 'expiry' | 'timestamp' | 'size' | 'compaction' | 'partition'
  readonly message: string
}

export interface ImportTarget {
  readonly topic: string
  readonly partitionCount: number
  /** Null if the options of the topic could not be read. */
  readonly rules: TopicRules | null
  readonly partitioner?: PartitionerName | undefined
  /** How the user turns on each remedy, such as '--repartition'. */
  readonly remedies: { readonly newTimestamps: string; readonly repartition: string; readonly allowExpiry?: string }
}

/**
 * Warns of what a topic will do to the records of one import. Each kind of warning is given once, at the first record
 * that shows it, because the input may be a pipe that never ends.
 */
export class ImportCheck {
  readonly #target: ImportTarget
  readonly #onWarning: (warning: ImportWarning) => void
  readonly #warned = new Set<ImportWarning['kind']>()
  readonly #placement: KeyPlacement
  readonly #bytesByPartition = new Map<number, number>()
  readonly #storedBytes = new Map<number, number>()
  readonly #keyHashes = new Set<number>()

  constructor(target: ImportTarget, onWarning: (warning: ImportWarning) => void) {
    this.#target = target
    this.#onWarning = onWarning
    this.#placement = new KeyPlacement(target.partitionCount, target.partitioner)
  }

  /** Says why a broker would refuse the record for its key or timestamp, and what helps. Null if it would not. */
  explainRefusal(record: IncomingRecord, nowMs: number): string | null {
    const { rules } = this.#target
    const refusal = rules && findRefusal(record, rules, nowMs)
    if (refusal === null || (record.key === null && rules!.cleanupPolicy.compact)) return refusal
    return `${refusal}: it is ${describeTime(record.timestamp!)}. ${this.#timeRemedy}`
  }

  /**
   * Says why retention would delete the record or an earlier one of this import, and what helps. Null if it would not.
   * Call it once for each record. A record counts for the size limit only if it `isStored`: it comes from a file or
   * from the past. A stream of new records is an ordinary producer, whose records are meant to displace each other.
   */
  explainLoss(record: IncomingRecord, partition: number, nowMs: number, isStored: boolean): string | null {
    const { topic, rules } = this.#target
    if (rules?.cleanupPolicy.delete === false) return null
    const retentionMs = rules?.retentionMs ?? DEFAULT_RETENTION_MS
    const timestamp = rules?.messageTimestampType === 'LogAppendTime' ? null : record.timestamp
    if (timestamp !== null && timestamp >= 0 && retentionMs >= 0 && nowMs - timestamp > retentionMs) {
      const cause =
        rules === null
          ? `so retention may delete such records at once. ${describeUnknown(topic)}`
          : `but ${topic} has ${describeRetention(retentionMs)}, so retention would delete such records at once. ` +
            'To keep their times, raise retention.ms first'
      return `the timestamp is ${describeTime(timestamp)}, ${cause}. ${this.#timeRemedy}. ${this.#expiryRemedy}`
    }
    if (rules === null || !limitsSize(rules) || !isStored) return null
    const bytes = (this.#storedBytes.get(partition) ?? 0) + recordBytes(record)
    this.#storedBytes.set(partition, bytes)
    if (bytes <= rules.retentionBytes) return null
    return `${this.#describeExcess(partition, rules.retentionBytes)}. ${this.#expiryRemedy}`
  }

  /** Checks a record that goes to `partition`. */
  add(record: IncomingRecord, partition: number, nowMs: number): void {
    const { rules } = this.#target
    const refusal = this.explainRefusal(record, nowMs)
    if (refusal !== null) this.#warn('refusal', () => refusal)
    else if (record.timestamp !== null) this.#checkTime(record.timestamp, nowMs)
    if (record.partition !== null) this.#warnOfMisfit(this.#placement.add(record.key, partition))
    if (rules?.cleanupPolicy.delete && limitsSize(rules)) this.#checkSize(record, partition, rules.retentionBytes)
    if (rules?.cleanupPolicy.compact) this.#checkRepeat(record, partition)
  }

  /** Gives the warnings that need the whole input. */
  finish(): void {
    this.#warnOfMisfit(this.#placement.finish())
  }

  get #timeRemedy(): string {
    return `To give records the current time, use ${this.#target.remedies.newTimestamps}`
  }

  get #expiryRemedy(): string {
    return `To let them expire, use ${this.#target.remedies.allowExpiry}`
  }

  #checkTime(timestamp: number, nowMs: number): void {
    const { topic, rules } = this.#target
    const ageMs = nowMs - timestamp
    const warn = (kind: ImportWarning['kind'], consequence: () => string) =>
      this.#warn(kind, () => `the timestamp is ${describeTime(timestamp)}${consequence()}. ${this.#timeRemedy}`)
    if (rules?.messageTimestampType === 'LogAppendTime') {
      const option = 'message.timestamp.type=LogAppendTime'
      this.#warn('timestamp', () => `${topic} has ${option}, so the broker replaces the timestamps of the input`)
    } else if (rules !== null && expiresSoon(ageMs, rules)) {
      const fate = 'so retention may soon delete such records. To keep their times, raise retention.ms first'
      warn('expiry', () => `, but ${topic} has ${describeRetention(rules.retentionMs)}, ${fate}`)
    } else if (rules === null && ageMs > DAY_MS) {
      warn('expiry', () => `, so retention may soon delete the record. ${describeUnknown(topic)}`)
    } else if (ageMs < -HOUR_MS) warn('timestamp', () => ', which is in the future')
    else if (guessUnit(timestamp) !== null) warn('timestamp', () => '')
  }

  #checkSize(record: IncomingRecord, partition: number, limit: number): void {
    const bytes = (this.#bytesByPartition.get(partition) ?? 0) + recordBytes(record)
    this.#bytesByPartition.set(partition, bytes)
    if (bytes > limit) this.#warn('size', () => this.#describeExcess(partition, limit))
  }

  #describeExcess(partition: number, limit: number): string {
    return (
      `the records for partition ${partition} of ${this.#target.topic} exceed retention.bytes=${limit} before ` +
      'compression, so retention may delete the first of them. To keep all, raise retention.bytes'
    )
  }

  #checkRepeat({ key, value }: IncomingRecord, partition: number): void {
    // A tombstone is meant to remove the earlier records of its key.
    if (key === null || value === null || this.#warned.has('compaction')) return
    // Two hashes fill the 53 bits of a number. With 32 bits, different keys would often look the same.
    const hash = (murmur2(Buffer.from(key)) ^ partition) * 2 ** 21 + (fnv1a(key) >>> 11)
    if (this.#keyHashes.has(hash)) {
      const fate = 'so compaction will keep only the last record of each key'
      this.#warn('compaction', () => `the key is repeated, and ${this.#target.topic} is compacted, ${fate}`)
    } else if (this.#keyHashes.size < KEYS_MAX) this.#keyHashes.add(hash)
  }

  #warnOfMisfit(misfit: string | null): void {
    if (misfit === null) return
    const { topic, remedies } = this.#target
    const remedy = `To choose partitions by the key, use ${remedies.repartition}`
    this.#warn('partition', () => `the partitions of the input do not fit its keys in ${topic}: ${misfit}. ${remedy}`)
  }

  #warn(kind: ImportWarning['kind'], describe: () => string): void {
    if (this.#warned.has(kind)) return
    this.#warned.add(kind)
    this.#onWarning({ kind, message: describe() })
  }
}

function describeUnknown(topic: string): string {
  return `The retention.ms of ${topic} is unknown; reading it needs the permission DescribeConfigs`
}

/** Whether a record has less than an hour left. With a short retention, the margin is a tenth of that. */
function expiresSoon(ageMs: number, { cleanupPolicy, retentionMs }: TopicRules): boolean {
  return cleanupPolicy.delete && retentionMs >= 0 && ageMs > retentionMs - Math.min(HOUR_MS, retentionMs / 10)
}

/** Returns the wrong unit in which the number would be a time between 2001 and 2096, if there is one. */
function guessUnit(timestamp: number): string | null {
  if (timestamp >= 1e9 && timestamp < 4e9) return 'seconds'
  return timestamp >= 1e15 && timestamp < 4e15 ? 'microseconds' : null
}

function describeTime(timestamp: number): string {
  const unit = guessUnit(timestamp)
  const time = dateOf(timestamp).toJSON() ?? String(timestamp)
  return unit === null ? time : `${time} (${timestamp} seems to be in ${unit}, but Kafka counts milliseconds)`
}

/*
 * What clients know about records, and what must follow from it.
 *
 * These promises hold:
 *
 * - A record that a consumer has read, or that was acknowledged with acks=all, stays at its offset while processes are
 *   killed, paused or disconnected. A killed process leaves its writes in the page cache.
 * - Such a record may be lost only if faults have destroyed every copy, or if an operator has accepted the loss;
 *   losses.ts decides that. The history calls it a disaster. An old leader that has not heard of a disaster may still
 *   serve the lost records, so its responses do not count.
 * - acks=1 promises the same while the leader does not change. acks=0 promises nothing.
 *
 * Even after a disaster, the records of an idempotent producer are neither duplicated nor reordered: the leader
 * restores the producer state from its log.
 */

/** A broken promise. */
export class Violation extends Error {
  override readonly name = 'Violation'
}

/** Also recognizes the violations of the backup simulator, which has a class of its own. */
export function isViolation(error: unknown): boolean {
  return error instanceof Error && error.name === 'Violation'
}

export interface SentRecord {
  readonly value: string
  readonly writer: string
  /** Increases by one with each record of a writer. */
  readonly number: number
  readonly isIdempotent: boolean
  /** The record is never sent again, so it must not appear twice, even without idempotence. */
  readonly isSentOnce: boolean
  isAcknowledged: boolean
}

interface Entry {
  value: string
  /** The record was read or safely acknowledged, and no disaster has happened since. */
  isFirm: boolean
}

/** One partition from the clients' point of view. */
export class PartitionHistory {
  readonly topic: string
  readonly partition: number
  readonly sent = new Map<string, SentRecord>()
  /** Records by offset, known from acknowledgements and reads. */
  readonly #entries: (Entry | undefined)[] = []
  /** Records acknowledged as duplicates, without their offset. */
  readonly #somewhere = new Set<string>()
  /** Consumers have read everything below this offset. */
  visibleEnd = 0
  disasters = 0
  /** Records below this offset may be deleted by DeleteRecords or, if Infinity, by retention. */
  deletedEnd = 0
  /** The highest offset that DeleteRecords has asked for. Unlike `deletedEnd`, it ignores retention. */
  requestedEnd = 0
  /** The epoch of the leader elected by the last disaster. */
  #soundEpoch = -1
  /** The lowest offset from which a disaster has taken records. */
  #lostFrom = Infinity

  constructor(topic: string, partition: number) {
    this.topic = topic
    this.partition = partition
  }

  get name(): string {
    return `${this.topic}-${this.partition}`
  }

  get end(): number {
    return this.#entries.length
  }

  /** The offset after the last record that must exist. */
  get firmEnd(): number {
    for (let end = this.#entries.length; end > 0; end--) if (this.#entries[end - 1]?.isFirm === true) return end
    return 0
  }

  /**
   * The highest offset at which the log may start. If a disaster has left no record, the log may continue at its old
   * end, so that no offset is used twice. It must still have every record that was confirmed since.
   */
  get startMax(): number {
    if (this.#lostFrom > this.deletedEnd) return this.deletedEnd
    const first = this.#entries.findIndex((entry, offset) => offset >= this.deletedEnd && entry?.isFirm === true)
    return first === -1 ? Infinity : first
  }

  valueAt(offset: number): string | undefined {
    return this.#entries[offset]?.value
  }

  /** Call before records below `offset` are deleted. */
  willDelete(offset: number): void {
    this.deletedEnd = Math.max(this.deletedEnd, offset)
    if (offset !== Infinity) this.requestedEnd = Math.max(this.requestedEnd, offset)
  }

  willSend(record: SentRecord): void {
    this.sent.set(record.value, record)
  }

  /**
   * A producer got an acknowledgement. `isFirm`: the record must not be lost any more. `disastersBefore`: the number of
   * disasters when the record was sent. If there was another one since, the record may already be lost.
   */
  acknowledged(record: SentRecord, offset: number, isFirm: boolean, disastersBefore: number): void {
    record.isAcknowledged = true
    if (disastersBefore !== this.disasters) return
    if (offset < 0) {
      if (isFirm) this.#somewhere.add(record.value)
      return
    }
    if (isFirm) this.#confirm(offset, record.value, 'was acknowledged')
  }

  /** A consumer has read a record. */
  seen(offset: number, value: string): void {
    if (!this.sent.has(value)) throw new Violation(`${this.name} has ${value} at offset ${offset}, which nobody sent`)
    this.#confirm(offset, value, 'was read')
    this.visibleEnd = Math.max(this.visibleEnd, offset + 1)
  }

  #confirm(offset: number, value: string, how: string): void {
    const known = this.#entries[offset]
    if (known !== undefined && known.value !== value && known.isFirm) {
      const text = `${value} ${how} at offset ${offset} of ${this.name}, but ${known.value} was there before`
      throw new Violation(`acknowledged records are kept: ${text}`)
    }
    this.#entries[offset] = { value, isFirm: true }
  }

  /** Whether a response comes from a leader that was replaced in the last disaster. */
  isOutdated(leaderEpoch: number): boolean {
    return leaderEpoch < this.#soundEpoch
  }

  /** A disaster: with the new leader of this epoch, records from `offset` on may be lost. */
  excuseLoss(offset: number, leaderEpoch: number): void {
    this.disasters++
    this.#soundEpoch = leaderEpoch
    this.#lostFrom = Math.min(this.#lostFrom, offset)
    this.visibleEnd = Math.min(this.visibleEnd, offset)
    this.#somewhere.clear()
    for (let at = offset; at < this.#entries.length; at++) {
      const entry = this.#entries[at]
      if (entry !== undefined) entry.isFirm = false
    }
  }

  /** Checks the whole partition at the end of a run. */
  checkAll(values: ReadonlyMap<number, string>, logStartOffset: number): void {
    if (logStartOffset > this.startMax) {
      const text = `${this.name} starts at offset ${logStartOffset}, but only records below ${this.deletedEnd} were deleted`
      throw new Violation(`acknowledged records are kept: ${text}`)
    }
    const offsetOf = new Map<string, number>()
    const lastOf = new Map<string, SentRecord>()
    for (const [offset, value] of values) {
      const record = this.sent.get(value)
      if (record === undefined) throw new Violation(`${this.name} has ${value} at offset ${offset}, which nobody sent`)
      const first = offsetOf.get(value)
      if (first !== undefined && (record.isIdempotent || record.isSentOnce)) {
        const text = `${this.name} has ${value} twice, at offsets ${first} and ${offset}`
        throw new Violation(`no duplicate or reordered records: ${text}`)
      }
      offsetOf.set(value, offset)
      const last = lastOf.get(record.writer)
      if (record.isIdempotent && last !== undefined && last.number > record.number) {
        const text = `${this.name} has ${value} at offset ${offset}, after ${last.value}`
        throw new Violation(`no duplicate or reordered records: ${text}`)
      }
      lastOf.set(record.writer, record)
    }
    for (let offset = logStartOffset; offset < this.#entries.length; offset++) {
      const entry = this.#entries[offset]
      if (entry === undefined || !entry.isFirm || values.get(offset) === entry.value) continue
      const found = values.get(offset) ?? 'nothing'
      const text = `${this.name} should have ${entry.value} at offset ${offset}, but has ${found}`
      throw new Violation(`acknowledged records are kept: ${text}`)
    }
    // These records may have been deleted.
    if (logStartOffset > 0) return
    for (const value of this.#somewhere) {
      if (offsetOf.has(value)) continue
      throw new Violation(`acknowledged records are kept: ${value} was acknowledged but is not in ${this.name}`)
    }
  }
}

/** The committed offsets of a group from its members' point of view. */
export class GroupHistory {
  readonly group: string
  /** Number of acknowledged commits. */
  commits = 0
  disasters = 0
  readonly #acknowledged = new Map<string, number>()
  readonly #tried = new Map<string, number>()
  /**
   * Lower offsets that a member tried to commit after it had lost its position in a disaster. They may appear without
   * an acknowledgement.
   */
  readonly #lowered = new Map<string, Set<number>>()

  constructor(group: string) {
    this.group = group
  }

  /** Call before a member commits. */
  willCommit(partition: string, offset: number): void {
    this.#tried.set(partition, Math.max(offset, this.#tried.get(partition) ?? -1))
    if (offset >= this.floor(partition)) return
    this.#lowered.getOrInsertComputed(partition, () => new Set()).add(offset)
  }

  /** `disastersBefore`: the number of disasters when the commit was sent. */
  committed(partition: string, offset: number, disastersBefore: number): void {
    this.commits++
    if (disastersBefore !== this.disasters) return
    // After a disaster a member may continue at a lower offset and commit it.
    this.#acknowledged.set(partition, offset)
  }

  /** The acknowledged offset before an OffsetFetch request, to compare with its response. */
  floor(partition: string): number {
    return this.#acknowledged.get(partition) ?? -1
  }

  fetched(partition: string, offset: number, floor: number): void {
    if (offset < floor && this.floor(partition) >= floor && !this.#lowered.get(partition)?.has(offset)) {
      const text = `${this.group} had committed offset ${floor} of ${partition}, but now has ${offset}`
      throw new Violation(`committed offsets never decrease: ${text}`)
    }
    const tried = this.#tried.get(partition) ?? -1
    if (offset > tried)
      throw new Violation(`${this.group} has offset ${offset} of ${partition}, but nobody committed it`)
  }

  /** A disaster may have removed commits. */
  excuseLoss(): void {
    this.disasters++
    this.#acknowledged.clear()
  }
}

/** Everything that clients know. */
export class History {
  readonly partitions = new Map<string, PartitionHistory>()
  readonly groups = new Map<string, GroupHistory>()
  /** Topics whose creation was acknowledged, with their minimum number of partitions. */
  readonly topics = new Map<string, number>()
  acknowledged = 0
  read = 0
  commits = 0

  partition(topic: string, partition: number): PartitionHistory {
    const name = `${topic}-${partition}`
    return this.partitions.getOrInsertComputed(name, () => new PartitionHistory(topic, partition))
  }

  group(name: string): GroupHistory {
    return this.groups.getOrInsertComputed(name, () => new GroupHistory(name))
  }
}

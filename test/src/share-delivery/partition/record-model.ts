import type { StateBatch } from '#src/coordinator/share/share-state.js'
import type { Acknowledgement } from '#src/share-delivery/partition/acknowledge.js'
import type { Demand, LogBatch } from '#src/share-delivery/partition/acquire.js'
import { type InclusiveRange, RecordState, sizeOf } from '#src/share-delivery/partition/in-flight.js'
import type { DeliveryConfig } from '#src/share-delivery/share-config.js'

const { AVAILABLE, ACQUIRED, ACKNOWLEDGED, ARCHIVING, ARCHIVED } = RecordState

export interface ModelRecord {
  readonly offset: number
  state: number
  next: number | null
  count: number
  owner: string
  deadline: number
  batch: InclusiveRange | null
}

export function offsetsOf(range: InclusiveRange): number[] {
  return Array.from({ length: sizeOf(range) }, (_, index) => range.firstOffset + index)
}

export const isDone = (state: number): boolean => state === ACKNOWLEDGED || state === ARCHIVED

/** A share partition with one object for each record. */
export class RecordModel {
  start: number
  end: number
  readonly #records: ModelRecord[] = []
  readonly #config: DeliveryConfig

  constructor(config: DeliveryConfig, start: number, stored: readonly StateBatch[]) {
    this.#config = config
    this.start = start
    this.end = (stored.at(-1)?.lastOffset ?? start - 1) + 1
    for (const batch of stored) {
      const fields = { batch, state: batch.deliveryState, count: batch.deliveryCount }
      for (const record of this.#of(batch)) Object.assign(record, fields)
    }
    this.advance()
  }

  at(offset: number): ModelRecord {
    this.#records[offset] ??= {
      offset,
      state: AVAILABLE,
      next: null,
      count: 0,
      owner: '',
      deadline: Infinity,
      batch: null,
    }
    return this.#records[offset]
  }

  #of(range: InclusiveRange): ModelRecord[] {
    return offsetsOf(range).map(offset => this.at(offset))
  }

  get inFlight(): ModelRecord[] {
    return this.#of({ firstOffset: this.start, lastOffset: this.end - 1 })
  }

  advance(start = 0): void {
    this.start = Math.max(this.start, start)
    this.end = Math.max(this.end, start)
    while (this.start < this.end && isDone(this.at(this.start).state)) this.start++
  }

  acquire(log: readonly LogBatch[], demand: Demand, now: number): ModelRecord[] {
    const { recordLocksMax, deliveryCountLimit: limit, lockDurationMs } = this.#config
    const open = this.inFlight.find(({ state }) => state === AVAILABLE || state === ACQUIRED)
    const room = recordLocksMax - (this.end - (open?.offset ?? this.end))
    const wanted = room > 0 ? Math.min(room, demand.recordsMax) : demand.recordsMax
    const last = room > 0 ? log.at(-1)!.lastOffset : this.end - 1
    const half = Math.max(2, Math.ceil(limit / 2))
    const taken: ModelRecord[] = []
    for (let offset = this.start; offset <= last && taken.length < wanted;) {
      const batch = this.at(offset).batch ?? this.#newBatch(log, offset, last, wanted - taken.length, demand)
      const available = this.#of(batch).filter(record => record.offset >= offset && record.state === AVAILABLE)
      const isSuspect = available.some(({ count }) => count >= half)
      if (isSuspect && taken.length > 0) break
      let part = 0
      for (const record of available) {
        const isLast = limit > 2 && record.count === limit - 1
        if (isLast && taken.length > 0) break
        if (record.count >= half) part ||= Math.max(1, sizeOf(batch) >> (record.count - half + 1))
        const lock = {
          state: ACQUIRED,
          count: record.count + 1,
          owner: demand.memberId,
          deadline: now + lockDurationMs,
        }
        taken.push(Object.assign(record, lock))
        if (isLast || taken.length === part || (demand.isRecordLimit && taken.length === wanted)) break
      }
      if (isSuspect) break
      offset = batch.lastOffset + 1
    }
    return taken
  }

  #newBatch(
    log: readonly LogBatch[],
    firstOffset: number,
    last: number,
    wanted: number,
    demand: Demand,
  ): InclusiveRange {
    const size = demand.isRecordLimit ? wanted : Math.min(wanted, demand.batchSize)
    const batch = { firstOffset, lastOffset: firstOffset }
    const isFull = () => sizeOf(batch) >= size && log.some(({ lastOffset }) => lastOffset === batch.lastOffset)
    while (batch.lastOffset < last && this.at(batch.lastOffset + 1).batch === null && !isFull()) batch.lastOffset++
    for (const record of this.#of(batch)) record.batch = batch
    this.end = Math.max(this.end, batch.lastOffset + 1)
    return batch
  }

  /** Null if it is refused. */
  acknowledge(owner: string, range: Acknowledgement, now: number): ModelRecord[] | null {
    if (range.lastOffset >= this.start && this.at(range.lastOffset).batch === null) return null
    const changes = new Map<ModelRecord, number>()
    for (const record of this.#of(range).filter(({ offset }) => offset >= this.start)) {
      if (record.owner !== owner || record.next !== null) return null
      const type = range.acknowledgeTypes[record.offset - range.firstOffset] ?? range.acknowledgeTypes[0]!
      const next = [ARCHIVED, ACKNOWLEDGED, this.#released(record), this.#givenUp][type]
      if (next === undefined) record.deadline = now + this.#config.lockDurationMs
      else changes.set(record, next)
    }
    for (const [record, next] of changes) record.next = next
    return [...changes.keys()]
  }

  release(isSelected: (record: ModelRecord) => boolean): ModelRecord[] {
    const records = this.inFlight.filter(record => record.next === null && isSelected(record))
    for (const record of records) record.next = record.state === ARCHIVING ? ARCHIVED : this.#released(record)
    return records
  }

  settle(records: readonly ModelRecord[], isStored: boolean, now: number): void {
    for (const record of records) {
      if (isStored) Object.assign(record, { state: record.next, owner: '', deadline: Infinity })
      else if (record.deadline <= now) record.deadline = now + 1000
      record.next = null
    }
    this.advance()
  }

  get #givenUp(): number {
    return this.#config.hasDeadLetters ? ARCHIVING : ARCHIVED
  }

  #released({ count }: ModelRecord): number {
    return count < this.#config.deliveryCountLimit ? AVAILABLE : this.#givenUp
  }
}

/** What a share coordinator keeps, record by record. */
export class StoredRecords {
  startOffset = -1
  readonly #records = new Map<number, StateBatch>()

  write(startOffset: number, batches: readonly StateBatch[]): void {
    this.startOffset = Math.max(this.startOffset, startOffset)
    for (const batch of batches) {
      for (const offset of offsetsOf(batch)) {
        if (rankOf(batch) > rankOf(this.#records.get(offset))) this.#records.set(offset, batch)
      }
    }
  }

  get batches(): StateBatch[] {
    const batches: StateBatch[] = []
    for (const [offset, batch] of [...this.#records].sort(([a], [b]) => a - b)) {
      if (offset < this.startOffset) continue
      const joins = batches.at(-1)?.lastOffset === offset - 1 && rankOf(batches.at(-1)) === rankOf(batch)
      const firstOffset = joins ? batches.pop()!.firstOffset : offset
      batches.push({ ...batch, firstOffset, lastOffset: offset })
    }
    return batches
  }
}

function rankOf(batch: StateBatch | undefined): number {
  return batch === undefined ? -1 : batch.deliveryCount * 10 + batch.deliveryState
}

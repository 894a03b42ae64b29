/** A world for coordinators: time that stands until it is moved, and a log in memory that can fail. */
import { ApiError, type ErrorCode } from '#protocol/errors.js'
import { lastOffset, lastOffsetDelta, sizeInBytes, stamp } from '#protocol/records/batch.js'
import type { AppendedTransaction, ShardLog } from '#src/coordinator/shard-log.js'
import type { Logger, LogLevel, Random } from '#src/runtime/ports.js'
import { loggerOf } from '../../support/quiet-logger.js'
import { VirtualClock as SharedClock } from '../../support/virtual-clock.js'

/** A clock that starts at 0, so that the times in records are round. */
export const VirtualClock = SharedClock.bind(null, 0, 3)
export type VirtualClock = SharedClock

/** A log in memory. Its high watermark follows its end, or is moved by hand. */
export class MemoryLog implements ShardLog {
  startOffset = 0
  leaderEpoch = 0
  batchBytesMax = 1_048_588
  /** What the next append throws. */
  failure: ErrorCode | null = null
  /** What the next read throws. */
  readFailure: Error | null = null
  appends = 0
  reads = 0
  /** What the log was told about the transaction of each batch. */
  readonly transactions: (AppendedTransaction | undefined)[] = []
  #batches: Buffer[] = []
  #endOffset = 0
  #committedOffset = 0
  #waiting: { readonly endOffset: number; readonly done: () => void }[] = []
  readonly #isCommittedAtOnce: boolean

  constructor(isCommittedAtOnce = true) {
    this.#isCommittedAtOnce = isCommittedAtOnce
  }

  get endOffset(): number {
    return this.#endOffset
  }

  get batches(): readonly Buffer[] {
    return this.#batches
  }

  /** A log with the same records, as another broker would have it. */
  copy(): MemoryLog {
    const copy = new MemoryLog()
    for (const batch of this.#batches) copy.append(Buffer.from(batch))
    return copy
  }

  read(offset: number, bytesMax: number): Promise<Uint8Array> {
    this.reads++
    if (this.readFailure !== null) {
      const error = this.readFailure
      this.readFailure = null
      return Promise.reject(error)
    }
    const first = this.#batches.findIndex(batch => lastOffset(batch, 0) >= offset)
    if (first === -1) return Promise.resolve(Buffer.alloc(0))
    let bytes = 0
    const taken = this.#batches.slice(first).filter((batch, index) => {
      bytes += batch.length
      return index === 0 || bytes <= bytesMax
    })
    return Promise.resolve(Buffer.concat(taken))
  }

  append(batch: Buffer, transaction?: AppendedTransaction): { baseOffset: number; lastOffset: number } {
    this.appends++
    if (this.failure !== null) {
      const code = this.failure
      this.failure = null
      throw new ApiError(code)
    }
    const baseOffset = this.#endOffset
    stamp(batch, 0, baseOffset, 0)
    this.transactions.push(transaction)
    this.#batches.push(batch.subarray(0, sizeInBytes(batch, 0)))
    this.#endOffset += lastOffsetDelta(batch, 0) + 1
    if (this.#isCommittedAtOnce) this.commit()
    return { baseOffset, lastOffset: this.#endOffset - 1 }
  }

  whenCommitted(endOffset: number, done: () => void): void {
    if (endOffset <= this.#committedOffset) done()
    else this.#waiting.push({ endOffset, done })
  }

  /** The high watermark moves, to the end of the log unless told otherwise. */
  commit(offset = this.#endOffset): void {
    this.#committedOffset = offset
    const due = this.#waiting.filter(({ endOffset }) => endOffset <= offset)
    this.#waiting = this.#waiting.filter(({ endOffset }) => endOffset > offset)
    for (const { done } of due) done()
  }
}

/** Uuids that count: readable in transcripts. */
export class CountingRandom implements Random {
  #count = 0

  below(bound: number): number {
    return this.#count++ % bound
  }

  uuid(): string {
    const bytes = Buffer.alloc(16)
    bytes.writeUInt32BE(++this.#count, 12)
    return bytes.toString('base64url')
  }
}

export interface LogLine {
  readonly level: LogLevel
  readonly message: string
}

/** Keeps what was logged. */
export function memoryLogger(lines: LogLine[] = []): Logger {
  return loggerOf((level, _fields, message) => lines.push({ level, message }))
}

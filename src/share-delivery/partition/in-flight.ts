import type { StateBatch } from '../../coordinator/share/share-state.js'
import type { Millis } from '../../runtime/ports.js'
import { expectNothingSkipped } from './invariants.js'

/**
 * The states of a record, with the codes of `__share_group_state`. ACQUIRED is never stored.
 *
 *   AVAILABLE --fetch--> ACQUIRED --accept--> ACKNOWLEDGED
 *       ^-- release, lock --' |------gap----> ARCHIVED <-------------------------.
 *           timeout           '--reject, delivery limit--> (ARCHIVING: with a dead-letter topic)
 */
export const RecordState = { AVAILABLE: 0, ACQUIRED: 1, ACKNOWLEDGED: 2, ARCHIVING: 3, ARCHIVED: 4 } as const
export type RecordState = (typeof RecordState)[keyof typeof RecordState]

/** The delivery count of a sealed run. The highest count wins in the share coordinator, so it replaces all others. */
const SEALED = 0x7fff

/** A range of offsets, including `lastOffset`. */
export interface InclusiveRange {
  readonly firstOffset: number
  readonly lastOffset: number
}

/** A group of records that were first acquired together, and that are also redelivered together. */
export interface DeliveryBatch extends InclusiveRange {
  /** Whether the batch's records have ever had different states. Kafka's error messages depend on that. */
  isSplit: boolean
}

/** Adjacent records with the same state. */
export interface RecordRun {
  firstOffset: number
  lastOffset: number
  /** The delivery batch of the records; null if they have not been read from the log. */
  batch: DeliveryBatch | null
  state: RecordState
  /** The state being written to the share coordinator, or null. These records must not change during the write. */
  nextState: RecordState | null
  deliveryCount: number
  /** The owner of the lock while the state is ACQUIRED. */
  memberId: string
  /** The time at which the lock expires or, after a failed state write, at which the write is retried. */
  deadline: Millis
  /** How a member last acknowledged the records, if it did. */
  acknowledgeType: number | null
}

export function sizeOf({ firstOffset, lastOffset }: InclusiveRange): number {
  return lastOffset - firstOffset + 1
}

export function isComplete(state: number): boolean {
  return state === RecordState.ACKNOWLEDGED || state === RecordState.ARCHIVED
}

/**
 * The records of a share partition that are in flight, as runs without gaps.
 *
 *             startOffset                                        endOffset
 *   complete  | acquired | acknowledged | available | acquired  |  never delivered
 *
 * A record whose dead letter is refused stays in ARCHIVING, and holds the start offset back, perhaps for good. The runs
 * at the front that are archiving or complete are *settled*: they are never delivered again, so they do not count
 * towards the limit of record locks, and the queue goes on behind them.
 */
export class InFlight {
  readonly runs: RecordRun[] = []
  startOffset: number
  /** The offset after the last run. */
  endOffset: number
  /** A lower bound for the deadlines of all runs. */
  deadline: Millis = Infinity
  /** The number of settled records that wait for their dead letters. */
  waitingCount = 0
  #settledRuns = 0

  constructor(startOffset: number, stored: readonly StateBatch[]) {
    this.startOffset = startOffset
    this.endOffset = startOffset
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of stored) {
      if (lastOffset < Math.max(firstOffset, this.endOffset)) continue
      // Records between the stored ranges become available. They may have been delivered once, which is not stored.
      this.extendTo(firstOffset)
      this.extendTo(lastOffset + 1)
      const run = this.runs.at(-1)!
      run.batch = { firstOffset: run.firstOffset, lastOffset, isSplit: false }
      run.deliveryCount = deliveryCount
      const isFinal = deliveryState >= RecordState.ACKNOWLEDGED && deliveryState <= RecordState.ARCHIVED
      if (isFinal) run.state = deliveryState as RecordState
    }
    this.compact()
  }

  /** The number of offsets after the settled runs. */
  get size(): number {
    return this.endOffset - (this.runs[this.#settledRuns]?.firstOffset ?? this.endOffset)
  }

  /** The first offset that a member could acquire. */
  get fetchOffset(): number {
    for (const run of this.runs) if (run.state === RecordState.AVAILABLE) return run.firstOffset
    return this.endOffset
  }

  /** The number of acknowledged or archived records, assuming that all writes in progress succeed. */
  get completeCount(): number {
    let count = 0
    for (const run of this.runs) if (isComplete(run.nextState ?? run.state)) count += sizeOf(run)
    return count
  }

  /** Extends the in-flight range up to `endOffset`. The added records are available. */
  extendTo(endOffset: number): void {
    if (endOffset <= this.endOffset) return
    this.runs.push({
      firstOffset: this.endOffset,
      lastOffset: endOffset - 1,
      batch: null,
      state: RecordState.AVAILABLE,
      nextState: null,
      deliveryCount: 0,
      memberId: '',
      deadline: Infinity,
      acknowledgeType: null,
    })
    this.endOffset = endOffset
  }

  /** The index of the first run that ends at or after `offset`. */
  indexOf(offset: number): number {
    let low = 0
    let high = this.runs.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.runs[middle]!.lastOffset < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Returns the run at `firstOffset`, first splitting off any of its records that lie outside the given range. */
  cut(firstOffset: number, lastOffset: number): RecordRun {
    let index = this.indexOf(firstOffset)
    if (this.runs[index]!.firstOffset < firstOffset) this.#split(index++, firstOffset)
    if (this.runs[index]!.lastOffset > lastOffset) this.#split(index, lastOffset + 1)
    return this.runs[index]!
  }

  #split(index: number, offset: number): void {
    const run = this.runs[index]!
    if (run.nextState !== null) throw new Error('cannot split records whose state is being stored')
    this.runs.splice(index + 1, 0, { ...run, firstOffset: offset })
    run.lastOffset = offset - 1
    if (run.batch !== null) run.batch.isSplit = true
  }

  /** Calls `change` on each run that `isSelected` accepts, restricted to the part inside `range`. */
  update(range: InclusiveRange, isSelected: (run: RecordRun) => boolean, change: (run: RecordRun) => void): void {
    const lastOffset = Math.min(range.lastOffset, this.endOffset - 1)
    for (let offset = Math.max(range.firstOffset, this.startOffset); offset <= lastOffset;) {
      let run = this.runs[this.indexOf(offset)]!
      if (run.nextState === null && isSelected(run)) {
        run = this.cut(offset, lastOffset)
        change(run)
      }
      offset = run.lastOffset + 1
    }
  }

  setDeadline(run: RecordRun, deadline: Millis): void {
    run.deadline = deadline
    if (deadline < this.deadline) this.deadline = deadline
  }

  /** Forgets the records before `offset`, whatever their state is. */
  startAt(offset: number): void {
    if (offset <= this.startOffset) return
    this.runs.splice(0, this.indexOf(offset))
    this.startOffset = offset
    this.endOffset = Math.max(this.endOffset, offset)
    const [first] = this.runs
    if (first !== undefined) first.firstOffset = offset
    this.compact()
  }

  /** Advances the start offset past acknowledged and archived records, and merges equivalent adjacent runs. */
  compact(): void {
    const { runs } = this
    let kept = 0
    this.#settledRuns = 0
    this.waitingCount = 0
    for (const run of runs) {
      const isSettled = kept === this.#settledRuns && run.state >= RecordState.ACKNOWLEDGED
      if (kept === 0 && isComplete(run.state)) {
        expectNothingSkipped(this.startOffset, run)
        this.startOffset = run.lastOffset + 1
      } else if (isSettled && isComplete(run.state) && isComplete(runs[kept - 1]!.state)) {
        joinComplete(runs[kept - 1]!, run)
      } else if (kept > 0 && areAlike(runs[kept - 1]!, run)) runs[kept - 1]!.lastOffset = run.lastOffset
      else runs[kept++] = run

      if (isSettled) this.#settledRuns = kept
      if (isSettled && run.state === RecordState.ARCHIVING) this.waitingCount += sizeOf(run)
    }
    runs.length = kept
  }

  /**
   * Returns the settled, complete runs that have grown since the last call. Storing each as one range keeps the share
   * coordinator's state small. It would otherwise keep a range for each change of delivery count, until it is full.
   */
  seal(): RecordRun[] {
    const grown = this.runs
      .slice(0, this.#settledRuns)
      .filter(run => isComplete(run.state) && run.deliveryCount !== SEALED)
    for (const run of grown) {
      run.state = RecordState.ARCHIVED
      run.deliveryCount = SEALED
    }
    return grown
  }
}

function joinComplete(run: RecordRun, next: RecordRun): void {
  run.lastOffset = next.lastOffset
  run.batch = { firstOffset: run.firstOffset, lastOffset: run.lastOffset, isSplit: true }
  run.deliveryCount = 0
}

function areAlike(a: RecordRun, b: RecordRun): boolean {
  if (a.batch !== b.batch) return false
  if (isComplete(a.state)) return isComplete(b.state)
  return a.state === RecordState.AVAILABLE && b.state === a.state && a.deliveryCount === b.deliveryCount
}

/** Unlocks a range of records and sets their state. */
export function unlock(run: RecordRun, state: RecordState): void {
  run.state = state
  run.nextState = null
  run.memberId = ''
  run.deadline = Infinity
}

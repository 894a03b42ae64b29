import { strict as assert } from 'node:assert'
import { ignoreMissing } from '../../disk.js'
import { done as called, type FileCalls, type FileSteps } from '../../file-job.js'
import { logSuffix, offsetName, partitionMetadataName } from '../../file-names.js'
import type { JournalUser } from '../../journal/parts.js'
import type { Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'
import type { Syncer } from './syncer.js'

/** A place in a log, and the offset that begins there. A truncation or a replacement of the segment voids it. */
interface Mark {
  readonly segment: Segment
  readonly truncations: number
  readonly position: number
  readonly offset: number
}

/** A segment that has entries in the journal, with the frame and the end offset of the last one. */
interface Journaled {
  readonly segment: Segment
  readonly key: Buffer
  sequence: number
  endOffset: number
}

const done = Promise.resolve()

/**
 * Makes the appends of one log durable: through the directory's journal if possible, and otherwise with a sync.
 *
 *   |-- synced in its files --|-- in written frames --|-- in later frames --|-- only in memory --|
 *                       recovery point           durable end             covered                      log end
 *
 * An entry continues exactly where the covered bytes end, so a replay leaves no hole. Its bytes are usually still in
 * the write queue. It overtakes only appends there, never a change that must be durable first, such as a truncation.
 */
export class LogJournal implements JournalUser {
  readonly #state: LogState
  readonly #syncer: Syncer
  /** All bytes before this mark are synced or have entries; null after a crash, until the log is synced. */
  #covered: Mark | null
  /** Resolves when the latest entry is durable. */
  #written = done
  /** The segments whose entries a replay could still use, oldest first. */
  #journaled: Journaled[] = []
  #hasEnded = false

  constructor(state: LogState, syncer: Syncer) {
    this.#state = state
    this.#syncer = syncer
    const isSynced = state.recoveryPoint >= state.logEndOffset && !state.active.isTruncationUnsynced
    this.#covered = isSynced ? this.#markEnd() : null
  }

  syncInBackground(): void {
    const { isClosed, name } = this.#state
    if (!isClosed) this.#syncer.syncInBackground()
    else assert(this.#hasEnded, `the end of a log releases its entries: ${name} is closed, but keeps the journal`)
  }

  /** Resolves when all written batches would survive a power failure. */
  makeDurable(): Promise<void> {
    const { environment, folder, place, usesJournal } = this.#state
    if (!usesJournal) return this.#syncer.sync()
    const end = this.#markEnd()
    // A replay creates no folder. All new logs share the one sync that their folders need.
    const whenWritten = () => environment.io.whenWritten(place.path)
    if (folder.isFolderDirty) return this.#coverAfter(folder.syncFolder().then(whenWritten), end)
    return environment.io.hasOnlyAppends(place.path) ? this.#cover(end) : this.#coverAfter(whenWritten(), end)
  }

  /** Call this when a sync of the log begins, and call the result when it has succeeded. */
  beginSync(isWhole: boolean): () => void {
    const { active, environment } = this.#state
    const { entries } = environment.journal
    const end = isWhole ? this.#markEnd() : { ...this.#markEnd(), position: 0, offset: active.baseOffset }
    return () => {
      if (isWhole) environment.journal.settle(this, entries)
      if (!this.#isCurrent(this.#covered) || end.offset >= this.#covered.offset) this.#covered = end
    }
  }

  /** Voids all entries of the log. Call this before its folder is renamed, because a new log may get the name. */
  releaseAll(): void {
    for (const journaled of this.#journaled) this.#release(journaled)
    this.end()
  }

  /** Lets the journal reuse the log's entries. Each must be synced or released, at least in the write queue. */
  end(): void {
    const { environment, place } = this.#state
    this.#hasEnded = true
    const settle = (): void => environment.journal.settle(this, Infinity)
    environment.io.whenWritten(place.path).then(settle, () => {})
  }

  #markEnd(): Mark {
    const { active: segment, logEndOffset: offset, truncations } = this.#state
    return { segment, truncations: truncations + segment.truncations, position: segment.size, offset }
  }

  #isCurrent(mark: Mark | null): mark is Mark {
    return mark !== null && mark.truncations === this.#state.truncations + mark.segment.truncations
  }

  #coverAfter(wait: Promise<unknown>, end: Mark): Promise<void> {
    const { environment, place } = this.#state
    return wait.then(
      () => this.#cover(end),
      error => Promise.reject(environment.fail(`writing ${place.path}`, error)),
    )
  }

  #cover(end: Mark): Promise<void> {
    const state = this.#state
    const { journal, failure } = state.environment
    if (failure !== null || state.isClosed || !this.#isCurrent(end)) return this.#syncer.sync()
    if (state.durableEnd >= end.offset) return done
    if (this.#isCurrent(this.#covered) && this.#covered.offset >= end.offset) return this.#written

    const position = this.#findUncovered(end.segment)
    const length = end.position - position
    if (position >= 0 && length > 0 && length <= journal.entryBytesMax && !journal.isFull) {
      const journaled = this.#journaledOf(end.segment)
      const room = journal.whenRoom(journaled.key, length)
      if (room !== null) return this.#coverAfter(room, end)
      if (this.#add(journaled, position, end)) return this.#written
    }

    // Decide again after a running sync. Queueing for the next one would keep a busy log from the journal for ever.
    const { running } = this.#syncer
    return running === null ? this.#syncer.sync() : this.#coverAfter(running, end)
  }

  /** Returns the position up to which a segment is covered; -1 if earlier bytes are not, or if it needs a sync. */
  #findUncovered(segment: Segment): number {
    const covered = this.#covered
    // Truncated batches could reappear after a power failure, and would look like those of another program.
    if (!this.#isCurrent(covered) || segment.isTruncationUnsynced || segment.isRemoved) return -1
    if (covered.segment === segment) return covered.position
    const isRolled = covered.position === covered.segment.size && covered.offset === segment.baseOffset
    return isRolled ? 0 : -1
  }

  #journaledOf(segment: Segment): Journaled {
    const last = this.#journaled[this.#journaled.length - 1]
    if (last?.segment === segment) return last
    const { environment, folder, name } = this.#state
    const key = Buffer.from(`${folder.topicId} ${name}/${offsetName(segment.baseOffset)}${logSuffix}`, 'latin1')
    const journaled = { segment, key, sequence: -1, endOffset: 0 }
    this.#journaled = [...this.#journaled.filter(({ sequence }) => environment.journal.mayReplay(sequence)), journaled]
    segment.beforeRewrite(() => this.#release(journaled))
    return journaled
  }

  #add(journaled: Journaled, position: number, end: Mark): boolean {
    const state = this.#state
    const { journal } = state.environment
    const length = end.position - position
    const copy = (target: Buffer, at: number) => this.#read(end.segment, position, length, target, at)
    const written = journal.add(this, journaled.key, position, length, copy)
    if (written === null) return false

    journaled.sequence = journal.sequence
    journaled.endOffset = end.offset
    this.#covered = end
    this.#written = written.then(() => {
      if (this.#isCurrent(end)) state.journaledEnd = end.offset
    })
    return true
  }

  /** Reads appended bytes back. Returns false if that would block or has failed, so that the log is synced instead. */
  #read(segment: Segment, position: number, length: number, target: Buffer, at: number): boolean {
    try {
      const { file } = segment
      const isInline = this.#state.environment.io.mode === 'inline'
      return file[isInline ? 'readInto' : 'readCached']!(target, at, length, position) === length
    } catch {
      // A sync needs no read. It reports the error if the disk has failed.
      return false
    }
  }

  /**
   * Syncs a segment and voids its entries, before any later change of the folder. Otherwise a replay could bring back
   * truncated batches, or write into the file that has replaced the segment.
   */
  #release(journaled: Journaled): void {
    const { environment, place, recoveryPoint } = this.#state
    const { segment, key, sequence, endOffset } = journaled
    this.#journaled = this.#journaled.filter(other => other !== journaled)
    journaled.sequence = -1
    if (!environment.journal.mayReplay(sequence)) return
    if (segment.syncedSize < segment.size) segment.syncNow()
    environment.io.runInOrder(place.path, function* (calls, folder) {
      if (endOffset > recoveryPoint) {
        yield* syncIfPresent(calls, `${folder}/${partitionMetadataName}`)
        yield* called(calls.syncDirectory(folder))
      }
      yield environment.journal.release(key)
    })
  }
}

function* syncIfPresent(calls: FileCalls, path: string): FileSteps<void> {
  try {
    const file = yield* called(calls.open(path))
    try {
      yield* called(calls.sync(file))
    } finally {
      file.close()
    }
  } catch (error) {
    ignoreMissing(error)
  }
}

import { isMissing } from '../../disk.js'
import { partitionMetadataName } from '../../file-names.js'
import { LogError } from '../../log-error.js'
import { expectAdvance } from '../invariants.js'
import type { LogState } from '../log-state.js'

const done = Promise.resolve()

/**
 * Syncs a log with group commit. One sync serves all waiting callers, and callers that arrive during a sync share the
 * next one. Each sync also covers the file names, topic id, leader epochs and aborted transactions, and then advances
 * the recovery point.
 */
export class Syncer {
  readonly #state: LogState
  /** Resolves when the sync in progress has ended, also if it has failed; null if none runs. */
  #running: PromiseWithResolvers<void> | null = null
  #waiting: PromiseWithResolvers<void> | null = null
  /** What the pending background sync must cover: only the rolled segments, or the whole log. */
  #background: 'nothing' | 'rolled' | 'whole' = 'nothing'
  /** The offset up to which the sync in progress will make the log durable. */
  #target = 0
  #unflushedSinceMs = Infinity
  /** The time of the first append since the latest sync began; Infinity if there was none. */
  #appendedAfterSyncMs = Infinity
  readonly #onUnflushed: () => void
  readonly #onSync: (isWhole: boolean) => () => void

  readonly #backgroundTask = { run: () => this.#run(this.#background === 'whole').catch(ignoreDiskError) }

  /**
   * `onUnflushed` is called for the first unsynced record, and after each sync that leaves records unsynced. `onSync`
   * is called when a sync begins, and its result when that sync has succeeded.
   */
  constructor(state: LogState, onUnflushed: () => void, onSync: (isWhole: boolean) => () => void) {
    this.#onSync = onSync
    this.#state = state
    this.#onUnflushed = onUnflushed
  }

  /** When the oldest unsynced record was appended, ms since 1970; Infinity if all records are synced. */
  get unflushedSinceMs(): number {
    return this.#unflushedSinceMs
  }

  get running(): Promise<void> | null {
    return this.#running?.promise ?? null
  }

  get #isRunning(): boolean {
    return this.#running !== null
  }

  noteAppend(nowMs: number): void {
    if (this.#appendedAfterSyncMs === Infinity) this.#appendedAfterSyncMs = nowMs
    if (this.#unflushedSinceMs !== Infinity) return
    this.#unflushedSinceMs = nowMs
    this.#onUnflushed()
  }

  /** Resolves when all batches appended before the call are synced. */
  sync(): Promise<void> {
    const state = this.#state
    if (state.environment.failure !== null) return Promise.reject(state.environment.offlineError())
    if (state.isClosed) return Promise.reject(state.closedError())
    const isSynced = state.recoveryPoint >= state.logEndOffset && !this.#hasUnsyncedFiles()
    if (isSynced && !this.#isRunning && state.environment.io.isWritten(state.place.path)) return done
    return this.#isRunning ? this.#wait() : this.#run(true)
  }

  /**
   * Schedules a background sync of rolled segments, truncations and new files. If the sync fails, the directory goes
   * offline; this call does not throw.
   */
  syncRolled(): void {
    if (this.#background === 'nothing') this.#background = 'rolled'
    this.#queueInBackground()
  }

  /** Like `syncRolled`, but also syncs the batches of the active segment. */
  syncInBackground(): void {
    this.#background = 'whole'
    this.#queueInBackground()
  }

  /**
   * Syncs the active segment synchronously, so that no append can intervene. If other files also need a sync, does
   * nothing and returns false.
   */
  syncRest(): boolean {
    const state = this.#state
    const { active, environment } = state
    const isMore = this.#isRunning || this.#hasUnsyncedFiles() || state.recoveryPoint < active.baseOffset
    if (isMore || active.hasAbortedIndex || !state.epochFile.isDurable) return false
    environment.guarded(`syncing ${state.place.path}`, () => active.syncNow())
    this.#advanceTo(state.logEndOffset)
    this.#unflushedSinceMs = Infinity
    return true
  }

  /** Keeps the running sync from raising the recovery point above `offset`. Call this when truncating the log. */
  lower(offset: number): void {
    this.#target = Math.min(this.#target, offset)
  }

  #queueInBackground(): void {
    if (this.#isRunning) return
    const { backgroundSyncs } = this.#state.environment
    // A sync for `flush.ms` must not wait behind the rolled segments of all other logs.
    const isUrgent = this.#background === 'whole'
    if (isUrgent) backgroundSyncs.promote(this.#backgroundTask)
    backgroundSyncs.add(this.#backgroundTask, isUrgent)
  }

  #wait(): Promise<void> {
    this.#waiting ??= Promise.withResolvers<void>()
    return this.#waiting.promise
  }

  async #run(isWhole: boolean): Promise<void> {
    const running = (this.#running = Promise.withResolvers<void>())
    this.#background = 'nothing'
    this.#state.environment.backgroundSyncs.cancel(this.#backgroundTask)
    try {
      await this.#round(isWhole)
    } catch (error) {
      if (this.#state.isClosed) throw this.#state.closedError()
      throw this.#state.environment.fail(`syncing ${this.#state.place.path}`, error)
    } finally {
      this.#running = null
      running.resolve()
      this.#next()
    }
  }

  #next(): void {
    const waiting = this.#waiting
    this.#waiting = null
    if (waiting !== null) this.#run(true).then(waiting.resolve, waiting.reject)
    else if (this.#background !== 'nothing') this.#queueInBackground()
  }

  async #round(isWhole: boolean): Promise<void> {
    const state = this.#state
    if (state.environment.failure !== null) throw state.environment.offlineError()
    if (state.isClosed) throw state.closedError()
    state.abortedCheckpoint.update()

    // The active segment may begin after a gap. Its base offset is then no recovery point without its first batch.
    isWhole ||= state.segments.at(-2)?.isWide(state.active.baseOffset) === true
    this.#appendedAfterSyncMs = Infinity
    this.#target = isWhole ? state.logEndOffset : state.active.baseOffset
    const onSynced = this.#onSync(isWhole)

    // Start at the segment with the last synced record, because that segment's indexes may still be unsynced.
    const active = state.active
    const segments = state
      .segmentsFrom(state.recoveryPoint - 1)
      .filter(segment => isWhole || segment !== active || active.isTruncationUnsynced)
    const waiting = segments.map(segment => segment.sync(segment !== active))
    waiting.push(this.#syncSmallFiles())
    // Wait for the write queue too: `syncNow` marks a segment as synced while its sync is still queued.
    waiting.push(state.environment.io.whenWritten(state.place.path))
    await Promise.all(waiting)

    // Sync the folder after the files, so that a file whose name survives a crash is complete. Sync the leader epochs
    // last. Otherwise a crash could bring back a deleted segment whose epoch is no longer in the epoch file.
    // That order does not matter for a new snapshot, which is the only new name at most shutdowns. The folder sync that
    // ends the write of the epoch file then serves both.
    if (state.folder.hasOnlyNewSnapshots && this.#target > state.recoveryPoint) await state.epochFile.sync()
    do await this.#syncNames()
    while (state.folder.areNamesDirty)
    state.snapshots.endSync()

    // Sync the leader epochs only if the recovery point advances. Recovery rebuilds the epochs beyond that point.
    if (this.#target > state.recoveryPoint) await state.epochFile.sync()
    if (state.integrity.isDirty) await state.integrity.sync(() => Math.max(this.#target, state.recoveryPoint))

    const target = Math.min(this.#target, state.logEndOffset)
    if (target > state.recoveryPoint) this.#advanceTo(target)
    onSynced()
    this.#noteSync(isWhole)
  }

  #advanceTo(offset: number): void {
    const state = this.#state
    expectAdvance(state, 'recovery point', state.recoveryPoint, offset, state.logEndOffset)
    state.recoveryPoint = offset
  }

  #noteSync(isWhole: boolean): void {
    if (this.#state.recoveryPoint >= this.#state.logEndOffset) {
      this.#unflushedSinceMs = Infinity
      return
    }
    // Measure `flush.ms` from the first record that was appended after this sync began. A busy log always has some
    // unsynced records, so it would otherwise always be overdue.
    if (isWhole && this.#appendedAfterSyncMs !== Infinity) this.#unflushedSinceMs = this.#appendedAfterSyncMs
    this.#onUnflushed()
  }

  #hasUnsyncedFiles(): boolean {
    const { folder, snapshots, integrity } = this.#state
    return (
      integrity.isDirty ||
      folder.areNamesDirty ||
      folder.isFolderDirty ||
      !folder.isTopicIdSynced ||
      snapshots.needsSync
    )
  }

  async #syncSmallFiles(): Promise<void> {
    const state = this.#state
    const waiting = state.snapshots.beginSync().map(path => this.#syncFile(path))
    if (!state.folder.isTopicIdSynced) {
      state.folder.namesChanged()
      waiting.push(this.#syncFile(state.pathOf(partitionMetadataName)))
    }
    await Promise.all(waiting)
    state.folder.markTopicIdSynced()
  }

  async #syncFile(path: string): Promise<void> {
    const { disk } = this.#state.environment
    // The file may have been removed in the meantime.
    if (!disk.exists(path)) return
    const file = disk.open(path)
    try {
      await file.sync()
    } catch (error) {
      // Ignore a missing file. With a write queue, `exists` is still true for a file that another program has deleted.
      if (!isMissing(error)) throw error
    } finally {
      file.close()
    }
  }

  async #syncNames(): Promise<void> {
    const state = this.#state
    if (state.folder.areNamesDirty) await state.folder.syncNames()
    await state.folder.syncFolder()
  }
}

/**
 * Swallows a background sync's disk error, which has already taken the directory offline. Rethrows any other error,
 * because that is a bug.
 */
function ignoreDiskError(error: unknown): void {
  if (!(error instanceof LogError)) throw error
}

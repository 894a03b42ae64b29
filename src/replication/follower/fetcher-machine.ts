import { ErrorCode } from '#protocol/errors.js'
import type { DeletionNotes } from '#protocol/ottla/deletion-notes-tag.js'
import type { EpochEnd } from '#storage/log/log-types.js'
import type { LocalBeginning } from '#storage/log/tiering/tiering-types.js'
import { BackOff, backOffMs, doubling } from '../../base/back-off.js'
import type { Machine } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'
import type { RemoteTarget } from '../hooks.js'
import { truncationTarget } from '../partition/truncation-target.js'
import { FollowerFetchState, type FollowerReplica } from './follower-replica.js'
import { FollowerSession, type SessionRequest } from './follower-session.js'
import { afterMovedToStore, afterOutOfRange, type LookupResult, type OffsetLookup } from './reset.js'

/** The leader's response for one partition. */
export interface FetchedPart {
  readonly errorCode: number
  readonly highWatermark: number
  readonly logStartOffset: number
  /** The last epoch that both logs may share, and its end offset on the leader. Null unless the logs diverge. */
  readonly diverging: EpochEnd | null
  /** The fetched batches; null or empty if there are none. The last batch may be incomplete. */
  readonly records: Buffer | null
  readonly deletionNotes?: DeletionNotes
}

export interface FollowerFetchResponse {
  readonly errorCode: number
  readonly sessionId: number
  readonly parts: readonly { readonly topicId: string; readonly index: number; readonly part: FetchedPart }[]
}

/** Why a log could not be changed: the batches are damaged, or the log cannot accept them. */
export interface ApplyFailure {
  readonly state: FollowerFetchState
  readonly kind: 'corrupt' | 'broken'
}

/** The outcome of the appends and truncations that one step of the machine asked for. */
export interface Applied {
  readonly failures: readonly ApplyFailure[]
  /** Replicas that must sync their new records before fetching again. Each gets a `synced` event when that is done. */
  readonly syncing: readonly FollowerFetchState[]
  /** Replicas whose new records are queued for writing. Each gets a `synced` event when they are written. */
  readonly writing?: readonly FollowerFetchState[]
  /**
   * Replicas whose change was postponed, because the write queue is full or the log's state must be loaded first. The
   * event `synced` follows, and the next fetch asks for the same records again.
   */
  readonly deferred?: readonly FollowerFetchState[]
}

export type FetcherEvent =
  | { readonly type: 'follow'; readonly replicas: readonly FollowerReplica[]; readonly epochs: readonly number[] }
  | { readonly type: 'unfollow'; readonly replicas: readonly FollowerReplica[] }
  /** The log start offset changed, or the replica moved to another log directory. */
  | { readonly type: 'touch'; readonly replica: FollowerReplica }
  /** The leader has a new address. */
  | { readonly type: 'moved' }
  | { readonly type: 'connected' }
  | { readonly type: 'disconnected' }
  | { readonly type: 'response'; readonly response: FollowerFetchResponse }
  | { readonly type: 'offset'; readonly state: FollowerFetchState; readonly found: FoundEnd }
  /** The leader epochs and producer state that a `restore` effect read from the object store; null if it failed. */
  | { readonly type: 'restored'; readonly state: FollowerFetchState; readonly beginning: LocalBeginning | null }
  /** The driver has applied the appends and truncations of the previous step. */
  | ({ readonly type: 'applied' } & Applied)
  | { readonly type: 'synced'; readonly state: FollowerFetchState; readonly succeeded: boolean }
  | { readonly type: 'tick' }

export interface FoundEnd extends LookupResult {
  readonly errorCode: number
}

export type FetcherEffect =
  | { readonly type: 'connect' }
  | { readonly type: 'disconnect' }
  /** Reports that a request to the leader timed out after `waitedMs`. */
  | { readonly type: 'timedOut'; readonly waitedMs: Millis }
  /** Sends a fetch. Its wait time is the smaller of `waitMsMax` and `replica.fetch.wait.max.ms`. */
  | { readonly type: 'fetch'; readonly request: SessionRequest; readonly waitMsMax: Millis }
  | { readonly type: 'ask'; readonly state: FollowerFetchState; readonly question: OffsetLookup }
  /** Reads the leader epochs and producer state at `target` from the object store. The event `restored` follows. */
  | { readonly type: 'restore'; readonly state: FollowerFetchState; readonly target: RemoteTarget }
  /** Appends the records, if there are any, then applies the leader's high watermark and log start offset. */
  | { readonly type: 'append'; readonly state: FollowerFetchState; readonly part: FetchedPart }
  | { readonly type: 'truncate'; readonly state: FollowerFetchState; readonly offset: number }
  /** Deletes all local records. `start` is the new start offset, or the state at the end of the remote records. */
  | { readonly type: 'restart'; readonly state: FollowerFetchState; readonly start: number | LocalBeginning }
  /** Waits until the log is written, synced if required, and has its epochs loaded. The event `synced` follows. */
  | { readonly type: 'sync'; readonly state: FollowerFetchState }
  | { readonly type: 'log'; readonly state: FollowerFetchState | null; readonly message: string; readonly code: number }

export interface FetcherOptions {
  /** `replica.fetch.backoff.ms`: longest pause after an error. */
  readonly backoffMs: () => Millis
  /** `replica.socket.timeout.ms`. */
  readonly responseMsMax: () => Millis
  /** Whether the replication quota is exceeded, so that throttled replicas must pause. */
  readonly isThrottling: (now: Millis) => boolean
  /** Whether `follower.fetch.last.tiered.offset.enable` is set and all brokers support it. */
  readonly skipsUploaded: () => boolean
}

/** First pause after an error. It doubles with each error, up to `backoffMs`. */
const BACK_OFF = doubling(25)
/** How long a pending fetch may keep waiting before it is aborted so that new partitions can be fetched. */
const HELD_MS: Millis = 10
/** Minimum time between two interrupted fetches. */
const INTERRUPT_MS: Millis = 100
/**
 * The range of fetch wait times while a partition is left out of fetches because its log is syncing. The wait starts at
 * the minimum and doubles with each fetch.
 */
const SYNC_WAITS = doubling(1, 16)
/**
 * How long the next fetch waits for queued writes, and for syncs. It acknowledges those records, and a fetch without
 * their partitions would only delay that. The limit keeps a stalled log directory from holding up the others.
 */
const WRITE_WAIT_MS: Millis = 3
const SYNC_WAIT_MS: Millis = 50
/** How long throttled replicas pause when the quota is exceeded. */
const THROTTLE_MS: Millis = 100

/**
 * Decides what a follower fetches from one leader and what happens to the response. One fetch is pending at a time. The
 * next one is sent as soon as the records are in the logs, because its fetch offsets tell the leader what the follower
 * has. The usual sequence of events and effects is:
 *
 *   follow -> connect -> fetch -> response -> append, truncate … -> applied -> fetch -> …
 *
 * An error of one partition delays only that partition.
 */
export class FetcherMachine implements Machine<FetcherEvent, FetcherEffect> {
  readonly #options: FetcherOptions
  readonly #states = new Map<FollowerReplica, FollowerFetchState>()
  readonly #session = new FollowerSession()
  #dirty: FollowerFetchState[] = []
  readonly #delayed = new Set<FollowerFetchState>()
  #delayedUntil: Millis = Infinity
  #touched: FollowerFetchState[] = []
  /** Replicas whose logs are being synced. Fetches do not contain them. */
  readonly #syncing = new Set<FollowerFetchState>()
  readonly #syncWaits = new BackOff(SYNC_WAITS)
  /** The replicas in `#syncing` that store the last response. The next fetch waits, at most to `#writingUntil`. */
  readonly #writing = new Set<FollowerFetchState>()
  #writingUntil: Millis = 0
  #link: 'none' | 'connecting' | 'open' = 'none'
  #connectAt: Millis = 0
  readonly #connectBackOff = new BackOff(BACK_OFF)
  /** The time at which the pending fetch was sent; NaN if no fetch is pending. */
  #sentAt: Millis = Number.NaN
  /** When the pending fetch will be interrupted, and when the last interruption happened. */
  #interruptAt: Millis = Infinity
  #interruptedAt: Millis = -Infinity
  /** The number of unanswered ListOffsets and OffsetForLeaderEpoch requests. */
  #lookups = 0
  #lookupAt: Millis = 0
  /** True while appends or truncations are being applied. The next request waits until they are done. */
  #isApplying = false

  constructor(options: FetcherOptions) {
    this.#options = options
  }

  get size(): number {
    return this.#states.size
  }

  /** The fetch state of a replica, for tests and metrics. */
  stateOf(replica: FollowerReplica): FollowerFetchState | undefined {
    return this.#states.get(replica)
  }

  get deadline(): Millis {
    if (this.#states.size === 0) return Infinity
    if (this.#link === 'none') return this.#connectAt
    if (this.#link === 'connecting') return Infinity
    let deadline = Math.min(this.#delayedUntil, this.#interruptAt)
    if (this.#writing.size > 0) deadline = Math.min(deadline, this.#writingUntil)
    const responseMsMax = this.#options.responseMsMax()
    if (this.#isFetching) deadline = Math.min(deadline, this.#sentAt + responseMsMax)
    if (this.#lookups > 0) deadline = Math.min(deadline, this.#lookupAt + responseMsMax)
    return deadline
  }

  get #isFetching(): boolean {
    return !Number.isNaN(this.#sentAt)
  }

  step(event: FetcherEvent, now: Millis): readonly FetcherEffect[] {
    const effects: FetcherEffect[] = []
    switch (event.type) {
      case 'follow':
        for (const [i, replica] of event.replicas.entries()) this.#follow(replica, event.epochs[i]!, effects)
        this.#interrupt(effects, now)
        break
      case 'unfollow':
        for (const replica of event.replicas) this.#unfollow(replica)
        break
      case 'touch':
        this.#touch(event.replica)
        break
      case 'moved':
        this.#disconnect(effects)
        this.#connectAt = now
        this.#connectBackOff.reset()
        break
      case 'connected':
        this.#link = 'open'
        break
      case 'disconnected':
        this.#lost(now)
        break
      case 'response':
        this.#onResponse(event.response, effects, now)
        break
      case 'offset':
        this.#offset(event.state, event.found, effects, now)
        break
      case 'restored':
        this.#restored(event.state, event.beginning, effects, now)
        break
      case 'applied':
        this.#applied(event, now)
        break
      case 'synced':
        this.#synced(event.state, event.succeeded, effects)
        break
      case 'tick':
        this.#tick(effects, now)
        break
    }

    this.#isApplying = effects.some(isChange)
    if (!this.#isApplying) this.#proceed(effects, now)
    return effects
  }

  #follow(replica: FollowerReplica, leaderEpoch: number, effects: FetcherEffect[]): void {
    this.#unfollow(replica)
    const state = new FollowerFetchState(replica, leaderEpoch)
    this.#states.set(replica, state)
    this.#session.add(state)
    this.#markDirty(state)
    if (replica.isReady !== false) this.#begin(state, effects)
    // Write and sync the log before the first fetch, because that fetch acknowledges all existing records.
    if (state.hasBegun && !replica.needsSync) return
    this.#awaitSync(state)
    effects.push({ type: 'sync', state })
  }

  #begin(state: FollowerFetchState, effects: FetcherEffect[]): void {
    const { highWatermark } = state.replica
    state.hasBegun = true
    state.refresh()
    // Without epochs the log cannot be compared with the leader's, so keep only committed records.
    if (state.lastFetchedEpoch === -1 && highWatermark < state.fetchOffset) {
      this.#change(effects, { type: 'truncate', state, offset: highWatermark })
    }
  }

  #awaitSync(state: FollowerFetchState): void {
    state.enter('syncing')
    this.#syncing.add(state)
    this.#syncWaits.reset()
  }

  #unfollow(replica: FollowerReplica): void {
    const state = this.#states.get(replica)
    if (state === undefined) return
    this.#states.delete(replica)
    state.isOver = true
    this.#session.remove(state)
    this.#delayed.delete(state)
    this.#syncing.delete(state)
    this.#writing.delete(state)
  }

  #touch(replica: FollowerReplica): void {
    const state = this.#states.get(replica)
    if (state === undefined || state.stage !== 'fetching') return
    state.refresh()
    this.#markDirty(state)
  }

  /**
   * Schedules aborting the pending fetch, so that newly added partitions can be fetched. They could otherwise wait for
   * up to `replica.fetch.wait.max.ms`.
   */
  #interrupt(effects: FetcherEffect[], now: Millis): void {
    if (!this.#isFetching) return
    this.#interruptAt = Math.max(this.#sentAt + HELD_MS, this.#interruptedAt + INTERRUPT_MS)
    this.#interruptIfDue(effects, now)
  }

  #interruptIfDue(effects: FetcherEffect[], now: Millis): void {
    if (now < this.#interruptAt) return
    this.#interruptedAt = now
    this.#disconnect(effects)
    this.#connectAt = now
  }

  #disconnect(effects: FetcherEffect[]): void {
    if (this.#link !== 'none') effects.push({ type: 'disconnect' })
    this.#forgetLink()
  }

  #forgetLink(): void {
    this.#link = 'none'
    this.#sentAt = Number.NaN
    this.#interruptAt = Infinity
    this.#lookups = 0
    this.#session.reset()
    this.#dirty = []
    for (const state of this.#states.values()) {
      state.isDirty = false
      // The offset lookup was lost with the connection. The next fetch gets the same error and repeats the lookup.
      if (state.stage === 'resetting') state.enter('fetching')
      this.#markDirty(state)
    }
  }

  #lost(now: Millis): void {
    this.#forgetLink()
    this.#connectAt = now + this.#connectBackOff.next(this.#options.backoffMs())
  }

  #tick(effects: FetcherEffect[], now: Millis): void {
    const responseMsMax = this.#options.responseMsMax()
    const isLate = this.#isFetching && now >= this.#sentAt + responseMsMax
    if (isLate || (this.#lookups > 0 && now >= this.#lookupAt + responseMsMax)) {
      effects.push({ type: 'timedOut', waitedMs: responseMsMax })
      this.#disconnect(effects)
      this.#lost(now)
      return
    }
    this.#interruptIfDue(effects, now)
    if (now < this.#delayedUntil) return
    this.#delayedUntil = Infinity
    for (const state of this.#delayed) {
      if (state.delayedUntil <= now) {
        this.#delayed.delete(state)
        this.#markDirty(state)
      } else this.#delayedUntil = Math.min(this.#delayedUntil, state.delayedUntil)
    }
  }

  #onResponse(response: FollowerFetchResponse, effects: FetcherEffect[], now: Millis): void {
    this.#sentAt = Number.NaN
    this.#interruptAt = Infinity
    this.#connectBackOff.reset()
    if (response.errorCode !== ErrorCode.NONE) {
      const code = response.errorCode
      effects.push({ type: 'log', state: null, message: 'starting a new fetch session', code })
      const wasFull = this.#session.isFull
      this.#session.reset()
      for (const state of this.#states.values()) {
        this.#markDirty(state)
        if (wasFull) this.#delay(state, now)
      }
      return
    }
    this.#session.onResponse(response.sessionId)
    for (const { topicId, index, part } of response.parts) {
      const state = this.#session.find(topicId, index)
      if (state === undefined) continue
      if (state.isResponseCurrent && state.delayedUntil <= now) this.#take(state, part, effects, now)
      // The partition has changed or is backing off, so discard its data. Then start a new fetch session, because the
      // leader sends each high watermark only once per session.
      else this.#session.reset()
    }
  }

  #take(state: FollowerFetchState, part: FetchedPart, effects: FetcherEffect[], now: Millis): void {
    const code = part.errorCode
    if (code === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE && state.replica.isTiered === true) {
      this.#reset(state, afterMovedToStore, effects, now)
      return
    }

    switch (code) {
      case ErrorCode.NONE:
        if (part.diverging !== null) {
          this.#session.reset()
          this.#change(effects, { type: 'truncate', state, offset: truncationTarget(state.replica, part.diverging) })
        } else {
          state.leaderHighWatermark = part.highWatermark
          state.expectsRecords = (part.records?.length ?? 0) > 0
          this.#change(effects, { type: 'append', state, part })
        }
        return
      case ErrorCode.OFFSET_OUT_OF_RANGE:
        this.#reset(state, afterOutOfRange, effects, now)
        return
      case ErrorCode.FENCED_LEADER_EPOCH:
        // Stop fetching until this broker receives the metadata with the leader's new epoch.
        this.#fail(state)
        effects.push({ type: 'log', state, message: 'the leader has a newer epoch', code })
        return
      default:
        effects.push({ type: 'log', state, message: 'the leader returned an error; retrying', code })
        this.#delay(state, now)
    }
  }

  #reset(state: FollowerFetchState, begin: typeof afterOutOfRange, effects: FetcherEffect[], now: Millis): void {
    const { replica } = state
    state.enter('resetting')
    state.reset = begin(
      replica,
      replica.isTiered === true && replica.logEndOffset === 0 && this.#options.skipsUploaded(),
    )
    this.#markDirty(state)
    this.#continueReset(state, { offset: -1, epoch: -1 }, effects, now)
  }

  #offset(state: FollowerFetchState, found: FoundEnd, effects: FetcherEffect[], now: Millis): void {
    this.#lookups = Math.max(0, this.#lookups - 1)
    if (state.isOver || state.stage !== 'resetting') return
    if (found.errorCode === ErrorCode.NONE) this.#continueReset(state, found, effects, now)
    else this.#retryReset(state, found.errorCode, effects, now)
  }

  #continueReset(state: FollowerFetchState, answer: LookupResult, effects: FetcherEffect[], now: Millis): void {
    const step = state.reset!.next(answer)
    if (step.done !== true) {
      this.#lookups++
      this.#lookupAt = now
      effects.push({ type: 'ask', state, question: step.value })
      return
    }
    const decision = step.value
    state.enter(decision.type === 'restore' ? 'restoring' : 'fetching')
    switch (decision.type) {
      case 'truncate':
        this.#change(effects, { type: 'truncate', state, offset: decision.offset })
        break
      case 'restart':
        this.#change(effects, { type: 'restart', state, start: decision.offset })
        break
      case 'restore':
        effects.push({ type: 'restore', state, target: decision.target })
        break
      case 'unknown':
        this.#retryReset(state, ErrorCode.NONE, effects, now)
        break
      case 'in range':
        state.refresh()
        // Pause, in case the leader returns the same error again.
        this.#delay(state, now)
    }
  }

  #retryReset(state: FollowerFetchState, code: number, effects: FetcherEffect[], now: Millis): void {
    effects.push({ type: 'log', state, message: 'the leader returned no offset; retrying', code })
    state.enter('fetching')
    this.#delay(state, now)
  }

  #restored(state: FollowerFetchState, start: LocalBeginning | null, effects: FetcherEffect[], now: Millis): void {
    if (state.isOver || state.stage !== 'restoring') return
    state.enter('fetching')
    if (start === null) this.#delay(state, now)
    else this.#change(effects, { type: 'restart', state, start })
  }

  #applied({ failures, syncing, writing = [], deferred = [] }: Applied, now: Millis): void {
    this.#isApplying = false
    for (const state of deferred) state.expectsRecords = false
    for (const { state } of failures) state.expectsRecords = false
    for (const state of this.#touched) {
      if (state.isOver) continue
      const before = state.fetchOffset
      state.refresh()
      this.#markDirty(state)
      // If nothing was appended, the batches had a leader epoch that this broker does not know yet. Retry later.
      if (state.expectsRecords && state.fetchOffset === before) this.#delay(state, now)
      else if (state.expectsRecords) state.delays = 0
      state.expectsRecords = false
    }
    this.#touched = []
    for (const { state, kind } of failures) {
      if (kind === 'broken') this.#fail(state)
      else this.#delay(state, now)
    }
    for (const states of [syncing, writing, deferred]) {
      for (const state of states) {
        if (state.isOver || state.stage !== 'fetching') continue
        this.#awaitSync(state)
        if (states === deferred) continue
        this.#writing.add(state)
        this.#writingUntil = now + (syncing.length > 0 ? SYNC_WAIT_MS : WRITE_WAIT_MS)
      }
    }
  }

  /** Resumes fetching for a replica whose write or sync has finished, or stops it after a failure. */
  #synced(state: FollowerFetchState, succeeded: boolean, effects: FetcherEffect[]): void {
    this.#syncing.delete(state)
    this.#writing.delete(state)
    if (state.isOver || state.stage !== 'syncing') return
    state.enter(succeeded ? 'fetching' : 'failed')
    this.#markDirty(state)
    if (state.hasBegun) state.refresh()
    else if (succeeded) this.#begin(state, effects)
  }

  /** Emits an effect that changes a log, and marks the replica so that its log end offset is reread afterwards. */
  #change(effects: FetcherEffect[], effect: FetcherEffect & { readonly state: FollowerFetchState }): void {
    effects.push(effect)
    this.#touched.push(effect.state)
  }

  #fail(state: FollowerFetchState): void {
    state.enter('failed')
    this.#markDirty(state)
  }

  #delay(state: FollowerFetchState, now: Millis): void {
    const delayMs = Math.min(this.#options.backoffMs(), backOffMs(BACK_OFF, state.delays++))
    this.#pause(state, now + delayMs)
    this.#markDirty(state)
  }

  #pause(state: FollowerFetchState, until: Millis): void {
    state.delayedUntil = until
    this.#delayed.add(state)
    this.#delayedUntil = Math.min(this.#delayedUntil, until)
  }

  #markDirty(state: FollowerFetchState): void {
    if (state.isDirty) return
    state.isDirty = true
    this.#dirty.push(state)
  }

  /** Connects, or sends the next fetch if there is something to fetch. */
  #proceed(effects: FetcherEffect[], now: Millis): void {
    if (this.#states.size === 0) {
      this.#disconnect(effects)
      return
    }

    if (this.#link === 'none' && now >= this.#connectAt) {
      this.#link = 'connecting'
      effects.push({ type: 'connect' })
    }

    if (this.#writing.size > 0 && now >= this.#writingUntil) this.#writing.clear()
    if (this.#link !== 'open' || this.#isFetching || this.#writing.size > 0) return

    const dirty = this.#dirty
    this.#dirty = []
    for (const state of dirty) {
      state.isDirty = false
      if (state.isOver) continue
      // Never throttle a replica that is caught up, because it would drop out of the ISR.
      if (
        state.replica.isThrottled &&
        !state.replica.isExemptFromThrottle &&
        state.lag !== 0 &&
        state.delayedUntil <= now &&
        this.#options.isThrottling(now)
      ) {
        this.#pause(state, now + THROTTLE_MS)
      }
      this.#session.update(state, state.stage === 'fetching' && state.delayedUntil <= now)
    }

    const request = this.#session.next()
    if (request === null) return
    this.#sentAt = now
    effects.push({ type: 'fetch', request, waitMsMax: this.#waitMsMax() })
  }

  /**
   * Returns the maximum wait time for the next fetch. It is short while logs are syncing. A partition whose sync
   * finishes cannot report its progress until the pending fetch returns, which would delay the high watermark.
   */
  #waitMsMax(): Millis {
    // Also use a short wait while offset lookups are pending: a follow-up lookup would be stuck behind this fetch.
    if (this.#syncing.size === 0) return this.#lookups > 0 ? SYNC_WAITS.maxMs : Infinity
    return this.#syncWaits.next()
  }
}

function isChange({ type }: FetcherEffect): boolean {
  return type === 'append' || type === 'truncate' || type === 'restart'
}

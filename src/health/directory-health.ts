import type { DIRECTORY_STATES } from '#protocol/ottla/log-dir-tags.js'
import type { IoKind, IoLoad } from '#storage/directory-io.js'
import type { Millis } from '../runtime/ports.js'

/**
 * The states of a log directory:
 *
 *   healthy --an operation waits for SLOW_MS--> slow --no progress within the limit--> stalled
 *      ^-------all fast for RECOVERY_MS--------'  ^------------operations complete-------'
 *
 * A sync may take SYNC_FACTOR times as long as other operations.
 */
export type DirectoryState = (typeof DIRECTORY_STATES)[number]

/** The health check intervals for an active directory and for an idle directory. */
const TICK_MS: Millis = 50
const IDLE_TICK_MS: Millis = 1000
/** A directory is idle after this long without appends and operations. */
const ACTIVE_MS: Millis = 200
/**
 * Appends may block the event loop for a twentieth of the time, with a credit of SLOW_MS. Beyond that, they go through
 * the write queue until the average holds again, but for at most QUEUEING_MS_MAX.
 */
const QUEUEING_FACTOR = 20
const QUEUEING_MS_MAX: Millis = 30_000
const SLOW_MS: Millis = 250
/** A sync waits for all earlier writes, and takes seconds on some machines that are merely overloaded. */
const SYNC_FACTOR = 4
const RECOVERY_MS: Millis = 5000
/** A health check that is this late indicates a busy event loop. Three late checks count as one punctual check. */
const LATE_MS: Millis = 20
const PUNCTUAL_SIGHTING = 3
const SIGHTINGS_MIN = 2 * PUNCTUAL_SIGHTING
/** The maximum time that one tick adds to a measured wait, so that a process pause does not look like a stall. */
const COUNTED_MS_MAX: Millis = 250

/**
 * Measures how long the oldest running write, read, sync or probe has waited for the device.
 *
 * Elapsed time alone would mislead: after the event loop was blocked, timers fire before I/O completions are delivered,
 * so a finished operation looks stuck. A wait therefore counts only once the operation was seen at two health checks
 * (ticks) that ran on time, or six that ran late. Each tick adds at most COUNTED_MS_MAX.
 */
class Wait {
  #since: Millis = Infinity
  #countedMs: Millis = 0
  sightings = 0

  get ms(): Millis {
    return this.sightings >= SIGHTINGS_MIN ? this.#countedMs : 0
  }

  observe(since: Millis, now: Millis, tickMs: Millis, isLate: boolean): void {
    if (since !== this.#since) {
      this.#since = since
      this.#countedMs = 0
      this.sightings = 0
    }
    if (since === Infinity) return
    this.#countedMs += Math.min(tickMs, now - since)
    this.sightings += isLate ? 1 : PUNCTUAL_SIGHTING
  }
}

/**
 * Classifies a log directory as healthy, slow or stalled from its I/O latency, in periodic checks ("ticks"). Also
 * schedules probes: small reads that bypass the page cache to test whether the device responds.
 */
export class DirectoryHealth {
  state: DirectoryState = 'healthy'
  /** When the next tick is due. */
  deadline: Millis
  readonly #limitMs: Millis
  readonly #write = new Wait()
  readonly #read = new Wait()
  readonly #probe = new Wait()
  readonly #sync = new Wait()
  /** The longest sync since the last call of `takeSyncMs`. */
  #syncPeakMs: Millis = 0
  /** True from a sync that has waited for half its limit until one that is faster. Fast reads do not disprove it. */
  #areSyncsStuck = false
  /** A clock that advances by at most COUNTED_MS_MAX per tick. The next five fields are times on this clock. */
  #counted: Millis = 0
  #completedAt: Millis = 0
  /** When the device last showed progress by completing a slow sync or probe. Other I/O may only hit the page cache. */
  #progressAt: Millis = 0
  #queuesUntil: Millis = -Infinity
  /** The last times at which an I/O wait reached SLOW_MS and half the stall timeout, respectively. */
  #slowAt: Millis = -Infinity
  #stuckAt: Millis = -Infinity
  #tickAt: Millis
  #usedAt: Millis = -Infinity
  #nextProbeAt: Millis
  #isIdle = true

  /** The directory is stalled after `limitMs` without progress. */
  constructor(limitMs: Millis, now: Millis) {
    this.#limitMs = limitMs
    this.#tickAt = now
    this.#nextProbeAt = now
    this.deadline = now
  }

  /**
   * Whether appends must go through the write queue even if probes are answered in time. The rare probes of an idle
   * directory prove too little, and a file system that blocks writes may still answer reads.
   */
  get queuesAppends(): boolean {
    const blocksWrites = this.#write.ms > 0 || this.#counted < this.#queuesUntil
    return this.#isIdle || blocksWrites || this.state === 'stalled'
  }

  /** How long the oldest pending write, read or probe has been waiting. */
  get waitMs(): Millis {
    return Math.max(this.#write.ms, this.#read.ms, this.#probe.ms)
  }

  /** How much of that wait has passed since the device last showed progress. */
  get withoutProgressMs(): Millis {
    return Math.min(this.waitMs, this.#counted - this.#progressAt)
  }

  /** The same for the oldest running sync, divided by SYNC_FACTOR so that the same limits apply. */
  get syncWithoutProgressMs(): Millis {
    return Math.min(this.#sync.ms, this.#counted - this.#progressAt) / SYNC_FACTOR
  }

  /** How long the oldest running sync has been waiting. */
  get syncWaitMs(): Millis {
    return this.#sync.ms
  }

  /** Returns the wait of the slowest sync that is running, or has ended since the last call. */
  takeSyncMs(): Millis {
    const peakMs = Math.max(this.#syncPeakMs, this.#sync.ms)
    this.#syncPeakMs = 0
    return peakMs
  }

  /** Whether the directory is stalled, and only a sync can show that it has recovered. */
  get needsSyncProbe(): boolean {
    return this.state === 'stalled' && this.#areSyncsStuck
  }

  /** Makes sure that a tick sees an operation that has just begun, even if the directory is idle. */
  tickSoon(now: Millis): void {
    this.deadline = Math.min(this.deadline, now + TICK_MS)
  }

  /** Runs one health check, and returns whether a probe is due. `hasAppends` covers the time since the last check. */
  tick(load: IoLoad, hasAppends: boolean, now: Millis): boolean {
    const tickMs = Math.min(now - this.#tickAt, COUNTED_MS_MAX)
    const isLate = now - this.deadline > LATE_MS
    this.#tickAt = now
    this.#counted += tickMs
    this.#write.observe(load.writingSince, now, tickMs, isLate)
    this.#read.observe(load.readingSince, now, tickMs, isLate)
    this.#probe.observe(load.probingSince, now, tickMs, isLate)
    this.#sync.observe(load.syncingSince, now, tickMs, isLate)
    this.#judge()
    const isProbing = load.probingSince !== Infinity
    const isWorking = Math.min(load.writingSince, load.readingSince, load.syncingSince) !== Infinity
    if (hasAppends || isWorking || this.state !== 'healthy') this.#usedAt = now
    this.#isIdle = now - this.#usedAt >= ACTIVE_MS
    const probes = !isProbing && (!this.#isIdle || now >= this.#nextProbeAt)
    if (probes) this.#nextProbeAt = now + IDLE_TICK_MS
    this.deadline = probes || isProbing ? now + TICK_MS : this.#nextProbeAt
    return probes
  }

  /** Records a completed disk operation. Returns true for the first write after an idle period: a probe is then due. */
  onCompleted(kind: IoKind, elapsedMs: Millis, now: Millis): boolean {
    this.#completedAt = this.#counted
    // Count only a slow sync or probe as progress of the device. A fast one may never have reached the device.
    const hasWaited = kind === 'sync' ? elapsedMs >= SLOW_MS : this.#probe.sightings >= PUNCTUAL_SIGHTING
    if (hasWaited && (kind === 'sync' || kind === 'probe')) this.#progressAt = this.#counted
    if (kind === 'sync') this.#onSynced(elapsedMs)
    if (kind !== 'write' || !this.#isIdle) return false
    // Mark the directory as active. The next tick marks it as idle again unless more records arrive.
    this.#isIdle = false
    this.#nextProbeAt = now + IDLE_TICK_MS
    this.tickSoon(now)
    return true
  }

  #onSynced(elapsedMs: Millis): void {
    // The elapsed time includes pauses of this process, so it counts only as far as the ticks have seen the sync wait.
    if (this.#sync.ms > 0)
      this.#syncPeakMs = Math.max(this.#syncPeakMs, Math.min(elapsedMs, this.#sync.ms + 2 * TICK_MS))
    if (elapsedMs / SYNC_FACTOR < this.#limitMs / 2) this.#areSyncsStuck = false
  }

  /** Records that an append, written directly from the event loop, blocked it for `elapsedMs`. */
  onBlocked(elapsedMs: Millis): void {
    const from = Math.max(this.#queuesUntil, this.#counted - QUEUEING_FACTOR * SLOW_MS)
    this.#queuesUntil = Math.min(from + QUEUEING_FACTOR * elapsedMs, this.#counted + QUEUEING_MS_MAX)
    if (elapsedMs >= SLOW_MS) this.#slowAt = this.#counted
  }

  #judge(): void {
    const { waitMs } = this
    const counted = this.#counted
    const syncMs = this.#sync.ms / SYNC_FACTOR
    if (Math.max(waitMs, syncMs) >= SLOW_MS) this.#slowAt = counted
    this.#areSyncsStuck ||= syncMs >= this.#limitMs / 2
    if (waitMs >= this.#limitMs / 2 || this.#areSyncsStuck) this.#stuckAt = counted
    // Keep the state 'stalled' for a while after a stuck operation completes, because the next one may get stuck too.
    const staysStalled = this.state === 'stalled' && counted - this.#stuckAt < this.#limitMs * 0.75
    if (staysStalled || this.#isStalled() || this.syncWithoutProgressMs >= this.#limitMs) this.state = 'stalled'
    else this.state = counted - this.#slowAt < RECOVERY_MS ? 'slow' : 'healthy'
  }

  /**
   * Whether the directory has stalled: an operation has waited for the stall timeout, and nothing completed meanwhile.
   *
   * Fast operations can complete even during a stall: writes reach only the page cache, and a frozen file system still
   * answers probes. If only such operations completed, the directory still counts as stalled when a probe is stuck
   * together with a write or a sync, or when one operation is stuck for twice the timeout.
   */
  #isStalled(): boolean {
    const { withoutProgressMs } = this
    if (withoutProgressMs < this.#limitMs) return false
    return (
      this.#counted - this.#completedAt >= this.#limitMs ||
      Math.min(this.#probe.ms, Math.max(this.#write.ms, this.#sync.ms)) >= this.#limitMs ||
      withoutProgressMs >= 2 * this.#limitMs
    )
  }
}

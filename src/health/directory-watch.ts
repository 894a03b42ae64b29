import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { IoKind } from '#storage/directory-io.js'
import type { Clock, Logger, Millis, Timer } from '../runtime/ports.js'
import { DirectoryHealth, type DirectoryState } from './directory-health.js'
import { InlineGate } from './inline-gate.js'

export type WatchedDirectory = Pick<LogDirectory, 'path' | 'io' | 'offline' | 'isClosed' | 'bytesAppended'>

export interface DirectoryWatchParts {
  readonly directory: WatchedDirectory
  readonly clock: Clock
  readonly logger: Logger
  /** The directory is stalled after this long without progress. */
  readonly limitMs: Millis
  /** Whether acknowledgements wait for syncs. Otherwise the speed of syncs is ignored. */
  readonly syncsWrites: () => boolean
  /** Called when the directory stalls, and when the stall ends. */
  readonly onStallChange: () => void
}

/** The shortest time between two log messages about a slow directory. */
const SLOW_LOG_MS: Millis = 600_000
/** The shortest time between two log messages about a stall. */
const STALL_LOG_MS: Millis = 10_000

/** Runs DirectoryHealth for one log directory: sends the probes, drives the InlineGate, and collects metrics. */
export class DirectoryWatch {
  readonly times: Readonly<Record<IoKind, IoTimes>> = {
    write: new IoTimes(),
    read: new IoTimes(),
    sync: new IoTimes(),
    probe: new IoTimes(),
  }
  state: DirectoryState = 'healthy'
  /** The time at which the directory stalled; Infinity if it is not stalled. */
  stalledAt: Millis = Infinity
  stalls = 0
  readonly #parts: DirectoryWatchParts
  readonly #health: DirectoryHealth
  readonly #gate: InlineGate
  #timer: Timer | null = null
  #bytesAppended = 0
  #slowLoggedAt: Millis = -Infinity
  #stallLoggedAt: Millis = -Infinity

  constructor(parts: DirectoryWatchParts) {
    this.#parts = parts
    this.#health = new DirectoryHealth(parts.limitMs, parts.clock.now())
    this.#gate = new InlineGate(parts.directory, parts.clock)
  }

  /** How long the oldest pending disk operation has been waiting. */
  get waitMs(): Millis {
    return Math.max(this.#health.waitMs, this.#health.syncWaitMs)
  }

  get withoutProgressMs(): Millis {
    return this.state === 'healthy' ? 0 : this.#health.withoutProgressMs
  }

  /** How long the fault of a stalled directory has lasted. It is 0 while the state only lingers after a stall. */
  get stuckMs(): Millis {
    const { limitMs, clock } = this.#parts
    const isStuck = Math.max(this.withoutProgressMs, this.#health.syncWithoutProgressMs) >= limitMs / 2
    return this.state === 'stalled' && isStuck ? clock.now() - this.stalledAt + limitMs : 0
  }

  /**
   * Returns how slow the disk is, for the report to the controller: the current wait, or that of a sync since the last
   * call. A stalled directory returns 0, because HandOver deals with it.
   */
  sampleDiskMs(): Millis {
    const syncMs = this.#health.takeSyncMs()
    if (this.state === 'stalled' || this.#timer === null) return 0
    return Math.max(syncMs, this.state === 'slow' ? this.#health.waitMs : 0)
  }

  /** Makes the directory sync something, so that `sampleDiskMs` covers syncs even if no records arrive. */
  probeSync(): void {
    const { directory, clock, syncsWrites } = this.#parts
    if (this.#timer === null || !syncsWrites()) return
    void directory.io.probeSync()
    this.#health.tickSoon(clock.now())
    this.#arm()
  }

  start(): void {
    this.#parts.directory.io.onTime = (kind, elapsedMs) => this.#onTime(kind, elapsedMs)
    this.#parts.directory.io.onBlocked = elapsedMs => this.#onBlocked(elapsedMs)
    this.#tick()
  }

  close(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#parts.directory.io.onTime = null
    this.#parts.directory.io.onBlocked = null
    this.#gate.close()
  }

  #onTime(kind: IoKind, elapsedMs: Millis): void {
    const { directory, clock } = this.#parts
    this.times[kind].add(elapsedMs)
    if (kind === 'probe') this.#gate.onAnswer()
    if (this.#health.onCompleted(kind, elapsedMs, clock.now())) {
      this.#bytesAppended = directory.bytesAppended
      this.#probe()
      this.#arm()
    }
  }

  #tick(): void {
    const { directory, clock, syncsWrites } = this.#parts
    if (directory.offline !== null || directory.isClosed) {
      this.close()
      // Do not report a failed directory as stalled. It is offline, which the controller learns separately.
      this.#enter('healthy', false)
      return
    }
    const { io, bytesAppended } = directory
    const load = syncsWrites() ? io.load : { ...io.load, syncingSince: Infinity }
    const probes = this.#health.tick(load, bytesAppended !== this.#bytesAppended, clock.now())
    this.#bytesAppended = bytesAppended
    if (this.#health.queuesAppends) this.#gate.close()
    this.#arm()
    if (probes) this.#probe()
    if (this.#health.needsSyncProbe) void io.probeSync()
    this.#enter(this.#health.state, true)
  }

  #onBlocked(elapsedMs: Millis): void {
    this.#health.onBlocked(elapsedMs)
    this.#gate.close()
    this.#onTime('write', elapsedMs)
  }

  #probe(): void {
    const { io } = this.#parts.directory
    if (!this.#health.queuesAppends && io.load.probingSince === Infinity) this.#gate.onProbe()
    void io.probe()
  }

  #arm(): void {
    this.#timer?.cancel()
    this.#timer = this.#parts.clock.at(this.#health.deadline, () => this.#tick())
  }

  #enter(state: DirectoryState, logs: boolean): void {
    const before = this.state
    if (state === before) return
    const now = this.#parts.clock.now()
    if (logs) this.#log(state, now)
    this.state = state
    this.stalledAt = state === 'stalled' ? now : Infinity
    if (state === 'stalled') this.stalls++
    if (state === 'stalled' || before === 'stalled') this.#parts.onStallChange()
  }

  #log(next: DirectoryState, now: Millis): void {
    const { directory, logger } = this.#parts
    const { operations, bytes } = directory.io.load
    const fields = { directory: directory.path, waitMs: Math.round(this.waitMs), operations, bytes }
    if (this.state === 'stalled') {
      if (this.#stallLoggedAt !== this.stalledAt) return
      const stalledMs = Math.round(now - this.stalledAt)
      logger.info({ directory: directory.path, stalledMs }, 'a stalled log directory responds again')
    } else if (next === 'stalled' && now - this.#stallLoggedAt >= STALL_LOG_MS) {
      this.#stallLoggedAt = now
      logger.warn(fields, 'a log directory has stalled: its disk does not respond')
    } else if (next === 'slow' && now - this.#slowLoggedAt >= SLOW_LOG_MS) {
      this.#slowLoggedAt = now
      logger.info(fields, 'a log directory is slow')
    }
  }
}

/** The upper bounds of the I/O latency histogram buckets, in milliseconds. */
export const IO_BUCKETS_MS: readonly Millis[] = [1, 5, 25, 100, 500, 2000, 10_000, Infinity]

/** A histogram of the durations of one kind of operation. */
export class IoTimes {
  /** The number of operations in each bucket. The counts are not cumulative. */
  readonly counts: number[] = IO_BUCKETS_MS.map(() => 0)
  sumMs: Millis = 0

  add(elapsedMs: Millis): void {
    let bucket = 0
    while (elapsedMs > IO_BUCKETS_MS[bucket]!) bucket++
    this.counts[bucket]!++
    this.sumMs += elapsedMs
  }
}

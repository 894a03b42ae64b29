import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import type { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from '#protocol/messages/broker-heartbeat.js'
import type { BrokerRegistrationRequest, BrokerRegistrationResponse } from '#protocol/messages/broker-registration.js'
import { BROKER_HEALTH_TAG, type HealthReport } from '#protocol/ottla/broker-health-tag.js'
import { LOG_ENDS_TAG, type LogEnds } from '#protocol/ottla/log-ends-tag.js'
import { type PlannedMove, READY_MOVES_TAG } from '#protocol/ottla/planned-moves-tag.js'
import { joinTags } from '#protocol/ottla/private-tag.js'
import { BackOff, backOffMs, doubling } from '../../base/back-off.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'

/** Requests to the active controller, in this process or over the network. */
export interface BrokerToController {
  /** Both methods reject with ApiError (NOT_CONTROLLER, …) if there is no response. */
  register(request: BrokerRegistrationRequest): Promise<BrokerRegistrationResponse>
  heartbeat(request: BrokerHeartbeatRequest): Promise<BrokerHeartbeatResponse>
}

/** Supplies the heartbeat's report on local replicas: where their logs end, and which of them are damaged. */
interface LogEndSource {
  /** Whether there is something new to report, so that the next heartbeat should be sent early. */
  readonly hasNews: boolean
  take(isUnfenced: boolean): LogEnds
  confirm(taken: LogEnds): void
}

export interface BrokerLifecycleParts {
  readonly logEnds?: LogEndSource
  readonly health?: { report(): HealthReport | null; onHeartbeat(response: BrokerHeartbeatResponse): void }
  readonly moves?: { readyMoves(): PlannedMove[]; onHeartbeat(response: BrokerHeartbeatResponse): void }
  /** Creates the registration for each attempt, because finalized features may have changed. */
  readonly registration: () => BrokerRegistrationRequest
  readonly controller: BrokerToController
  /** The metadata offset of this broker's image. */
  readonly metadataOffset: () => number
  readonly clock: Clock
  readonly logger: Logger
  /** `broker.heartbeat.interval.ms` */
  readonly heartbeatIntervalMs: Millis
  /** `initial.broker.registration.timeout.ms` */
  readonly registrationTimeoutMs: Millis
  /** Called if the broker cannot join the cluster and must stop. */
  readonly onFault: (error: Error) => void
}

/**
 * The states of a broker's membership in the cluster:
 *
 *   idle --start--> registering --registered--> fenced --setReady, unfenced--> running
 *                                                  ^------fenced by the controller----'
 *   any --stop--> stopping --controlled shutdown complete--> stopped
 *
 * A delayed registration of an earlier process can replace the registration of this one. Then the broker registers
 * again. (Kafka's broker stays fenced until it is restarted.)
 */
export type LifecycleState = 'idle' | 'registering' | 'fenced' | 'running' | 'stopping' | 'stopped'

const BACK_OFF = doubling(10)
const registrationRetryMsMax: Millis = 1000
/** The backoff between heartbeats during a controlled shutdown. */
const STOP_BACK_OFF = doubling(20)
/** Clients that have waited for a broker to start reconnect within this time. */
const JUST_JOINED_MS: Millis = 60_000

/**
 * The broker's side of registration, heartbeats and controlled shutdown. Only one request is in flight. After a change
 * (ready, stopping, a failed directory), the next request follows immediately.
 */
export class BrokerLifecycle {
  readonly #parts: BrokerLifecycleParts
  #state: LifecycleState = 'idle'
  #epoch = -1
  /** The newest broker epoch of another process that registered with this broker's id; -1 if none is known. */
  #otherEpoch = -1
  #isReady = false
  #wantsStop = false
  #isWithdrawn = false
  #offlineDirectories: readonly string[] = []
  #cordonedDirectories: readonly string[] = []
  #inFlight = false
  /** Why the last request failed; null if it succeeded. */
  #lastFailure: string | null = null
  /** Something changed while a request was in flight, so send the next one immediately. */
  #again = false
  #timer: Timer | null = null
  #stopTimer: Timer | null = null
  readonly #backOff = new BackOff(BACK_OFF)
  #stopAttempts = 0
  #giveUpAt: Millis = Number.POSITIVE_INFINITY
  /** When the first and the latest heartbeat were sent that found this broker unfenced. */
  #unfencedAt: { readonly first: Millis; readonly latest: Millis } | null = null
  #onRunning: (() => void)[] = []
  readonly #onRenewed: (() => void)[] = []
  readonly #onStopped: ((released: boolean) => void)[] = []

  constructor(parts: BrokerLifecycleParts) {
    this.#parts = parts
  }

  get state(): LifecycleState {
    return this.#state
  }

  /** The epoch of this broker's registration; -1 before it is registered. */
  get epoch(): number {
    return this.#epoch
  }

  /**
   * True in the broker's first minute in the cluster, as long as the controller answers its heartbeats. A broker that
   * is cut off returns false before its session expires and its partitions get other leaders.
   */
  get hasJustJoined(): boolean {
    if (this.#state !== 'running' || this.#unfencedAt === null) return false
    const { first, latest } = this.#unfencedAt
    const now = this.#parts.clock.now()
    return now - first < JUST_JOINED_MS && now - latest < 2 * this.#parts.heartbeatIntervalMs
  }

  start(): void {
    if (this.#state !== 'idle') throw new Error('the broker lifecycle was already started')
    const { clock, registrationTimeoutMs } = this.#parts
    this.#state = 'registering'
    this.#giveUpAt = clock.now() + registrationTimeoutMs
    this.#send()
  }

  /** Call when logs are recovered and the broker can serve requests. Resolves when the broker is unfenced. */
  setReady(): Promise<void> {
    this.#isReady = true
    if (this.#state === 'running') return Promise.resolve()
    const running = new Promise<void>(resolve => {
      this.#onRunning.push(resolve)
    })
    this.#sendSoon()
    return running
  }

  /** Resolves when the controller has answered a heartbeat that was sent after this call. */
  renewSession(): Promise<void> {
    return new Promise(resolve => {
      this.#onRenewed.push(resolve)
      this.#sendSoon()
    })
  }

  /** Reports failed log directories. The controller removes their replicas from the ISRs. */
  setOfflineDirectories(ids: readonly string[]): void {
    this.#offlineDirectories = ids
    this.#sendSoon()
  }

  /** Reports log directories that must not get new replicas (`cordoned.log.dirs`). */
  setCordonedDirectories(ids: readonly string[]): void {
    this.#cordonedDirectories = ids
    this.#sendSoon()
  }

  /** Asks the controller to fence this broker while it cannot serve. */
  setWithdrawn(isWithdrawn: boolean): void {
    this.#isWithdrawn = isWithdrawn
    this.#sendSoon()
  }

  /** The metadata shows this broker as fenced: send a heartbeat to get it unfenced. */
  seenFenced(): void {
    if (this.#state === 'fenced' || this.#state === 'running') this.#sendSoon()
  }

  /** Records that another process has registered with this broker's id. `epoch` is that process's broker epoch. */
  seenOther(epoch: number): void {
    this.#otherEpoch = epoch
    if (this.#isReplaced()) this.#sendSoon()
  }

  /** Returns whether another process has taken over this broker id, and if so goes back to registering. */
  #isReplaced(): boolean {
    if ((this.#state !== 'fenced' && this.#state !== 'running') || this.#otherEpoch < this.#epoch) return false
    const fields = { brokerEpoch: this.#epoch, otherEpoch: this.#otherEpoch }
    this.#parts.logger.warn(fields, 'another process registered with the id of this broker: registering again')
    this.#state = 'registering'
    return true
  }

  /**
   * Sends an early heartbeat because another broker is in controlled shutdown. That shutdown completes only after all
   * brokers have reported the new metadata offset.
   */
  otherStops(): void {
    if (this.#state === 'running') this.#sendSoon()
  }

  /** Sends a heartbeat early, because it has news about log ends, the health of brokers or planned moves. */
  reportSoon(): void {
    if (this.#state === 'running') this.#sendSoon()
  }

  /** The active controller changed: retry immediately. */
  controllerChanged(): void {
    this.#backOff.reset()
    this.#sendSoon()
  }

  /**
   * Performs a controlled shutdown. Resolves with true once the controller has moved all leaderships that it can, or
   * with false after the timeout.
   */
  stop(timeoutMs: Millis): Promise<boolean> {
    if (this.#state === 'stopped') return Promise.resolve(true)
    if (this.#epoch === -1 || this.#state === 'idle') {
      this.#end(true)
      return Promise.resolve(true)
    }
    const stopped = new Promise<boolean>(resolve => {
      this.#onStopped.push(resolve)
    })
    if (!this.#wantsStop) {
      this.#wantsStop = true
      this.#state = 'stopping'
      const { clock } = this.#parts
      this.#giveUpAt = clock.now() + timeoutMs
      // Use a separate timer for the timeout, because the controller may never respond.
      this.#stopTimer = clock.at(this.#giveUpAt, () => this.#end(false))
      this.#sendSoon()
    }
    return stopped
  }

  /** Stops without a controlled shutdown. */
  close(): void {
    this.#end(false)
  }

  #sendSoon(): void {
    if (this.#state === 'idle' || this.#state === 'stopped') return
    if (this.#inFlight) this.#again = true
    else this.#send()
  }

  #send(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#again = false
    this.#inFlight = true
    const exchange = this.#state === 'registering' ? this.#register() : this.#heartbeat()
    exchange
      .then(
        pauseMs => {
          this.#lastFailure = null
          return pauseMs
        },
        (error: unknown) => this.#failed(error),
      )
      .then(pauseMs => {
        this.#inFlight = false
        if (this.#state === 'stopped') return
        if (this.#again) this.#send()
        else this.#timer = this.#parts.clock.at(this.#nextAt(pauseMs), () => this.#next())
      })
  }

  #nextAt(pauseMs: Millis): Millis {
    const at = this.#parts.clock.now() + pauseMs
    return this.#state === 'registering' ? Math.min(at, this.#giveUpAt) : at
  }

  #next(): void {
    if (this.#state === 'registering' && this.#parts.clock.now() >= this.#giveUpAt) {
      this.#end(false)
      this.#parts.onFault(
        new Error(
          'broker registration timed out: no controller accepted it within initial.broker.registration.timeout.ms',
        ),
      )
      return
    }
    this.#send()
  }

  /** Sends the registration, and returns the delay until the next request. */
  async #register(): Promise<Millis> {
    const { controller, registration, logger } = this.#parts
    const request = registration()
    const { errorCode, brokerEpoch } = await controller.register(request)
    if (errorCode === ErrorCode.DUPLICATE_BROKER_REGISTRATION && this.#epoch !== -1) {
      this.#end(false)
      this.#parts.onFault(new Error('another running broker has the same node.id'))
    }
    if (errorCode !== ErrorCode.NONE) throw new ApiError(errorCode as ErrorCode)
    if (this.#state !== 'registering') return this.#parts.heartbeatIntervalMs
    this.#epoch = brokerEpoch ?? -1
    this.#state = this.#wantsStop ? 'stopping' : 'fenced'
    this.#giveUpAt = Number.POSITIVE_INFINITY
    this.#backOff.reset()
    logger.info({ brokerEpoch, incarnationId: request.incarnationId }, 'broker registered')
    if (this.#isReplaced()) return this.#backOff.next(registrationRetryMsMax)
    this.#again = true
    return 0
  }

  async #heartbeat(): Promise<Millis> {
    const { controller, metadataOffset, heartbeatIntervalMs, logEnds, moves } = this.#parts
    const logs = logEnds?.take(this.#state === 'running') ?? { ends: [], damaged: [] }
    const wantFence = !this.#isReady || this.#isWithdrawn || logs.damaged.length > 0
    const wantsUnfence = !wantFence && !this.#wantsStop
    const health = this.#parts.health?.report() ?? null
    const renewals = this.#onRenewed.length
    const sentAt = this.#parts.clock.now()

    const response = await controller.heartbeat({
      brokerId: this.#parts.registration().brokerId,
      brokerEpoch: this.#epoch,
      currentMetadataOffset: metadataOffset(),
      wantFence,
      wantShutDown: this.#wantsStop,
      offlineLogDirs: [...this.#offlineDirectories],
      cordonedLogDirs: [...this.#cordonedDirectories],
      ...joinTags(
        logs.ends.length + logs.damaged.length === 0 ? {} : LOG_ENDS_TAG.write(logs),
        health === null ? {} : BROKER_HEALTH_TAG.write(health),
        moves === undefined ? {} : READY_MOVES_TAG.write({ moves: moves.readyMoves() }),
      ),
    })
    if (response.errorCode !== ErrorCode.NONE) throw new ApiError(response.errorCode as ErrorCode)

    logEnds?.confirm(logs)
    if (health !== null) this.#parts.health?.onHeartbeat(response)
    moves?.onHeartbeat(response)
    for (const resolve of this.#onRenewed.splice(0, renewals)) resolve()

    if (this.#state === 'stopping') {
      if (response.shouldShutDown) this.#end(true)
      return Math.min(backOffMs(STOP_BACK_OFF, this.#stopAttempts++), heartbeatIntervalMs)
    }

    if (this.#state !== 'fenced' && this.#state !== 'running') return heartbeatIntervalMs
    if (!response.isFenced) {
      this.#unfencedAt = { first: this.#unfencedAt?.first ?? sentAt, latest: sentAt }
      this.#becomeRunning()
      return logEnds?.hasNews === true ? 0 : heartbeatIntervalMs
    }

    this.#state = 'fenced'
    if (logs.damaged.length > 0) return 0
    // The controller unfences the broker as soon as its metadata is up to date, so ask again soon.
    return wantsUnfence ? this.#backOff.next(heartbeatIntervalMs) : heartbeatIntervalMs
  }

  #becomeRunning(): void {
    this.#backOff.reset()
    if (this.#state === 'running') return
    this.#state = 'running'
    this.#parts.logger.info({ brokerEpoch: this.#epoch }, 'broker unfenced')
    for (const resolve of this.#onRunning.splice(0)) resolve()
  }

  #failed(error: unknown): Millis {
    const { logger, heartbeatIntervalMs } = this.#parts
    // Stop at once if the broker was unregistered. It leads nothing, and the controller would never confirm the stop.
    const isUnregistered = error instanceof ApiError && error.code === ErrorCode.STALE_BROKER_EPOCH
    if (isUnregistered && this.#state === 'stopping') this.#end(true)
    if (this.#state === 'stopped') return heartbeatIntervalMs
    const reason = error instanceof ApiError ? errorName(error.code) : String(error)
    const what = this.#state === 'registering' ? 'registration' : 'heartbeat'
    const detail = error instanceof Error ? error.message : undefined
    // Do not treat a timeout as a refusal, because there may just be no controller yet.
    const isRefusal = what === 'heartbeat' && !(error instanceof ApiError && error.code === ErrorCode.REQUEST_TIMED_OUT)
    // Log each reason once, because retries are frequent.
    const level = this.#lastFailure === reason ? 'debug' : isRefusal ? 'warn' : 'info'
    this.#lastFailure = reason
    logger[level]({ reason, detail }, `broker ${what} failed, retrying`)
    return this.#backOff.next(this.#state === 'registering' ? registrationRetryMsMax : heartbeatIntervalMs)
  }

  #end(released: boolean): void {
    if (this.#state === 'stopped') return
    this.#state = 'stopped'
    this.#timer?.cancel()
    this.#stopTimer?.cancel()
    this.#onRunning = []
    for (const resolve of this.#onStopped.splice(0)) resolve(released)
  }
}

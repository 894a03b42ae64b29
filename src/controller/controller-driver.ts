import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { MetadataDelta } from '../metadata/delta.js'
import { activationRecords, minIsrDefaultRecord } from '../metadata/format/bootstrap-records.js'
import { type MetadataImage, ResourceType } from '../metadata/image.js'
import {
  type CommittedBatch,
  type LeaderAndEpoch,
  type LoadedSnapshot,
  type MetadataLog,
  type MetadataLogListener,
  NotLeaderError,
  RecordBatchTooLargeError,
} from '../metadata/metadata-log.js'
import { metadataAllows } from '../metadata/metadata-version.js'
import type { PublishedWait } from '../metadata/publisher.js'
import type { MetadataRecord } from '../metadata/record.js'
import { unmarkedPastRecords } from '../metadata/seed-marks.js'
import type { MetadataState } from '../metadata/state/metadata-state.js'
import { LeaderRecovery } from '../metadata/state/partition-state.js'
import { type Parkable, ParkingPlace } from '../runtime/parked.js'
import type { Clock, Logger, Millis, Timer } from '../runtime/ports.js'
import { batchTooLargeError, type Command } from './command.js'
import { Controller, type ControllerParts } from './controller.js'
import { notableIn } from './notable-records.js'

/** The methods of the metadata publisher that the driver needs. */
export interface PublishedState {
  /** Waits until the node serves an image that contains the record at `offset`. */
  beginWait(offset: number): PublishedWait
  /** Waits until the image contains the record at `offset`, and returns a private copy of the image. */
  copyAt(offset: number): Promise<MetadataState>
}

/** Observes the active controller's metadata, including uncommitted records. */
export interface ControllerWatcher {
  /** Called after each replay, and with a null `delta` on activation. It must not throw or run a command. */
  replayed(image: MetadataImage, config: BrokerConfig, delta: MetadataDelta | null): void
  /** Called when this node stops being the active controller. */
  dropped(): void
}

export interface ControllerDriverParts extends Omit<ControllerParts, 'state'> {
  readonly log: MetadataLog
  readonly published: PublishedState
  readonly clock: Clock
  readonly logger: Logger
  /** How many requests may wait at the same time. */
  readonly requestsMax: number
  readonly watcher?: ControllerWatcher
}

export interface RunOptions {
  /** The request timeout. With 0 or less, the request times out at once. If omitted, it never times out. */
  readonly timeoutMs?: Millis
  /** Respond when this node's own image shows the change, not as soon as it is committed. */
  readonly untilPublished?: boolean
}

/** The interface through which handlers and the broker's lifecycle run commands on the active controller. */
export interface ControllerRequests {
  /**
   * Runs a command, and resolves once both its records and the state that it read are committed. Rejects with the
   * command's ApiError, with NOT_CONTROLLER if this node is not or no longer the active controller, or with
   * REQUEST_TIMED_OUT. After NOT_CONTROLLER or a timeout, the change may still take effect.
   */
  run<Response>(command: Command<Response>, options?: RunOptions): Promise<Response>
}

interface Request extends Parkable {
  command: Command<unknown>
  readonly untilPublished: boolean
  readonly resolve: (response: unknown) => void
  readonly reject: (error: Error) => void
  /** Whether the request's promise has settled. */
  done: boolean
  /** The wait for the request's records to be published; null until that wait begins. */
  publishing: PublishedWait | null
}

/** The maximum number of records in one append. */
const APPEND_RECORDS_MAX = 10_000

/**
 * Runs the controller while this node leads the quorum. A command is evaluated at once. Its records are appended, then
 * replayed by the controller, and the response waits until they are committed. There is no undo: if an append fails or
 * the leadership ends, the controller is dropped and the next one starts from the committed state.
 *
 *   inactive --leads--> loading (requests wait) --image is up to date--> active --lost leadership--> inactive
 */
export class ControllerDriver implements MetadataLogListener, ControllerRequests {
  /** How many unclean leader elections this node has decided. */
  uncleanElections = 0
  readonly #parts: ControllerDriverParts
  readonly #parking: ParkingPlace
  /** The epoch in which this node leads; -1 if it does not lead. */
  #epoch = -1
  #controller: Controller | null = null
  /** Requests that arrived while the controller was loading its state. */
  readonly #waiting: Request[] = []
  /** Requests whose commands go on after the next periodic task. */
  readonly #unfinished = new Set<Request>()
  /** Requests that wait for a commit. */
  readonly #held = new Set<Request>()
  /** The start of the commit wait that `#extendSessions` has not yet added to the broker sessions. */
  #heldSince: Millis = 0
  #committedOffset = -1
  #appendedOffset = -1
  #timer: Timer | null = null
  #timerAt: Millis = Number.POSITIVE_INFINITY
  /** When the timer was set. */
  #armedAt: Millis = Number.NEGATIVE_INFINITY
  #closed = false

  constructor(parts: ControllerDriverParts) {
    this.#parts = parts
    this.#parking = new ParkingPlace(parts.clock, parts.requestsMax)
  }

  /** Whether this node is the active controller and accepts commands. */
  get isActive(): boolean {
    return this.#controller !== null
  }

  onSnapshot({ id }: LoadedSnapshot): void {
    this.#committedOffset = id.endOffset - 1
  }

  onCommitted(batch: CommittedBatch): void {
    this.#committedOffset = batch.lastOffset
    this.#extendSessions()
  }

  /**
   * Extends the broker sessions by the time that requests waited for a commit, for example on a stalled disk. A broker
   * cannot send its next heartbeat while the previous one is pending, so that time must not count against its session.
   */
  #extendSessions(): void {
    const now = this.#parts.clock.now()
    if (this.#held.size > 0) this.#controller?.stalled(now - this.#heldSince, now)
    this.#heldSince = now
  }

  onLeaderChange({ leaderId, epoch }: LeaderAndEpoch): void {
    const leads = leaderId === this.#parts.log.nodeId
    if (leads && epoch === this.#epoch) return
    this.#drop()
    if (!leads || this.#closed) return
    this.#epoch = epoch
    this.#load(epoch).catch((error: unknown) => this.#giveUp(epoch, error))
  }

  run<Response>(command: Command<Response>, options: RunOptions = {}): Promise<Response> {
    const { clock, requestsMax } = this.#parts
    if (this.#epoch === -1) return Promise.reject(new ApiError(ErrorCode.NOT_CONTROLLER))
    const now = clock.now()
    const { timeoutMs = Number.POSITIVE_INFINITY, untilPublished = false } = options
    const isFull = this.#waiting.length + this.#unfinished.size + this.#held.size >= requestsMax
    if (timeoutMs <= 0 || isFull) return Promise.reject(new ApiError(ErrorCode.REQUEST_TIMED_OUT))
    return new Promise<Response>((resolve, reject) => {
      const request: Request = {
        command,
        untilPublished,
        resolve: resolve as (response: unknown) => void,
        reject,
        done: false,
        publishing: null,
        deadline: now + timeoutMs,
        parkedAt: -1,
        onDeadline: () => this.#settle(request, () => reject(new ApiError(ErrorCode.REQUEST_TIMED_OUT))),
      }
      if (timeoutMs !== Number.POSITIVE_INFINITY) this.#parking.park(request)
      if (this.#controller === null) this.#waiting.push(request)
      else this.#execute(this.#controller, request)
    })
  }

  /** Accepts no more requests and rejects the waiting ones with NOT_CONTROLLER. */
  close(): void {
    this.#closed = true
    this.#drop()
    this.#parking.close()
  }

  async #load(epoch: number): Promise<void> {
    const { published, logger, clock } = this.#parts
    const state = await published.copyAt(this.#committedOffset)
    if (epoch !== this.#epoch) return
    const controller = new Controller({ ...this.#parts, state }, clock.now())
    this.#controller = controller
    this.#appendedOffset = this.#committedOffset
    const records = this.#firstRecords(state)
    this.#append(controller, records)
    logger.info({ epoch, records: records.length }, 'this node is the active controller')
    this.#parts.watcher?.replayed(state, controller.config, null)
    for (const request of this.#waiting.splice(0)) if (!request.done) this.#execute(controller, request)
    this.#arm()
  }

  /** The records that initialize an empty log, or that abort the unfinished transaction of the previous controller. */
  #firstRecords(state: MetadataState): readonly MetadataRecord[] {
    const records: MetadataRecord[] = []
    if (state.inTransaction) {
      const { hasMetadataVersion, metadataVersion } = state.features
      if (hasMetadataVersion && !metadataAllows(metadataVersion, 'metadataTransactions')) {
        throw new Error('the metadata log ends inside a transaction, which its metadata.version does not support')
      }
      records.push({ type: 'AbortTransactionRecord', version: 0, value: { reason: 'Controller failover' } })
    }
    // The log is new if it is empty or ends inside its bootstrap transaction. A missing metadata.version alone is not
    // enough, because logs of old Kafka releases may lack one.
    const isNew = state.offset === -1 || (state.inTransaction && !state.features.hasMetadataVersion)
    const { log, staticConfig } = this.#parts
    const minIsr = staticConfig.get('min.insync.replicas')
    // The ELR needs a cluster default of min.insync.replicas. Add it if restored metadata lacks it.
    const lacksMinIsr =
      state.features.level('eligible.leader.replicas.version') > 0 &&
      !state.configs.of(ResourceType.BROKER, '').has('min.insync.replicas')
    if (isNew) records.push(...activationRecords(log.bootstrapRecords(), minIsr))
    else if (lacksMinIsr) records.push(minIsrDefaultRecord(minIsr))
    return [...records, ...unmarkedPastRecords(state)]
  }

  #execute(controller: Controller, request: Request): void {
    const { clock, log, logger } = this.#parts
    let response: unknown

    try {
      const outcome = controller.evaluate(request.command, clock.now(), log.endOffset)
      if (outcome.records.length > 0) this.#append(controller, outcome.records)
      for (const { level, message, ...details } of outcome.notes ?? []) logger[level](details, message)
      response = outcome.response
      if (outcome.rest !== undefined) {
        request.command = outcome.rest
        this.#unfinished.add(request)
      } else this.#unfinished.delete(request)
    } catch (error) {
      this.#settle(request, () => request.reject(refusal(error)))
      if (!(error instanceof ApiError || error instanceof RecordBatchTooLargeError)) {
        if (!(error instanceof NotLeaderError)) logger.error({ err: error }, 'a controller command failed')
        // If the command failed between appending and replaying its records, the in-memory state no longer matches the
        // log. Resign, so that the state is rebuilt from the log.
        if (this.#controller === controller && controller.state.offset !== this.#appendedOffset) this.#resign(error)
      }
      return
    }

    this.#arm()
    if (this.#unfinished.has(request)) return
    if (this.#appendedOffset <= this.#committedOffset && !request.untilPublished) {
      this.#settle(request, () => request.resolve(response))
      return
    }

    if (this.#held.size === 0) this.#heldSince = clock.now()
    this.#held.add(request)
    this.#whenDone(request, this.#appendedOffset).then(
      () => this.#settle(request, () => request.resolve(response)),
      () => this.#settle(request, () => request.reject(new ApiError(ErrorCode.NOT_CONTROLLER))),
    )
  }

  async #whenDone(request: Request, offset: number): Promise<void> {
    const { log, published } = this.#parts
    if (offset > this.#committedOffset) await log.whenCommitted(this.#epoch, offset + 1)
    if (!request.untilPublished || request.done) return
    request.publishing = published.beginWait(offset)
    await request.publishing.reached
  }

  /** Appends a command's records and those of its follow-ups, so that the response waits for all of them. */
  #append(controller: Controller, records: readonly MetadataRecord[]): void {
    const { log, clock, logger } = this.#parts
    this.#appendBatches(controller, records)
    for (let next = controller.nextFollowUp(); next !== null; next = controller.nextFollowUp()) {
      const outcome = controller.evaluate(next, clock.now(), log.endOffset)
      this.#appendBatches(controller, outcome.records)
      for (const { level, message, ...details } of outcome.notes ?? []) logger[level](details, message)
    }
  }

  /** Appends records, then replays them. Up to `APPEND_RECORDS_MAX` records share one batch. */
  #appendBatches(controller: Controller, records: readonly MetadataRecord[]): void {
    const { log, clock, logger } = this.#parts
    const notable = notableIn(records, controller.state)
    for (let at = 0; at < records.length; at += APPEND_RECORDS_MAX) {
      const part = records.length <= APPEND_RECORDS_MAX ? records : records.slice(at, at + APPEND_RECORDS_MAX)
      const { lastOffset } = log.append(this.#epoch, part)
      this.#appendedOffset = lastOffset
      const delta = controller.replay(part, lastOffset, this.#epoch, clock.now())
      this.#parts.watcher?.replayed(controller.state, controller.config, delta)
    }
    for (const { type, value } of records) {
      if (type === 'PartitionChangeRecord' && value.leaderRecoveryState === LeaderRecovery.RECOVERING) {
        this.uncleanElections++
      }
    }
    for (const { level, message, ...details } of notable) logger[level](details, message)
  }

  #arm(): void {
    const deadline = this.#controller?.deadline ?? Number.POSITIVE_INFINITY
    // Keep the existing timer if it fires no later than `deadline`. It re-arms itself when it fires.
    if (deadline >= this.#timerAt) return
    this.#timer?.cancel()
    this.#timerAt = deadline
    this.#armedAt = this.#parts.clock.now()
    this.#timer = this.#parts.clock.at(deadline, () => this.#tick())
  }

  #tick(): void {
    const { clock, log, logger } = this.#parts
    const now = clock.now()
    const lateMs = now - Math.max(this.#timerAt, this.#armedAt)
    this.#timer = null
    this.#timerAt = Number.POSITIVE_INFINITY
    const controller = this.#controller
    if (controller === null) return
    const heldMs = this.#held.size > 0 ? now - this.#heldSince : 0
    if (controller.stalled(Math.max(lateMs, heldMs), now)) this.#heldSince = now
    try {
      const task = controller.nextTask(now)
      if (task !== null) {
        const { records, notes = [] } = controller.evaluate(task, now, log.endOffset)
        if (records.length > 0) this.#append(controller, records)
        for (const { level, message, ...details } of notes) logger[level](details, message)
      }
    } catch (error) {
      if (!(error instanceof NotLeaderError)) logger.error({ err: error }, 'a periodic task of the controller failed')
      this.#resign(error)
      return
    }
    for (const request of this.#unfinished) this.#execute(controller, request)
    this.#arm()
  }

  #settle(request: Request, respond: () => void): void {
    if (request.done) return
    request.done = true
    this.#parking.leave(request)
    this.#unfinished.delete(request)
    this.#held.delete(request)
    request.publishing?.cancel()
    respond()
  }

  /** Drops the controller after an error. Also resigns as quorum leader, unless already deposed or closed. */
  #resign(error: unknown): void {
    const epoch = this.#epoch
    this.#drop()
    if (!(error instanceof NotLeaderError) && !this.#closed) this.#parts.log.resign(epoch)
  }

  #giveUp(epoch: number, error: unknown): void {
    if (epoch !== this.#epoch || this.#closed) return
    this.#parts.logger.error({ err: error, epoch }, 'this node cannot become the active controller')
    this.#resign(error)
  }

  #drop(): void {
    this.#epoch = -1
    this.#controller = null
    this.#parts.watcher?.dropped()
    this.#timer?.cancel()
    this.#timer = null
    this.#timerAt = Number.POSITIVE_INFINITY
    for (const request of [...this.#waiting.splice(0), ...this.#unfinished, ...this.#held]) {
      this.#settle(request, () => request.reject(new ApiError(ErrorCode.NOT_CONTROLLER)))
    }
  }
}

function refusal(error: unknown): ApiError {
  if (error instanceof ApiError) return error
  if (error instanceof NotLeaderError) return new ApiError(ErrorCode.NOT_CONTROLLER)
  if (error instanceof RecordBatchTooLargeError) return batchTooLargeError()
  return new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR)
}

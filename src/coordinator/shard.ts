import { strict as assert } from 'node:assert'
import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { BackOff, doubling } from '../base/back-off.js'
import type { Ticket } from '../runtime/machine.js'
import { Mailbox } from '../runtime/mailbox.js'
import type { Clock, Logger, Millis, Timer } from '../runtime/ports.js'
import { TICK_MS } from '../runtime/ticker.js'
import { loadShard, ShardLoadError } from './shard-loader.js'
import type { AppendedTransaction, ShardLog } from './shard-log.js'
import {
  batchBytes,
  recordBytes,
  type ShardEffect,
  type ShardMachine,
  type ShardRecord,
  type TransactionMarker,
  type VerifiedProducer,
} from './shard-machine.js'

/** The properties that all shards of a coordinator share. */
export interface ShardKind<Command, Response, Rec extends ShardRecord> {
  /** The internal topic in which the coordinator stores its state. */
  readonly topic: string
  readonly createMachine: (partition: number, log: ShardLog) => ShardMachine<Command, Response, Rec>
  /** Decodes a record. Returns null for an unknown type, which stays in the log; throws for invalid bytes. */
  readonly decode: (key: Uint8Array | null, value: Uint8Array | null) => Rec | null
  /** How long a response may wait for the shard's earlier writes to be committed (`offsets.commit.timeout.ms`). */
  readonly commitTimeoutMs: Millis
  /** While this returns true, responses wait beyond that time. */
  readonly postponesTimeouts?: (() => boolean) | undefined
  /** A heartbeat need not wait for records that it never reads, such as committed offsets. `ignore` selects those. */
  readonly heartbeats?: { readonly isOne: (command: Command) => boolean; readonly ignore: (record: Rec) => boolean }
  /** How much is read at a time while loading (`offsets.load.buffer.size`). */
  readonly loadBytesMax: number
  /** The compression of new batches (`offsets.topic.compression.codec`). */
  readonly compression: CompressionType
  /** The base sequence of non-transactional batches; default -1. Kafka's group coordinator writes 0 instead. */
  readonly baseSequence?: number
  /** The most commands that may wait in one shard. Further commands fail with COORDINATOR_NOT_AVAILABLE. */
  readonly ticketsMax: number
}

export interface ShardPorts {
  readonly clock: Clock
  readonly logger: Logger
  /** Queues the loading of a partition. Only a few partitions are loaded at the same time. */
  readonly queueLoad: (load: () => Promise<void>) => void
}

/**
 * - loading: the log is being replayed, or will be after a failure. Commands fail with COORDINATOR_LOAD_IN_PROGRESS.
 * - active: the shard accepts commands.
 * - failed: the log cannot be replayed. Commands fail with NOT_COORDINATOR.
 * - closed: this broker no longer leads the partition. Commands fail with NOT_COORDINATOR.
 */
export type ShardState = 'loading' | 'active' | 'failed' | 'closed'

type ShardRequest<Command> =
  | { readonly ticket: Ticket; readonly command: Command }
  | { readonly ticket: Ticket; readonly marker: TransactionMarker; readonly onCommitted: () => void }

interface Waiter<Response> {
  readonly resolve: (response: Response) => void
  readonly reject: (error: ApiError) => void
}

/** A response that waits until all records before `endOffset` are committed. */
interface HeldResponse<Response> {
  readonly endOffset: number
  readonly deadline: Millis
  readonly ticket: Ticket
  readonly respond: (waiter: Waiter<Response>) => void
}

/** The most commands that may wait for the shard to be loaded. */
const AFTER_LOAD_MAX = 1000
const BACK_OFF = doubling(100, 10_000)
/** How long appends must lack replicas to be a warning. An ISR is small for a moment when a cluster starts or stops. */
const SMALL_ISR_MS: Millis = 5000

/**
 * Drives the state machine of one coordinator partition: loads the log, passes commands to the machine, appends its
 * records and sends its responses. Only `#turn` and `#activate` call the machine's `step`, and never re-entrantly.
 */
export class Shard<Command, Response, Rec extends ShardRecord> {
  readonly partition: number
  readonly #kind: ShardKind<Command, Response, Rec>
  readonly #ports: ShardPorts
  readonly #log: ShardLog
  readonly #logger: Logger
  #state: ShardState = 'loading'
  #machine: ShardMachine<Command, Response, Rec> | null = null
  /** Increases whenever the state machine is discarded, so that its pending callbacks can tell they are stale. */
  #incarnation = 0
  readonly #backOff = new BackOff(BACK_OFF)

  #lastTicket: Ticket = 0
  readonly #waiting = new Map<Ticket, Waiter<Response>>()
  #mailbox: Mailbox<ShardRequest<Command>> | null = null
  #afterLoad: { readonly command: Command; readonly waiter: Waiter<Response> }[] = []
  /** While the shard is active, fires at the state machine's next deadline. After a failure, triggers the reload. */
  #timer: { readonly at: Millis; readonly timer: Timer } | null = null

  /** The records that the machine has applied but that are not in the log yet, and the size of their batch. */
  #batch: Rec[] = []
  #batchBytes = 0
  /** The offset of the next record. */
  #nextOffset = 0
  #committedOffset = 0
  /** The offset after the last record that a heartbeat may read. */
  #heartbeatEnd = 0
  #held: HeldResponse<Response>[] = []
  #heldTimer: Timer | null = null
  /** When an append first failed with NOT_ENOUGH_REPLICAS; null if one has succeeded since. */
  #lacksReplicasSince: Millis | null = null

  constructor(partition: number, log: ShardLog, kind: ShardKind<Command, Response, Rec>, ports: ShardPorts) {
    this.partition = partition
    this.#log = log
    this.#kind = kind
    this.#ports = ports
    this.#logger = ports.logger.child({ topic: kind.topic, partition })
    this.#load()
  }

  get state(): ShardState {
    return this.#state
  }

  /** The machine, or null unless the shard is active. Callers must not change it. */
  get machine(): ShardMachine<Command, Response, Rec> | null {
    return this.#state === 'active' ? this.#machine : null
  }

  get log(): ShardLog {
    return this.#log
  }

  /** Submits a command. Resolves with the response of the machine; rejects with ApiError. */
  submit(command: Command): Promise<Response> {
    const refusal = this.#refusal()
    if (refusal !== null) return Promise.reject(new ApiError(refusal))
    return new Promise((resolve, reject) => this.#enqueue(command, { resolve, reject }))
  }

  #enqueue(command: Command, waiter: Waiter<Response>): void {
    this.#post({ ticket: ++this.#lastTicket, command }, waiter)
  }

  #post(request: ShardRequest<Command>, waiter: Waiter<Response>): void {
    this.#waiting.set(request.ticket, waiter)
    assert(this.#mailbox?.post(request), 'the mailbox has room for every command that may wait')
  }

  /**
   * Ends a transaction in this partition: appends the marker after the commands that were submitted before. Resolves
   * when it is committed; rejects with ApiError.
   */
  writeMarker(marker: TransactionMarker): Promise<void> {
    const refusal = this.#refusal()
    if (refusal !== null) return Promise.reject(new ApiError(refusal))
    return new Promise((resolve, reject) => {
      const onCommitted = () => resolve()
      this.#post({ ticket: ++this.#lastTicket, marker, onCommitted }, { resolve: onCommitted, reject })
    })
  }

  /** Like `submit`, but waits while the shard is loading. Rejects if too many commands wait. */
  submitWhenLoaded(command: Command): Promise<Response> {
    if (this.#state !== 'loading') return this.submit(command)
    if (this.#afterLoad.length >= AFTER_LOAD_MAX) {
      return Promise.reject(new ApiError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS))
    }
    return new Promise((resolve, reject) => this.#afterLoad.push({ command, waiter: { resolve, reject } }))
  }

  /** Closes the shard when this broker stops leading the partition. Waiting commands fail with NOT_COORDINATOR. */
  close(): void {
    if (this.#state === 'closed') return
    this.#drop(ErrorCode.NOT_COORDINATOR)
    this.#state = 'closed'
    this.#dismissAfterLoad()
  }

  #dismissAfterLoad(): void {
    for (const { waiter } of this.#afterLoad.splice(0)) waiter.reject(new ApiError(ErrorCode.NOT_COORDINATOR))
  }

  #refusal(): ErrorCode | null {
    if (this.#state === 'loading') return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    if (this.#state !== 'active') return ErrorCode.NOT_COORDINATOR
    const hasRoom = this.#waiting.size < this.#kind.ticketsMax && this.#log.isFull !== true
    return hasRoom ? null : ErrorCode.COORDINATOR_NOT_AVAILABLE
  }

  // Loading

  #load(): void {
    const incarnation = this.#incarnation
    const machine = this.#kind.createMachine(this.partition, this.#log)
    this.#machine = machine
    // An empty partition has nothing to replay, so it can become active at once.
    if (this.#log.startOffset === this.#log.endOffset && this.#log.mayStartEarlier !== true && this.#isPrepared()) {
      this.#activate(machine)
      return
    }
    this.#ports.queueLoad(async () => {
      if (incarnation !== this.#incarnation) return
      try {
        await this.#replayLog(machine, incarnation)
      } catch (error) {
        if (incarnation === this.#incarnation) this.#loadFailed(error as Error)
      }
    })
  }

  #isPrepared(): boolean {
    const preparing = this.#log.prepare?.() ?? null
    // Ignore a failure here. `#replayLog` calls `prepare` again and gets the same error.
    preparing?.catch(() => {})
    return preparing === null
  }

  async #replayLog(machine: ShardMachine<Command, Response, Rec>, incarnation: number): Promise<void> {
    const { clock } = this.#ports
    const began = clock.now()
    // Let the caller finish applying its change of leadership before the log is read.
    await Promise.resolve()
    const preparing = this.#log.prepare?.() ?? null
    if (preparing !== null) await preparing
    const summary = await loadShard({
      log: this.#log,
      target: machine,
      decode: this.#kind.decode,
      bytesMax: this.#kind.loadBytesMax,
      clock,
      isAbandoned: () => incarnation !== this.#incarnation,
    })
    if (incarnation !== this.#incarnation) return
    const fields = { ...summary, milliseconds: Math.round(clock.now() - began) }
    this.#logger.debug(fields, 'loaded the partition')
    if (summary.unknown > 0) {
      const text = 'ignored records of unknown types; they stay in the log'
      this.#logger.warn(fields, text)
    }
    this.#activate(machine)
  }

  #activate(machine: ShardMachine<Command, Response, Rec>): void {
    this.#state = 'active'
    this.#nextOffset = this.#log.endOffset
    this.#heartbeatEnd = this.#nextOffset
    this.#committedOffset = this.#log.startOffset
    const { clock } = this.#ports
    this.#mailbox = new Mailbox(clock, this.#kind.ticketsMax + AFTER_LOAD_MAX, requests => this.#turn(requests))
    const effects = machine.step({ type: 'loaded', wallTimeMs: clock.wallTime() }, clock.now())
    this.#awaitCommit()
    this.#carryOut(() => this.#apply(effects))
    if (this.#state !== 'active') return
    for (const { command, waiter } of this.#afterLoad.splice(0)) this.#enqueue(command, waiter)
  }

  #loadFailed(error: Error): void {
    if (error instanceof ShardLoadError) {
      const remedy = 'it stays unavailable until the log is repaired or compacted by a broker that can read it'
      this.#logger.error({ error: error.message }, `cannot load the partition: ${error.message}; ${remedy}`)
      this.#drop(ErrorCode.NOT_COORDINATOR)
      this.#state = 'failed'
      this.#dismissAfterLoad()
      return
    }
    this.#logger.error({ error }, `cannot read the partition, retrying: ${error.message}`)
    this.#dropAndRetry(ErrorCode.NOT_COORDINATOR)
  }

  // Dropping the state

  #dropAndRetry(code: ErrorCode): void {
    this.#drop(code)
    this.#state = 'loading'
    const { clock } = this.#ports
    this.#startTimer(clock.now() + this.#backOff.next(), () => this.#load())
  }

  #drop(code: ErrorCode): void {
    this.#incarnation++
    this.#machine?.close()
    this.#machine = null
    this.#timer?.timer.cancel()
    this.#timer = null
    this.#heldTimer?.cancel()
    this.#heldTimer = null
    this.#mailbox?.close()
    this.#mailbox = null
    this.#batch = []
    this.#held = []
    const waiters = [...this.#waiting.values()]
    this.#waiting.clear()
    for (const { reject } of waiters) reject(new ApiError(code))
  }

  // Turns

  /** Passes commands and due deadlines to the machine. */
  #turn(requests: readonly ShardRequest<Command>[]): void {
    const { clock } = this.#ports
    const machine = this.#machine!
    const wallTimeMs = clock.wallTime()
    this.#carryOut(() => {
      for (const request of requests) {
        if ('marker' in request) {
          this.#appendMarker(request.ticket, request.marker, request.onCommitted)
          continue
        }
        const { ticket, command } = request
        const effects = machine.step({ type: 'command', ticket, command, wallTimeMs }, clock.now())
        this.#apply(effects, ticket, this.#kind.heartbeats?.isOne(command))
      }
      const now = clock.now()
      if (machine.deadline <= now) this.#apply(machine.step({ type: 'tick', wallTimeMs }, now))
    })
  }

  /** Runs `work`, flushes the records that it produced, and resets the timer. A failed append reloads the shard. */
  #carryOut(work: () => void): void {
    const incarnation = this.#incarnation
    try {
      work()
      this.#flush()
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      // The shard may be closed by now, because a failed write takes its log directory offline at once.
      if (incarnation !== this.#incarnation) return
      const code = error.code
      const text = `cannot append to the partition (${errorName(code)}): reloading its state from the log`
      this.#logger[this.#noteFailure(code)]({ error: error.message, code: errorName(code) }, text)
      this.#dropAndRetry(code)
      return
    }
    this.#setTimer()
  }

  /** Records that an append has failed, and returns the level at which to log that. */
  #noteFailure(code: ErrorCode): 'info' | 'warn' {
    if (code !== ErrorCode.NOT_ENOUGH_REPLICAS) return 'warn'
    const now = this.#ports.clock.now()
    this.#lacksReplicasSince ??= now
    return now - this.#lacksReplicasSince < SMALL_ISR_MS ? 'info' : 'warn'
  }

  /** Performs the effects that the state machine returned. `command` identifies the command that caused them. */
  #apply(effects: readonly ShardEffect<Response, Rec>[], command: Ticket | null = null, isHeartbeat = false): void {
    for (const effect of effects) {
      switch (effect.type) {
        case 'append':
          if (effect.producer === undefined) this.#append(effect.records, effect.atomic, effect.isReplayed === true)
          else if (!this.#appendInTransaction(effect.records, effect.producer, command!)) return
          break
        case 'response':
          this.#respond(
            effect.ticket,
            waiter => waiter.resolve(effect.response),
            isHeartbeat && effect.ticket === command,
          )
          break
        case 'refuse':
          this.#respond(effect.ticket, waiter => waiter.reject(new ApiError(effect.error)))
          break
        case 'notify':
          effect.notify()
          break
        case 'log':
          this.#logger[effect.level](effect.fields, effect.message)
      }
    }
  }

  #setTimer(): void {
    const at = this.#machine!.deadline
    if (this.#timer !== null) {
      // If the deadline has moved later, let the timer fire early. That is cheaper than resetting it at every
      // heartbeat.
      if (this.#timer.at <= at) return
      this.#timer.timer.cancel()
      this.#timer = null
    }
    if (at !== Infinity) this.#startTimer(at, () => this.#turn([]))
  }

  #startTimer(at: Millis, onDue: () => void): void {
    const timer = this.#ports.clock.at(at, () => {
      this.#timer = null
      onDue()
    })
    this.#timer = { at, timer }
  }

  // Appending

  #append(records: readonly Rec[], atomic: boolean, isReplayed: boolean): void {
    const bytesMax = this.#log.batchBytesMax
    if (atomic && this.#bytesWith(records) > bytesMax) this.#flush()
    for (const record of records) {
      if (!atomic && this.#bytesWith([record]) > bytesMax) this.#flush()
      this.#batchBytes = this.#bytesWith([record])
      this.#batch.push(record)
      const offset = this.#nextOffset++
      if (this.#kind.heartbeats?.ignore(record) !== true) this.#heartbeatEnd = this.#nextOffset
      if (!isReplayed) this.#machine!.replay(record, { offset, producerId: -1 })
    }
    // Write an oversized batch anyway: the machine has applied the records, and they must be stored atomically.
    if (isReplayed && this.#batchBytes > bytesMax) this.#flush({ isUnlimited: true })
  }

  /** The size of the current batch if these records are added. */
  #bytesWith(records: readonly Rec[]): number {
    if (this.#batch.length === 0) return batchBytes(records)
    let bytes = this.#batchBytes
    for (const [index, record] of records.entries()) bytes += recordBytes(record, this.#batch.length + index)
    return bytes
  }

  /** Appends the current batch. */
  #flush(options?: AppendedTransaction): void {
    if (this.#batch.length === 0) return
    const timestamp = this.#ports.clock.wallTime()
    const records = this.#batch.map(({ key, value }) => ({ timestamp, key, value }))
    this.#batch = []
    const { compression, baseSequence = -1 } = this.#kind
    this.#write(buildBatch({ records, compression, baseSequence }), this.#nextOffset, options)
    this.#awaitCommit()
  }

  /** Appends a batch, and throws unless the log then ends at `endOffset`. */
  #write(batch: Buffer, endOffset: number, transaction?: AppendedTransaction): void {
    const { lastOffset } = this.#log.append(batch, transaction)
    this.#lacksReplicasSince = null
    if (lastOffset + 1 === endOffset) return
    // Something else has written to the partition, so the replayed state differs from the log.
    const text = `the batch ended at offset ${lastOffset}, expected ${endOffset - 1}`
    throw new ApiError(ErrorCode.NOT_COORDINATOR, text)
  }

  /** Appends records as part of a transaction. If the log refuses them, the command fails, and the result is false. */
  #appendInTransaction(records: readonly Rec[], producer: VerifiedProducer, command: Ticket): boolean {
    const { producerId, producerEpoch, guard } = producer
    const timestamp = this.#ports.clock.wallTime()
    const batch = buildBatch({
      records: records.map(({ key, value }) => ({ timestamp, key, value })),
      compression: this.#kind.compression,
      producerId,
      producerEpoch,
      isTransactional: true,
      // Coordinators do not use sequence numbers. Kafka always writes 0 here.
      baseSequence: 0,
    })
    if (!this.#writeOrFail(batch, records.length, command, { guard })) return false
    for (const record of records) this.#machine!.replay(record, { offset: this.#nextOffset++, producerId })
    this.#awaitCommit()
    return true
  }

  /** Appends a transaction marker. Answers the request when the marker is committed, or when the log refuses it. */
  #appendMarker(ticket: Ticket, marker: TransactionMarker, onCommitted: () => void): void {
    const { producerId, producerEpoch, isCommit, coordinatorEpoch, transactionVersion } = marker
    const batch = buildEndTransactionMarker({
      type: isCommit ? 'COMMIT' : 'ABORT',
      coordinatorEpoch,
      producerId,
      producerEpoch,
      timestamp: this.#ports.clock.wallTime(),
    })
    if (!this.#writeOrFail(batch, 1, ticket, { transactionVersion })) return
    this.#nextOffset++
    this.#machine!.replayMarker(producerId, isCommit)
    this.#awaitCommit()
    this.#respond(ticket, onCommitted)
  }

  /**
   * Appends a batch of `count` records. If the log refuses it without writing anything, fails the request `ticket` and
   * returns false. The state machine has not applied the records yet, so it still matches the log and needs no reload.
   */
  #writeOrFail(batch: Buffer, count: number, ticket: Ticket, transaction: AppendedTransaction): boolean {
    this.#flush()
    const { endOffset } = this.#log
    try {
      this.#write(batch, this.#nextOffset + count, transaction)
      return true
    } catch (error) {
      if (!(error instanceof ApiError) || this.#state !== 'active' || this.#log.endOffset !== endOffset) throw error
      this.#deliver(ticket, waiter => waiter.reject(error))
      return false
    }
  }

  #awaitCommit(): void {
    const incarnation = this.#incarnation
    const endOffset = this.#nextOffset
    this.#log.whenCommitted(endOffset, () => {
      if (incarnation !== this.#incarnation || endOffset <= this.#committedOffset) return
      this.#committedOffset = endOffset
      this.#backOff.reset()
      this.#release()
    })
  }

  // Responses

  /**
   * Sends a response once all records appended so far are committed. So clients never see state that a failover could
   * undo, such as a consumer offset that later moves back. A heartbeat waits only for the records that it may read.
   */
  #respond(ticket: Ticket, respond: (waiter: Waiter<Response>) => void, isHeartbeat = false): void {
    if ((isHeartbeat ? this.#heartbeatEnd : this.#nextOffset) <= this.#committedOffset) {
      this.#deliver(ticket, respond)
      return
    }
    const deadline = this.#ports.clock.now() + this.#kind.commitTimeoutMs
    this.#held.push({ endOffset: this.#nextOffset, deadline, ticket, respond })
    if (this.#heldTimer === null) this.#watchHeld()
  }

  #deliver(ticket: Ticket, respond: (waiter: Waiter<Response>) => void): void {
    const waiter = this.#waiting.get(ticket)
    assert(waiter !== undefined, `ticket ${ticket} has two responses`)
    this.#waiting.delete(ticket)
    respond(waiter)
  }

  /** Sends the responses whose records are committed. */
  #release(): void {
    let count = 0
    for (const held of this.#held) {
      if (held.endOffset > this.#committedOffset) break
      count++
      this.#deliver(held.ticket, held.respond)
    }
    this.#held.splice(0, count)
    this.#watchHeld()
  }

  /** Sets the timer that fails responses whose records are not committed in time. The records may still commit. */
  #watchHeld(notBefore: Millis = 0): void {
    this.#heldTimer?.cancel()
    this.#heldTimer = null
    const first = this.#held[0]
    if (first === undefined) return
    this.#heldTimer = this.#ports.clock.at(Math.max(first.deadline, notBefore), () => {
      const now = this.#ports.clock.now()
      if (this.#log.awaitsOwnDisk === true || this.#kind.postponesTimeouts?.() === true)
        return this.#watchHeld(now + TICK_MS)
      const late = this.#held.findIndex(held => held.deadline > now)
      for (const { ticket } of this.#held.splice(0, late === -1 ? this.#held.length : late)) {
        this.#deliver(ticket, waiter => waiter.reject(new ApiError(ErrorCode.REQUEST_TIMED_OUT)))
      }
      this.#heldTimer = null
      this.#watchHeld()
    })
  }
}

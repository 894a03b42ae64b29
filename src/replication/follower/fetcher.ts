import { AssertionError } from 'node:assert'
import { ErrorCode, errorName, ProtocolError } from '#protocol/errors.js'
import { LogError } from '#storage/log-error.js'
import type { PeerNetwork } from '../../peers/reachability.js'
import type { BufferPool } from '../../runtime/buffer-pool.js'
import type { Address } from '../../runtime/host-addresses.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { Turn } from '../../runtime/turn.js'
import type { Hooks, RemoteTarget } from '../hooks.js'
import { expectCurrentLeader } from '../invariants.js'
import { hasMissedTombstones } from '../partition/deletion-notes.js'
import type { Partition } from '../partition/partition.js'
import type { TopicIndex } from '../partition/topic-index.js'
import type { ReplicationConfig } from '../replication-config.js'
import type { ReplicationQuota } from '../replication-quota.js'
import {
  type ApplyFailure,
  type FetchedPart,
  type FetcherEffect,
  type FetcherEvent,
  FetcherMachine,
} from './fetcher-machine.js'
import { appendFetched } from './follower-log.js'
import type { FollowerPartition } from './follower-partition.js'
import type { FollowerFetchState } from './follower-replica.js'
import type { SessionRequest } from './follower-session.js'
import { decodeFollowerFetch, encodeFollowerFetch, readCorrelationId } from './follower-wire.js'
import { LeaderConnection } from './leader-connection.js'
import type { OffsetLookup } from './reset.js'
import { type EncodedLookup, encodeLookup } from './reset-wire.js'

export interface FetcherParts {
  readonly nodeId: number
  readonly network: PeerNetwork
  readonly clock: Clock
  readonly logger: Logger
  readonly turn: Turn
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  readonly config: ReplicationConfig
  readonly quota: ReplicationQuota
  readonly topics: TopicIndex
  /** The epoch of this broker's registration. It is -1 before the registration, and then nothing is fetched. */
  readonly brokerEpoch: () => number
  /** API versions that all brokers support, according to the metadata.version. */
  readonly versions: () => { readonly fetch: number; readonly listOffsets: number }
  readonly hooks: Hooks
}

/** The first ListOffsets version that supports the "earliest pending upload" lookup. */
const PENDING_UPLOAD_FROM = 11
/** The timeout for connecting to the leader. */
const CONNECT_MS_MAX: Millis = 3000
/** How often a fetcher checks whether this broker has registered and received a broker epoch. */
const UNREGISTERED_MS: Millis = 20

/** Fetch errors that only an operator can fix, mapped to the advice to log. */
const LASTING_ERRORS: ReadonlyMap<number, string> = new Map([
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, 'the principal of this broker needs CLUSTER_ACTION on the cluster'],
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED, 'the principal of this broker needs CLUSTER_ACTION on the cluster'],
])
const NO_STORE =
  'the records are in tiered storage, and this broker has no object store. Set remote.log.storage.system.enable=true ' +
  'and remote.log.storage.url as on the leader'

type Request =
  | { readonly api: 'fetch'; readonly correlationId: number }
  | {
      readonly api: 'question'
      readonly correlationId: number
      readonly state: FollowerFetchState
      readonly decode: EncodedLookup['decode']
    }

type Change = Extract<FetcherEffect, { readonly type: 'append' | 'truncate' | 'restart' }>

/** A mutable `applied` event, which collects the outcomes of the log changes in one step. */
interface Outcomes {
  readonly type: 'applied'
  readonly failures: ApplyFailure[]
  readonly syncing: FollowerFetchState[]
  readonly writing: FollowerFetchState[]
  readonly deferred: FollowerFetchState[]
  /** The time of all appends of the step; null before the first. */
  wallTime: Millis | null
}

/** Drives a FetcherMachine: talks to one leader and applies the responses to the local follower logs. */
export class Fetcher {
  readonly leaderId: number
  /** True if a connection was opened, and the leader has not closed it. It may have been reset, or have timed out. */
  isLeftOpen = false
  readonly #parts: FetcherParts
  readonly #clientId: string
  readonly #machine: FetcherMachine
  readonly #lastingErrors: OnceLog
  #endpoint: Address
  #connection: LeaderConnection | null = null
  #takenReads = 0
  /** Numbers the connection attempts, so that the result of an outdated attempt can be ignored. */
  #attempt = 0
  readonly #requests: Request[] = []
  #correlationId = 0
  #timer: Timer | null = null
  #timerAt: Millis = Infinity
  readonly #events: FetcherEvent[] = []
  #isRunning = false
  #isClosed = false

  constructor(leaderId: number, number: number, endpoint: Address, parts: FetcherParts) {
    this.leaderId = leaderId
    this.#parts = parts
    this.#endpoint = endpoint
    this.#clientId = `broker-${parts.nodeId}-fetcher-${number}`
    this.#lastingErrors = new OnceLog(parts.clock, (fields, message) => parts.logger.warn(fields, message))
    this.#machine = new FetcherMachine({
      backoffMs: () => parts.config.replicaFetchBackoffMs,
      responseMsMax: () => parts.config.replicaSocketTimeoutMs,
      isThrottling: now => parts.quota.isExceeded(now),
      skipsUploaded: () =>
        parts.config.followerSkipsUploaded === true && parts.versions().listOffsets >= PENDING_UPLOAD_FROM,
    })
  }

  get size(): number {
    return this.#machine.size
  }

  /** The number of committed records that a replica lacks; -1 if unknown. */
  lagOf(replica: FollowerPartition): number {
    return this.#machine.stateOf(replica)?.lag ?? -1
  }

  hasFailed(replica: FollowerPartition): boolean {
    return this.#machine.stateOf(replica)?.stage === 'failed'
  }

  get endpoint(): Address {
    return this.#endpoint
  }

  /** Returns whether the leader has sent any bytes since the last call. */
  takeHasRead(): boolean {
    const before = this.#takenReads
    this.#takenReads = this.#connection?.reads ?? 0
    return this.#takenReads > before
  }

  /** Handles an event. Events that arrive meanwhile are handled afterwards. */
  run(event: FetcherEvent): void {
    if (this.#isClosed) return
    if (this.#isRunning) return void this.#events.push(event)
    this.#isRunning = true
    this.#step(event)
    while (this.#events.length > 0) this.#step(this.#events.shift()!)
    this.#isRunning = false
    this.#watch()
  }

  moveTo(endpoint: Address): void {
    if (endpoint.host === this.#endpoint.host && endpoint.port === this.#endpoint.port) return
    this.#endpoint = endpoint
    this.run({ type: 'moved' })
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#timer = null
    this.#disconnect()
  }

  #step(event: FetcherEvent): void {
    const { clock } = this.#parts
    const effects = this.#machine.step(event, clock.now())
    let applied: Outcomes | null = null
    for (const effect of effects) {
      if (effect.type === 'append' || effect.type === 'truncate' || effect.type === 'restart') {
        applied ??= { type: 'applied', failures: [], syncing: [], writing: [], deferred: [], wallTime: null }
        this.#change(effect, applied)
      } else this.#perform(effect)
    }
    // Handle `applied` before the queued events, so that the next fetch is sent at once.
    if (applied !== null && !this.#isClosed) this.#step(applied)
  }

  #perform(effect: FetcherEffect): void {
    switch (effect.type) {
      case 'connect':
        this.#connect()
        break
      case 'disconnect':
        this.#disconnect()
        break
      case 'fetch':
        this.#fetch(effect.request, effect.waitMsMax)
        break
      case 'sync':
        this.#sync(effect.state)
        break
      case 'ask':
        this.#ask(effect.state, effect.question)
        break
      case 'restore':
        void this.#restore(effect.state, effect.target)
        break
      case 'timedOut':
        this.#reportFailure(
          `it did not respond to a fetch within ${effect.waitedMs} ms`,
          this.#parts.clock.now() - effect.waitedMs,
        )
        break
      case 'log': {
        const { state, message, code } = effect
        const fields = { leader: this.leaderId, partition: state?.replica.name, code: errorName(code) }
        // OFFSET_MOVED_TO_TIERED_STORAGE needs an operator if this broker has no object store. If it has one, the error
        // goes away as soon as its metadata shows that the topic is tiered.
        const hasNoStore = code === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE && this.#parts.hooks.tier === null
        const why = hasNoStore ? NO_STORE : LASTING_ERRORS.get(code)
        if (why === undefined) this.#parts.logger.debug(fields, message)
        else this.#lastingErrors.warn(fields, `cannot fetch from broker ${this.leaderId}: ${why} (${fields.code})`)
      }
    }
  }

  #change(effect: Change, outcomes: Outcomes): void {
    const { state } = effect
    if (state.isOver) return
    const { partition } = state.replica as FollowerPartition
    const { logger, hooks } = this.#parts
    expectCurrentLeader(partition, this.leaderId, state.leaderEpoch)

    try {
      const preparing = prepareChange(effect, partition)
      if (preparing !== null) {
        outcomes.deferred.push(state)
        this.#continueAfter(state, preparing)
        return
      }

      switch (effect.type) {
        case 'append':
          this.#append(effect.state, effect.part, outcomes)
          break
        case 'truncate':
          this.#truncate(state, effect.offset, outcomes)
          break
        case 'restart': {
          const { start } = effect
          const [offset, why] =
            typeof start === 'number'
              ? [start, 'the log ends before the log start offset of the leader']
              : [start.offset, 'the log continues behind the records in tiered storage']
          logger.info({ partition: partition.name, offset }, `deleting all records: ${why}`)
          partition.restartAt(start, hooks.repair.causeToKeep(partition, { type: 'restart' }))
          this.#awaitWritten(state, outcomes)
        }
      }
    } catch (error) {
      if (error instanceof AssertionError) throw error
      const code = error instanceof LogError ? error.code : null
      // An offset that goes backwards may be a damaged base offset, which an Ottla leader repairs.
      const mayBeRepaired = code === 'UNEXPECTED_APPEND_OFFSET' && partition.isLeaderAccounting
      const isCorrupt = code === 'CORRUPT_MESSAGE' || code === 'INVALID_RECORD' || mayBeRepaired
      // A failed log directory was already logged when it went offline.
      if (code !== 'KAFKA_STORAGE_ERROR')
        logger.error({ err: error, partition: partition.name }, 'a follower cannot apply the response of its leader')
      if (isCorrupt || code === 'UNEXPECTED_APPEND_OFFSET') hooks.repair.onBadBatches(partition)
      outcomes.failures.push({ state, kind: isCorrupt ? 'corrupt' : 'broken' })
    }
  }

  #append(state: FollowerFetchState, part: FetchedPart, outcomes: Outcomes): void {
    const { clock, quota, hooks } = this.#parts
    const { partition, isThrottled } = state.replica as FollowerPartition
    const { log } = partition
    const endOffset = log.logEndOffset
    if (isThrottled && part.records !== null) quota.record(part.records.length, clock.now())
    const { deletionNotes: notes, logStartOffset } = part
    const isOutdated = notes !== undefined && hasMissedTombstones(partition, notes, logStartOffset)
    if (isOutdated && hooks.repair.onMissedTombstones(partition)) part = { ...part, records: null }
    if (state.expectsRecords) outcomes.wallTime ??= clock.wallTime()
    const needsSync = appendFetched(partition, state.leaderEpoch, part, outcomes.wallTime ?? 0, hooks.repair)
    if (log.logEndOffset !== endOffset) state.hasAppended = true
    if (needsSync) {
      outcomes.syncing.push(state)
      this.#continueAfter(state, log.makeDurable())
    } else if (log.logEndOffset !== endOffset) this.#awaitWritten(state, outcomes)
    // The response has records, but none was appended. A leader always sends the first batch whole, so that batch must
    // have a damaged length or leader epoch.
    else if (part.records !== null && part.records.length > 0) hooks.repair.onBadBatches(partition)
  }

  #truncate(state: FollowerFetchState, offset: number, outcomes: Outcomes): void {
    const { logger, hooks } = this.#parts
    const { partition } = state.replica as FollowerPartition
    if (offset < partition.log.logEndOffset) {
      const fields = { partition: partition.name, from: partition.log.logEndOffset, to: offset }
      logger.info(fields, `truncating to offset ${offset}: the leader's log diverges`)
    }
    // The leader tells us to truncate, although we have already appended batches from it in its current epoch. That
    // happens only if one of those batches had a damaged leader epoch.
    if (state.hasAppended) hooks.repair.onBadBatches(partition)
    const cause = hooks.repair.causeToKeep(partition, { type: 'truncation', offset })
    partition.truncateTo(offset, cause)
    // Wait until the truncated records have left the log files. The follower must not join the ISR before that.
    if (cause !== null) this.#awaitWritten(state, outcomes)
  }

  /** Delays the replica's next fetch until its writes finish, because the fetch offset acknowledges those records. */
  #awaitWritten(state: FollowerFetchState, outcomes: Outcomes): void {
    const { log } = (state.replica as FollowerPartition).partition
    if (log.isWritten) return
    outcomes.writing.push(state)
    this.#continueAfter(state, log.whenWritten())
  }

  #sync(state: FollowerFetchState): void {
    const { log } = (state.replica as FollowerPartition).partition
    const stored = log.needsSync ? log.makeDurable() : log.whenWritten()
    this.#continueAfter(state, log.areEpochsLoaded ? stored : Promise.all([stored, log.prepareEpochs()]))
  }

  #continueAfter(state: FollowerFetchState, wait: Promise<unknown>): void {
    const { partition } = state.replica as FollowerPartition
    const { log } = partition
    wait.then(
      () => this.run({ type: 'synced', state, succeeded: true }),
      // A failed sync counts as a success if the log was replaced by its copy in another directory. The copy has the
      // same records, synced if necessary.
      () => this.run({ type: 'synced', state, succeeded: partition.log !== log }),
    )
  }

  #connect(): void {
    const { network, clock } = this.#parts
    const attempt = ++this.#attempt
    if (this.#parts.brokerEpoch() < 0) {
      clock.at(clock.now() + UNREGISTERED_MS, () => {
        if (attempt === this.#attempt) this.#connect()
      })
      return
    }

    const { host, port } = this.#endpoint
    const beganAt = clock.now()
    network.connect({ host, port, timeoutMs: CONNECT_MS_MAX }).then(
      transport => {
        if (attempt !== this.#attempt || this.#isClosed) {
          transport.destroy()
          return
        }

        const { turn, pool, budget } = this.#parts
        this.#connection = new LeaderConnection(transport, {
          turn,
          pool,
          budget,
          onFrame: (buffer, start, end) => this.#onFrame(buffer, start, end),
          onClosed: why => this.#onClosed(attempt, why, clock.now()),
        })
        this.#takenReads = 0
        this.isLeftOpen = true
        network.silence?.watch(this.#connection, { host, port, clientId: this.#clientId })
        this.run({ type: 'connected' })
      },
      error => this.#onClosed(attempt, (error as Error).message, beganAt),
    )
  }

  #onClosed(attempt: number, why: string, beganAt: Millis): void {
    if (attempt !== this.#attempt || this.#isClosed) return
    this.#disconnect()
    this.#reportFailure(why, beganAt)
    this.run({ type: 'disconnected' })
  }

  #reportFailure(why: string, beganAt: Millis): void {
    this.#parts.logger.debug({ leader: this.leaderId, why }, 'no connection to the leader')
    this.#parts.network.reachability?.failed(this.#endpoint, why, beganAt)
  }

  #disconnect(): void {
    this.#attempt++
    if (this.#connection?.isClosedByLeader === true) this.isLeftOpen = false
    this.#connection?.close()
    this.#connection = null
    this.#requests.length = 0
  }

  #fetch(request: SessionRequest, waitMsMax: Millis): void {
    const { config, nodeId, brokerEpoch } = this.#parts
    const correlationId = this.#correlationId++
    const terms = {
      version: this.#parts.versions().fetch,
      correlationId,
      clientId: this.#clientId,
      replicaId: nodeId,
      replicaEpoch: brokerEpoch(),
      maxWaitMs: Math.min(config.replicaFetchWaitMsMax, waitMsMax),
      minBytes: config.replicaFetchBytesMin,
      maxBytes: config.replicaFetchResponseBytesMax,
      partitionMaxBytes: config.replicaFetchBytesMax,
    }
    this.#requests.push({ api: 'fetch', correlationId })
    this.#connection?.send([encodeFollowerFetch(terms, request)])
  }

  #ask(state: FollowerFetchState, question: OffsetLookup): void {
    const { nodeId, config, versions } = this.#parts
    const { topic, index } = (state.replica as FollowerPartition).partition
    const correlationId = this.#correlationId++
    const { request, decode } = encodeLookup(question, {
      listOffsetsVersion: versions().listOffsets,
      correlationId,
      clientId: this.#clientId,
      replicaId: nodeId,
      timeoutMs: config.replicaSocketTimeoutMs,
      topic: topic.name,
      partition: index,
      currentLeaderEpoch: state.leaderEpoch,
    })
    this.#requests.push({ api: 'question', correlationId, state, decode })
    this.#connection?.send(request)
  }

  /** Loads the leader epochs and producer state with which a replica skips remote records. Others keep fetching. */
  async #restore(state: FollowerFetchState, target: RemoteTarget): Promise<void> {
    const { partition } = state.replica as FollowerPartition
    const isOver = (): boolean => state.isOver || this.#isClosed
    const { tier } = this.#parts.hooks
    const finding = tier?.findBeginning(partition, target, isOver) ?? Promise.reject(new Error(NO_STORE))
    const beginning = await finding.catch((error: Error) => {
      const fields = { leader: this.leaderId, partition: partition.name, offset: target.offset }
      const text = `cannot continue ${partition.name} behind its records in tiered storage; retrying: ${error.message}`
      if (!isOver()) this.#lastingErrors.warn(fields, text)
      return null
    })
    if (!isOver()) this.run({ type: 'restored', state, beginning })
  }

  #onFrame(buffer: Buffer, start: number, end: number): void {
    // There is usually one request, and `pop` is much cheaper.
    const request = this.#requests.length === 1 ? this.#requests.pop() : this.#requests.shift()
    try {
      if (request === undefined || readCorrelationId(buffer, start, end) !== request.correlationId) {
        this.#refuse('unexpected correlation id')
        return
      }
      if (request.api === 'fetch') {
        const response = decodeFollowerFetch(buffer, start, end, this.#parts.topics)
        this.#parts.network.reachability?.responded(this.#endpoint)
        this.run({ type: 'response', response })
      } else this.run({ type: 'offset', state: request.state, found: request.decode(buffer.subarray(start, end)) })
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      this.#refuse(error.message)
    }
  }

  #refuse(why: string): void {
    this.#parts.logger.warn({ leader: this.leaderId, why }, 'malformed response from the leader; reconnecting')
    this.#reportFailure(why, this.#parts.clock.now())
    this.#disconnect()
    this.run({ type: 'disconnected' })
  }

  /** Arms the timer for the next deadline. Keeps a timer that fires sooner, to avoid resetting it on every fetch. */
  #watch(): void {
    const { deadline } = this.#machine
    if (this.#isClosed || deadline >= this.#timerAt) return
    this.#timer?.cancel()
    this.#timerAt = deadline
    this.#timer = this.#parts.clock.at(deadline, () => {
      this.#timer = null
      this.#timerAt = Infinity
      if (this.#machine.deadline <= this.#parts.clock.now()) this.run({ type: 'tick' })
      else this.#watch()
    })
  }
}

/** Returns a promise if the change must wait for a disk read or for room in the write queue, otherwise null. */
function prepareChange(change: Change, partition: Partition): Promise<unknown> | null {
  const { log } = partition
  switch (change.type) {
    case 'append':
      if (change.part.records === null || change.part.records.length === 0) return null
      return log.io.isFull ? log.io.whenRoom() : log.prepare()
    case 'truncate':
      // Never postpone this for a log without leader epochs. A postponed truncation relies on the next fetch to report
      // the divergence again, and the leader cannot detect one without epochs.
      return log.latestEpoch === -1 ? null : partition.prepareTruncation(change.offset)
    case 'restart':
      return log.prepareEpochs()
  }
}

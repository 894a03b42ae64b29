import { ErrorCode } from '#protocol/errors.js'
import type { DescribeQuorumRequest, DescribeQuorumResponse } from '#protocol/messages/describe-quorum.js'
import type { OpenDirectory } from '#protocol/ottla/open-directories-tag.js'
import { LINK_REPORT_TAG, LINK_SCOPE_TAG } from '#protocol/ottla/voter-links-tag.js'
import { readIfPresent } from '#storage/disk.js'
import type { Pace } from '#storage/integrity/segment-reading.js'
import { readBootstrapRecords } from '../metadata/format/bootstrap-records.js'
import {
  type AppendedRange,
  describeLeader,
  type LeaderAndEpoch,
  type MetadataLog,
  type MetadataLogListener,
  NotLeaderError,
  type SnapshotSource,
} from '../metadata/metadata-log.js'
import type { MetadataRecord } from '../metadata/record.js'
import type { VoterSet } from '../metadata/voters.js'
import type { Ticket } from '../runtime/machine.js'
import { OnceLog } from '../runtime/once-log.js'
import { atAfterPendingInput, pauseUntil } from '../runtime/pause.js'
import type { Clock, Logger, Millis, Random, Timer } from '../runtime/ports.js'
import { VoterAddresses } from './addresses/voter-addresses.js'
import { HistoryGuard } from './history/history-guard.js'
import { causeToKeepLog, OwnHistory } from './history/own-history.js'
import { AppendBuffer } from './log/append-buffer.js'
import { CommitFeed } from './log/commit-feed.js'
import { CommitWaiters } from './log/commit-waiters.js'
import { DiskWatch } from './log/disk-watch.js'
import { RaftLogWriter } from './log/log-writer.js'
import { encodeQuorumState, quorumStateName } from './log/quorum-state.js'
import { logQueries, type RaftLog } from './log/raft-log.js'
import { Raft } from './machine/raft.js'
import type { InboundCall, LeaderPlace, OutboundResult } from './machine/raft-calls.js'
import type { RaftConfig } from './machine/raft-config.js'
import type { RaftEffect, RaftEvent } from './machine/raft-events.js'
import { failureOf, type RaftChannel } from './network/channel.js'
import { Outbox } from './network/outbox.js'
import { Refusals } from './network/refusals.js'
import { ResponseBytes } from './network/response-bytes.js'
import { DamagedRecordsError } from './network/wire-calls.js'
import { type Ask, answerDescribeQuorum, type ResultWithBytes } from './network/wire-requests.js'
import { recoverMetadata, storedRecords } from './recover.js'
import { ABSTAINS_NAME } from './repair/folder-check.js'
import { MetadataScrubber } from './repair/metadata-scrubber.js'
import { SnapshotReceiver } from './snapshots/snapshot-receiver.js'
import type { SnapshotStore } from './snapshots/snapshot-store.js'
import { SnapshotGenerator, type SnapshotLimits } from './snapshots/snapshotter.js'

const ABSTAINS_TEXT =
  'this controller has lost metadata or its vote, and does not vote until it has caught up with a leader. Start the ' +
  'other voters. If all run and still elect no leader, run `ottla recover-quorum`. ' +
  'See "A lost quorum" in docs/operate/quorum.md.'

export interface RaftDriverOptions {
  readonly config: RaftConfig
  readonly clusterId: string
  readonly log: RaftLog
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly channel: RaftChannel
  /** `controller.quorum.append.linger.ms`. With 0, appends are written at the end of the current event loop turn. */
  readonly lingerMs: Millis
  readonly snapshotLimits: SnapshotLimits
  /** The node fetches no more metadata while this many bytes wait to be written. */
  readonly unwrittenBytesMax: number
  /** The damage that `repairFolder` found in the metadata folder at startup, or null. */
  readonly damageAtStart?: string | null
  /** Called once when the metadata log cannot be written or read any more. The node must stop. */
  readonly onFault: (error: Error) => void
}

/**
 * Runs the raft machine on a real log. The driver performs the machine's effects in order, feeds the results back, and
 * delivers committed records to the listeners. Each fdatasync covers everything appended during the previous sync.
 *
 * Unless the I/O mode is inline, writes go through the directory's queue. The machine continues at once, and the outbox
 * holds back each message until any earlier vote, truncation or snapshot is on disk. Listeners need no such delay: they
 * get only committed records, and learn that this node leads only after it has committed a record in its epoch.
 */
export class RaftDriver implements MetadataLog {
  readonly guard: HistoryGuard
  readonly scrubber: MetadataScrubber
  /** The latest timestamp at the end of the metadata log when it was opened. Null if the log had no records. */
  readonly lastRunMs: number | null
  readonly #options: RaftDriverOptions
  readonly #raft: Raft
  readonly #snapshots: SnapshotStore
  readonly #feed: CommitFeed
  readonly #writer: RaftLogWriter
  readonly #receiver: SnapshotReceiver
  readonly #snapshotter: SnapshotGenerator
  readonly #bytes: ResponseBytes
  readonly #watch: DiskWatch
  readonly #outbox = new Outbox()
  readonly #addresses: VoterAddresses
  readonly #history: OwnHistory
  readonly #buffer = new AppendBuffer()
  readonly #waiting = new Map<Ticket, (result: ResultWithBytes) => void>()
  readonly #waiters = new CommitWaiters()
  readonly #refusals = new Refusals()
  readonly #warnings: OnceLog
  /** The content of `quorum-state`; null while there is no such file. */
  #election: Buffer | null
  #queue: RaftEvent[] = []
  #isStepping = false
  #nextTicket: Ticket = 1
  /** Counts truncations and installed snapshots, so that a pending read can tell that its records were replaced. */
  #cuts = 0
  #lastHeardLeader: { readonly nodeId: number; readonly at: Millis } | null = null
  #timer: Timer | null = null
  #timerDeadline: Millis = Infinity
  #flushTimer: Timer | null = null
  #isFlushDue = false
  #onShutdown: (() => void) | null = null
  #state: 'new' | 'running' | 'closing' | 'closed' | 'faulty' = 'new'

  /** Reads the state on disk. Throws MetadataStartError if it is inconsistent. Call `start` to join the quorum. */
  constructor(options: RaftDriverOptions) {
    const { config, log, logger, clock, random } = options
    this.#options = options
    const context = { clusterId: options.clusterId, listenerName: config.listenerName }

    const { snapshots, newest, start, history } = recoverMetadata(log, logger)
    this.#snapshots = snapshots
    this.#election = readIfPresent(log.io.disk, `${log.directoryPath}/${quorumStateName}`)
    const lastSegment = log.segments.findLast(({ size }) => size > 0)
    this.lastRunMs = lastSegment?.maxTimestamp ?? newest?.lastContainedLogTimestamp ?? null
    this.#raft = new Raft(config, logQueries(log, snapshots), start, bound => random.below(bound))

    this.#history = new OwnHistory(log.io.disk, log.directoryPath, { ...history, nodeId: config.nodeId })
    this.guard = new HistoryGuard({ ...options, context, own: this.#history, raft: this.#raft, fail: this.#fail })
    this.#addresses = new VoterAddresses({
      ...options,
      context,
      guard: this.guard,
      raft: this.#raft,
      ask: call => this.#ask(call),
    })

    this.#feed = new CommitFeed(log, snapshots, newest, {
      onBatch: batch => {
        this.#history.committed(batch)
        this.#snapshotter.noteCommitted(batch)
      },
      onLoaded: resume => this.#resumeFeed(resume),
    })

    const limits = { stallMs: config.fetchTimeoutMs / 4, unwrittenBytesMax: options.unwrittenBytesMax }
    this.#watch = new DiskWatch(log, clock, limits, state => this.#post({ type: 'disk', state }))
    this.#writer = new RaftLogWriter(log, this.#feed, clock, this.#watch, this.#history)
    this.#receiver = new SnapshotReceiver(log, snapshots, logger)
    this.#warnings = new OnceLog(clock, (fields, message) => logger.warn(fields, message))

    this.scrubber = new MetadataScrubber({
      ...options,
      snapshots,
      replaceLog: rewrites => this.#snapshotter.replaceLog(rewrites),
      onUnreadable: offset => {
        // No follower can fetch past an unreadable batch, so this leader could never commit it. Let another voter lead.
        if (offset >= this.highWatermark && !this.#raft.isOnlyVoter) this.resign(this.#raft.epoch)
      },
    })
    this.#bytes = new ResponseBytes(log, snapshots, this.scrubber, logger)

    this.#snapshotter = new SnapshotGenerator({
      clock,
      logger,
      log,
      snapshots,
      limits: options.snapshotLimits,
      quorumAt: endOffset => this.#raft.quorumAt(endOffset),
      highWatermark: () => this.#raft.highWatermark,
      deliveredOffset: () => this.#feed.deliveredOffset,
      onWritten: snapshot => this.#history.snapshotWritten(snapshot),
      onCleaned: () => this.#post({ type: 'logCleaned' }),
    })
  }

  /** Joins the quorum. If this node is the only voter, it is the leader when this method returns. */
  start(): void {
    // Do not start if a listener has failed on the initial state. `onFault` has already reported that.
    if (this.#state === 'faulty') return
    if (this.#state !== 'new') throw new Error('the raft driver was already started')
    this.#state = 'running'
    this.#guarded(() => {
      // The previous process may have been killed after it had renamed `quorum-state`, but before it had synced that.
      const { io, directoryPath } = this.#options.log
      if (this.#election !== null && !this.#raft.isOnlyVoter) io.disk.syncDirectory(directoryPath)
      // Startup may also have repaired files. Send no messages until all of that is written.
      this.#holdUntilWritten()
    })
    this.guard.announceRecovery()
    const { damageAtStart, logger } = this.#options
    if (this.#raft.abstains) logger.warn({ nodeId: this.nodeId }, ABSTAINS_TEXT)
    if (damageAtStart != null) {
      const ignore = (): void => {}
      const onCaughtUp = (): void => this.scrubber.noteRepaired(damageAtStart)
      this.register({ onSnapshot: ignore, onCommitted: ignore, onLeaderChange: ignore, onCaughtUp })
    }
    this.#post({ type: 'start' })
  }

  // MetadataLog

  get nodeId(): number {
    return this.#options.config.nodeId
  }

  get leader(): LeaderAndEpoch {
    return this.#feed.leader
  }

  /** The current leader, which listeners may not know yet. `address` is its controller listener; null if unknown. */
  get leaderPlace(): LeaderPlace {
    const { leaderId, epoch, leaderAddress: address } = this.#raft
    return { leaderId, epoch, address: address && this.#addresses.routes.resolve(leaderId, address) }
  }

  /** The last leader that answered a fetch, and the `Clock.now()` time of that response; null if none has. */
  get lastHeardLeader(): { readonly nodeId: number; readonly at: Millis } | null {
    return this.#lastHeardLeader
  }

  /** Whether this node has stopped fetching metadata until its pending writes are complete. */
  get waitsForDisk(): boolean {
    return this.#raft.waitsForDisk
  }

  /** Whether most voters refuse connections. Nothing can be committed until some of them are back. */
  get isMajorityGone(): boolean {
    return this.#refusals.isMajorityGone(this.#raft.voters)
  }

  /** The timestamp of the first record of the metadata log. Null if it is uncommitted, or unknown to this node. */
  get foundedMs(): number | null {
    const { spans, committedOffset } = this.#history.current
    const [first] = spans
    return first?.startOffset === 0 && first.isFromStart && committedOffset > 0 ? first.timeMs : null
  }

  get highWatermark(): number {
    return this.#raft.highWatermark
  }

  get endOffset(): number {
    return this.#raft.endOffset + this.#buffer.recordCount
  }

  get voters(): VoterSet {
    return this.#raft.voters
  }

  get kraftVersion(): number {
    return this.#raft.kraftVersion
  }

  append(epoch: number, records: readonly MetadataRecord[]): AppendedRange {
    if (records.length === 0) throw new RangeError('append without records')
    if (this.#state !== 'running' || !this.#raft.isLeaderOf(epoch)) {
      throw new NotLeaderError(`node ${this.nodeId} does not lead the metadata quorum in epoch ${epoch}`)
    }
    const baseOffset = this.endOffset
    this.#buffer.add(epoch, records)
    this.#scheduleFlush()
    return { baseOffset, lastOffset: baseOffset + records.length - 1 }
  }

  whenCommitted(epoch: number, offset: number): Promise<void> {
    if (offset <= this.#feed.deliveredOffset) return Promise.resolve()
    if (this.#state !== 'running' || !this.#raft.isLeaderOf(epoch)) return Promise.reject(this.#notLeader(epoch))
    return this.#waiters.wait(epoch, offset)
  }

  resign(epoch: number): void {
    this.#post({ type: 'resign', epoch })
  }

  register(listener: MetadataLogListener): void {
    this.#guarded(() => this.#feed.register(listener))
  }

  bootstrapRecords(): MetadataRecord[] {
    const { io, directoryPath } = this.#options.log
    return readBootstrapRecords(io.disk, directoryPath)
  }

  storedRecords(): Iterable<MetadataRecord> {
    return storedRecords(this.#options.log, this.#snapshots)
  }

  setSnapshotSource(source: SnapshotSource): void {
    this.#snapshotter.setSource(source)
  }

  takeSnapshot(): Promise<void> {
    return this.#snapshotter.take()
  }

  /**
   * Checks `quorum-state`, the snapshots and the log off the event loop, and repairs any damage. The repairs are listed
   * in `scrubber.repairs`.
   */
  async scrub(pace?: Pace): Promise<void> {
    if (this.#state !== 'running') return
    const { log, logger } = this.#options
    const [election, path] = [this.#election, `${log.directoryPath}/${quorumStateName}`]
    await log.whenWritten()
    const found = await this.scrubber.read(path, { position: 0, length: (election?.length ?? 0) + 1 })
    if (this.#state === 'running' && election !== null && election === this.#election && !election.equals(found)) {
      const reason = `${path} is missing or has changed`
      logger.warn({ reason }, 'found damage in the metadata log')
      this.#guarded(() => this.#writeElection(election))
      this.scrubber.noteRepaired(reason)
    }
    await this.scrubber.scrub(pace)
  }

  // Requests from other nodes

  /**
   * Passes a request to the machine. The promise never rejects while the driver is running. `onGone` receives a cancel
   * function, which the caller can invoke when it no longer needs the response.
   */
  ask(call: InboundCall, onGone?: (giveUp: () => void) => void): Promise<ResultWithBytes> {
    if (call.api === 'updateVoter') return this.#addresses.checks.update(call)
    if (call.api === 'fetch') void this.#addresses.checks.updateOwn()
    return this.#ask(call, onGone)
  }

  #ask(call: InboundCall, onGone?: (giveUp: () => void) => void): Promise<ResultWithBytes> {
    if (this.#state !== 'running') return Promise.reject(new NotLeaderError('the node is stopping'))
    this.#refusals.heard(call)
    const ticket = this.#nextTicket++
    const result = new Promise<ResultWithBytes>(resolve => this.#waiting.set(ticket, resolve))
    onGone?.(() => {
      if (this.#waiting.delete(ticket)) this.#post({ type: 'cancel', ticket })
    })
    this.#post({ type: 'call', ticket, call })
    return result
  }

  /** Returns a function that calls `ask`. Each call uses `onGone` to cancel itself if its requester goes away. */
  asker(onGone?: (giveUp: () => void) => void): Ask {
    return call => this.ask(call, onGone)
  }

  /** Answers DescribeQuorum. If the request asks for it, also reports which voters can reach each other. */
  describeQuorum(request: DescribeQuorumRequest): Promise<DescribeQuorumResponse> {
    const describe = () => answerDescribeQuorum(this.asker(), request, time => this.wallTimeOf(time))
    const scope = LINK_SCOPE_TAG.read(request)
    if (scope === null) return describe().then(response => ({ ...response, ...this.guard.describeFields(request) }))
    return this.#addresses
      .report(scope)
      .then(async report => ({ ...(await describe()), ...LINK_REPORT_TAG.write(report) }))
  }

  surveyDirectories(voters: readonly number[]): Promise<OpenDirectory[]> {
    return this.#addresses.surveyDirectories(voters)
  }

  /** Converts a `Clock.now()` time to milliseconds since 1970. */
  wallTimeOf(time: Millis): number {
    const { clock } = this.#options
    return Math.round(clock.wallTime() - (clock.now() - time))
  }

  /** Writes buffered records, resigns leadership and stops. The log stays open; its directory closes it. */
  async close(): Promise<void> {
    if (this.#state === 'closing' || this.#state === 'closed') return
    if (this.#state === 'running') {
      this.#flush()
      this.scrubber.close()
      // Await the snapshot only after resigning, so that a stalled disk cannot delay the resignation.
      const snapshotEnded = this.#snapshotter.close()
      await this.#drain()
      await new Promise<void>(resolve => {
        this.#onShutdown = resolve
        this.#post({ type: 'shutdown' })
        // Do not wait if the driver has stopped meanwhile because of a disk failure.
        if (this.#state !== 'running') resolve()
      })
      await snapshotEnded
      if (this.#state === 'running') {
        this.#state = 'closing'
        await this.#syncLog()
      }
    }
    this.#stop('closed', new NotLeaderError('the node is stopping'))
  }

  /** Stops immediately, like a crash. */
  abandon(): void {
    this.#stop('closed', new NotLeaderError('the node has stopped'))
  }

  /** Waits a short time until the records that this leader appended are committed. */
  async #drain(): Promise<void> {
    const { epoch, endOffset } = this.#raft
    if (!this.#raft.isLeaderOf(epoch) || this.#feed.deliveredOffset >= endOffset || this.isMajorityGone) return
    const { clock, config } = this.#options
    await pauseUntil(clock, clock.now() + config.shutdownMsMax, this.whenCommitted(epoch, endOffset))
  }

  #stop(state: 'closed' | 'faulty', reason: Error): void {
    this.#state = state
    this.#timer?.cancel()
    this.#flushTimer?.cancel()
    this.#watch.close()
    this.guard.close()
    this.scrubber.close()
    void this.#snapshotter.close()
    try {
      this.#history.close()
      this.#receiver.discard()
    } catch (error) {
      // Only log the error, because the next start removes the incomplete snapshot.
      this.#options.logger.debug({ error: String(error) }, 'cannot delete an incomplete snapshot')
    }
    this.#options.channel.close()
    this.#waiters.lost(
      () => true,
      () => reason,
    )
    this.#onShutdown?.()
  }

  // Appends

  #scheduleFlush(): void {
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    const { clock, lingerMs } = this.#options
    if (lingerMs <= 0) clock.soon(() => this.#flush())
    else this.#flushTimer = clock.at(clock.now() + lingerMs, () => this.#flush())
  }

  /** Appends the buffered records. If this node no longer leads, the records are dropped. */
  #flush(): void {
    if (this.#buffer.recordCount === 0 || this.#state !== 'running') return
    this.#post(null)
  }

  // The machine

  /** Passes an event to the machine, or queues it if the machine is busy. A null event just flushes appends. */
  #post(event: RaftEvent | null): void {
    if (this.#state === 'closed' || this.#state === 'faulty') return
    if (event !== null) this.#queue.push(event)
    if (this.#isStepping) return
    this.#guarded(() => {
      this.#isStepping = true
      for (;;) {
        this.#stepAppends()
        const next = this.#queue.shift()
        if (next === undefined) break
        this.#step(next)
      }
      this.#isStepping = false
      this.#arm()
    })
  }

  /** Passes buffered appends to the machine before other events, because their offsets are already assigned. */
  #stepAppends(): void {
    if (this.#buffer.recordCount === 0) return
    this.#isFlushDue = false
    for (const batch of this.#buffer.take()) {
      const { epoch, records } = batch
      if (!this.#raft.isLeaderOf(epoch)) continue
      this.#step({ type: 'append', epoch, recordCount: records.length, handle: batch })
    }
  }

  #step(event: RaftEvent): void {
    for (const effect of this.#raft.step(event, this.#options.clock.now())) {
      if (this.#state === 'faulty' || this.#state === 'closed') return
      this.#perform(effect)
    }
    this.#noteLeaderHighWatermark()
  }

  #noteLeaderHighWatermark(): void {
    const { leaderHighWatermark } = this.#raft
    if (leaderHighWatermark >= 0) this.#feed.noteLeaderHighWatermark(leaderHighWatermark)
  }

  /** Resumes the delivery of committed records after a read. Events that listeners post meanwhile are queued. */
  #resumeFeed(resume: () => void): void {
    this.#whileRunning(() => {
      this.#isStepping = true
      resume()
      this.#waiters.committed(this.#feed.deliveredOffset)
      this.#noteLeaderHighWatermark()
      this.#isStepping = false
      this.#post(null)
    })
  }

  #arm(): void {
    const { deadline } = this.#raft
    if (deadline === this.#timerDeadline && this.#timer !== null) return
    this.#timer?.cancel()
    this.#timer = null
    this.#timerDeadline = deadline
    if (deadline === Infinity) return
    this.#timer = atAfterPendingInput(this.#options.clock, deadline, () => {
      this.#timer = null
      this.#post({ type: 'tick' })
    })
  }

  /** Runs `work`. If it throws, stops the node, because the raft state machine may no longer match the log on disk. */
  #guarded(work: () => void): void {
    try {
      work()
    } catch (error) {
      if (this.#state === 'faulty' || this.#state === 'closed') return
      const fault = error instanceof Error ? error : new Error(String(error))
      this.#stop('faulty', fault)
      this.#options.onFault(fault)
    }
  }

  /** Runs a callback after a disk operation, unless the driver has stopped in the meantime. */
  #whileRunning(work: () => void): void {
    if (this.#state !== 'faulty' && this.#state !== 'closed') this.#guarded(work)
  }

  readonly #fail = (error: unknown): void =>
    this.#guarded(() => {
      throw error
    })

  /** Holds back all later messages until the queued writes, including their syncs, are complete. */
  #holdUntilWritten(): void {
    const { log } = this.#options
    if (log.isWritten) return
    const release = this.#outbox.hold()
    const written = log.whenWritten()
    written.then(() => this.#whileRunning(release), this.#fail)
    this.#watch.watch(written)
  }

  #perform(effect: RaftEffect): void {
    const { log, logger } = this.#options
    switch (effect.type) {
      case 'persistElection':
        this.#writeElection(Buffer.from(encodeQuorumState(effect.state, this.#raft.kraftVersion, this.#raft.voters)))
        break
      case 'call':
        this.#call(effect)
        break
      case 'response':
        this.#response(effect.ticket, effect.response)
        break
      case 'append':
        this.#writer.append(effect)
        break
      case 'appendControl':
        this.#writer.appendControl(effect)
        break
      case 'appendFetched':
        this.#writer.appendFetched(effect, this.#raft.epoch)
        break
      case 'truncate':
        this.#cuts++
        this.#writer.truncate(effect, this.#raft.highWatermark < 0)
        this.#holdUntilWritten()
        break
      case 'sync':
        this.#sync(effect.token)
        break
      case 'highWatermark':
        this.#feed.advance(effect.offset)
        this.#waiters.committed(this.#feed.deliveredOffset)
        break
      case 'leaderChanged':
        this.#leaderChanged(effect)
        break
      case 'writeSnapshot':
        this.#receiver.write(effect.id, effect.position, effect.handle as Buffer)
        this.#watch.noteAppend((effect.handle as Buffer).length)
        break
      case 'installSnapshot':
        this.#install(effect.id)
        break
      case 'caughtUp':
        log.io.disk.remove(`${log.directoryPath}/${ABSTAINS_NAME}`)
        log.io.disk.syncDirectory(log.directoryPath)
        logger.info({ nodeId: this.nodeId }, 'this controller has caught up with the quorum, and votes again')
        break
      case 'warn':
        logger.warn({ nodeId: this.nodeId }, `metadata quorum: ${effect.message}`)
        break
      case 'shutdownReady':
        this.#onShutdown?.()
        break
    }
  }

  #writeElection(content: Buffer): void {
    const { io, directoryPath } = this.#options.log
    this.#election = content
    io.disk.replaceFile(`${directoryPath}/${quorumStateName}`, content)
    this.#holdUntilWritten()
  }

  #call(effect: Extract<RaftEffect, { type: 'call' }>): void {
    const { call, correlationId } = effect
    const send = (): void => this.#send(effect)
    // A voter's fetch acknowledges records, so it must wait for pending disk writes. A fetch from a broker, or one
    // without a replica id, does not count towards the high watermark and is sent at once.
    const isFetch = call.api === 'fetch' || call.api === 'fetchSnapshot'
    if (isFetch && (call.replica.id < 0 || !this.#options.config.isController)) send()
    else this.#outbox.add(send, () => this.#raft.awaits(correlationId))
  }

  #send({ nodeId, address, call, correlationId }: Extract<RaftEffect, { type: 'call' }>): void {
    const isAwaited = (): boolean => this.#raft.awaits(correlationId)
    this.#addresses.send(nodeId, address, call, isAwaited).then(
      response => {
        this.#refusals.called(nodeId, false)
        if (response.api === 'fetch' && response.error === ErrorCode.NONE) {
          this.#lastHeardLeader = { nodeId: response.leaderId, at: this.#options.clock.now() }
        }
        const post = (): void => this.#post({ type: 'response', correlationId, response })
        const loading = response.api === 'fetch' ? this.#writer.prepareTruncation(response.diverging) : null
        if (loading === null) post()
        else loading.then(post, this.#fail)
      },
      (error: unknown) => {
        this.#options.logger.debug({ nodeId, ...address, error: String(error) }, `no response to ${call.api}`)
        if (error instanceof DamagedRecordsError)
          this.#warnings.warn({ nodeId }, `metadata quorum: refused a response of node ${nodeId}: ${error.message}`)
        const failure = failureOf(error)
        this.#refusals.called(nodeId, failure === 'refused')
        this.#post({ type: 'callFailed', correlationId, failure })
      },
    )
  }

  #response(ticket: Ticket, response: OutboundResult): void {
    const cuts = this.#cuts
    const respond = (bytes: Buffer): void => {
      this.#waiting.get(ticket)?.({ response, bytes })
      this.#waiting.delete(ticket)
    }
    const send = (): void => {
      const bytes = this.#bytes.of(response, () => cuts !== this.#cuts)
      if (bytes instanceof Promise) bytes.then(respond, this.#fail)
      else respond(bytes)
    }
    if (this.#waiting.has(ticket)) this.#outbox.add(send, () => this.#waiting.has(ticket))
  }

  /** Syncs the log, and then records its end in `quorum-synced`. */
  #syncLog(): Promise<void> {
    const { log } = this.#options
    const [cuts, endOffset] = [this.#cuts, log.logEndOffset]
    const epoch = endOffset > log.logStartOffset ? log.epochOf(endOffset - 1) : -1
    return log.sync().then(() => {
      if (cuts === this.#cuts && epoch > 0) this.#whileRunning(() => this.#history.synced({ endOffset, epoch }))
    })
  }

  #sync(token: number): void {
    const synced = this.#syncLog()
    // Report the sync through the outbox, which waits for `quorum-state` to be written. Otherwise a sole voter could
    // commit records before its own election is on disk.
    const report = (): void => this.#post({ type: 'synced', token })
    synced.then(() => this.#outbox.add(report, () => true), this.#fail)
    this.#watch.watch(synced)
  }

  #leaderChanged({ leaderId, epoch, epochStartOffset }: Extract<RaftEffect, { type: 'leaderChanged' }>): void {
    const { logger } = this.#options
    // Do not report that a node which is shutting down has lost leadership.
    if (this.#onShutdown === null) {
      logger.info({ nodeId: this.nodeId, leaderId, epoch }, describeLeader(this.nodeId, leaderId, epoch))
    }
    this.#feed.setLeader({ leaderId, epoch }, epochStartOffset)
    this.#waiters.lost(
      lostIn => !this.#raft.isLeaderOf(lostIn),
      lostIn => this.#notLeader(lostIn),
    )
  }

  #notLeader(epoch: number): NotLeaderError {
    return new NotLeaderError(`node ${this.nodeId} does not lead the metadata quorum in epoch ${epoch} any more`)
  }

  #install(id: { readonly endOffset: number; readonly epoch: number }): void {
    this.#cuts++
    const snapshot = this.#receiver.install(id, checked => {
      const { log, clock } = this.#options
      const cause = causeToKeepLog(this.#history.current, this.guard.leader)
      if (cause !== null) log.setAllAside({ ...cause, timeMs: clock.wallTime() })
      this.#history.installing(checked, this.guard.leader)
    })
    // Put the result at the front of the event queue, so that the machine does not continue with the old log.
    if (snapshot === null) {
      this.#queue.unshift({ type: 'snapshotRejected', id })
    } else {
      this.#holdUntilWritten()
      this.#feed.installed(snapshot)
      this.#snapshotter.noteInstalled(id.endOffset)
      this.#queue.unshift({ type: 'snapshotInstalled', id, changes: snapshot.changes })
    }
  }
}

import type { MetadataImage } from '../metadata/image.js'
import { findLineageId } from '../metadata/registration/integrity-feature.js'
import { pauseUntil } from '../runtime/pause.js'
import type { Clock, Logger, Millis, Timer } from '../runtime/ports.js'
import { askPeer, type Peers } from './ask-peer.js'

export interface ClusterClockParts {
  readonly nodeId: number
  readonly clock: Clock
  readonly logger: Logger
  readonly peers: Peers
  /** `clock.skew.max.ms`. */
  readonly skewMsMax: Millis
  /** The latest timestamp that the metadata log had before this start, or null if it had none. */
  readonly lastRunMs: Millis | null
}

/** The pause between two comparisons of the clocks, and the shorter one while our clock is not the one in use. */
const POLL_MS: Millis = 30_000
const SKEWED_POLL_MS: Millis = 1000
/** A smaller change of our offset may be only a delay between the readings of the two clocks. */
const JUMP_MS_MIN: Millis = 100
const ASKED_MAX = 4
const ANSWER_MS_MAX: Millis = 2000
/** How long a broker waits for a first answer before it falls back on `lastRunMs`. */
const ALONE_MS: Millis = 30_000
const LOG_MS: Millis = 300_000

/**
 * A wall clock that is checked against the other brokers' clocks, so that one wrong clock deletes nothing early.
 *
 * Data expires by the second latest clock, or by the middle one of five. Timestamps come from the same clock, unless
 * there are only two clocks and they disagree. Timestamps then come from the later one, because a timestamp that is too
 * old would make its record expire early.
 *
 * Each clock is kept as an *offset*: its wall time minus our monotonic time. So the result of a comparison stays valid
 * while the other brokers are down, and can stand in for a missing clock. And we notice a jump of our own clock as soon
 * as we read it. Whether the clock went wrong or the machine slept, its old and its new time count as two clocks until
 * another broker answers.
 *
 * A broker trusts its own clock if the cluster has no other broker that supports this comparison.
 */
export class ClusterClock {
  /** The clock to use in place of the machine's. */
  readonly port: Clock
  /** How far our clock is ahead of the other brokers' at the last comparison. */
  skewMs: Millis = 0
  readonly #parts: ClusterClockParts
  /** The running peers. Null if the cluster has no peers at all, not even stopped ones. */
  #peerIds: readonly number[] | null = []
  /** The offset of this machine's clock. */
  #own: Millis
  /** The offsets for timestamps and for expiry. The first is never below the second. */
  #stamping: Millis
  #expiry: Millis = -Infinity
  /** The last offset that served both purposes, which means that one wrong clock cannot have caused it. */
  #confirmed: Millis | null = null
  /** The second clock of a broker that starts while its peers are down. It lags by the time that we were down. */
  #lastRun: { readonly offset: Millis; readonly usableAt: Millis } | null
  /** Counts the comparisons. Only the answers to the last one are used. */
  #round = 0
  #timer: Timer | null = null
  #loggedAt: Millis = -Infinity
  #isClosed = false

  constructor(parts: ClusterClockParts) {
    const { clock, lastRunMs } = parts
    const [now, at, soon] = [clock.now.bind(clock), clock.at.bind(clock), clock.soon.bind(clock)]
    this.#parts = parts
    this.#stamping = this.#own = clock.wallTime() - now()
    this.#lastRun = { offset: (lastRunMs ?? clock.wallTime()) - now(), usableAt: now() + ALONE_MS }
    this.port = { now, at, soon, wallTime: () => this.#wallTime() }
  }

  /** Answers another broker's request for our time. */
  describe(): { readonly wallTime: Millis; readonly confirmedTime: Millis } {
    const used = this.#wallTime()
    return { wallTime: this.#parts.clock.wallTime(), confirmedTime: this.#stamping === this.#expiry ? used : -1 }
  }

  /** Returns the current time for decisions about expiry, or -Infinity while no second clock is known. */
  expiryTime(): Millis {
    const wallTime = this.#wallTime()
    return this.#peerIds === null ? wallTime : Math.min(wallTime, Math.floor(this.#parts.clock.now() + this.#expiry))
  }

  /** How far the time for expiry is behind the time for timestamps. */
  get expiryLagMs(): Millis {
    return this.#peerIds === null ? 0 : this.#stamping - this.#expiry
  }

  /** How far this machine's clock is ahead of `port`. */
  get machineAheadMs(): Millis {
    return this.#peerIds === null || this.#agree(this.#own, this.#stamping) ? 0 : this.#own - this.#stamping
  }

  /** Updates the list of brokers whose clocks are compared with ours. Call this when the brokers have changed. */
  setBrokers({ cluster, topics }: MetadataImage): void {
    const { nodeId } = this.#parts
    const peers = [...cluster.brokers.values()].filter(broker => broker.id !== nodeId && findLineageId(broker) !== null)
    const ids = peers.filter(({ fenced }) => !fenced).map(({ id }) => id)
    // A fenced broker counts as a peer only if it has replicas. Otherwise it may have left the cluster for good.
    const hasReplicas = ({ id }: { id: number }): boolean =>
      [...topics.all()].some(({ partitions }) => partitions.some(({ replicas }) => replicas.includes(id)))
    const isChanged = String(ids) !== String(this.#peerIds)
    this.#peerIds = ids.length > 0 || peers.some(hasReplicas) ? ids : null
    if (this.#peerIds === null) this.skewMs = 0
    if (isChanged || this.#timer === null) this.#compareAfter(0)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #agree(left: Millis, right: Millis): boolean {
    return Math.abs(left - right) <= this.#parts.skewMsMax
  }

  #wallTime(): Millis {
    const { clock } = this.#parts
    const wallTime = clock.wallTime()
    if (this.#peerIds === null) return wallTime
    const now = clock.now()
    const hasJumped = Math.abs(wallTime - now - this.#own) > Math.max(this.#parts.skewMsMax, JUMP_MS_MIN)
    this.#own = wallTime - now
    if (hasJumped) {
      this.#stamping = Math.max(this.#own, this.#confirmed ?? this.#stamping)
      this.#expiry = Math.min(this.#own, this.#confirmed ?? this.#expiry)
      this.#compareAfter(0)
    }
    return this.#agree(this.#own, this.#stamping) ? wallTime : Math.floor(now + this.#stamping)
  }

  #compareAfter(pauseMs: Millis): void {
    const { clock } = this.#parts
    const round = ++this.#round
    this.#timer?.cancel()
    if (this.#isClosed || this.#peerIds === null) return
    this.#timer = clock.at(clock.now() + pauseMs, () => void this.#compare(round))
  }

  async #compare(round: number): Promise<void> {
    const { clock, peers, skewMsMax } = this.#parts
    // A late answer would make its clock seem to be behind.
    const deadline = clock.now() + Math.min(ANSWER_MS_MAX, skewMsMax)
    const others: Millis[] = []
    let standIn = this.#confirmed
    const isCurrent = (): boolean => {
      // If our clock has jumped, reading it starts another round.
      this.#wallTime()
      return round === this.#round && !this.#isClosed
    }
    const asking = (this.#peerIds ?? []).slice(0, ASKED_MAX).map(async id => {
      const answer = await askPeer(peers, id, { action: 'time' })
      if (answer === null || clock.now() > deadline || !isCurrent()) return
      others.push(answer.wallTime - clock.now())
      if (answer.confirmedTime >= 0) standIn ??= answer.confirmedTime - clock.now()
      // Our timestamps may be wrong now, so do not wait for a broker that hangs.
      if (this.expiryLagMs > 0) this.#choose(others, standIn)
    })
    const answered = Promise.all(asking).then(() => {})
    await pauseUntil(clock, deadline, answered)
    if (!isCurrent()) return

    if (others.length > 0) {
      this.#choose(others, standIn)
      this.#report(others)
    } else if (this.#lastRun !== null && clock.now() >= this.#lastRun.usableAt) {
      this.#stamping = Math.max(this.#own, this.#lastRun.offset)
      this.#expiry = Math.min(this.#own, this.#lastRun.offset)
    }
    this.#compareAfter(this.expiryLagMs === 0 && this.machineAheadMs === 0 ? POLL_MS : SKEWED_POLL_MS)
  }

  /** Chooses the offsets. If only one peer has answered, `standIn` is the third clock. */
  #choose(others: readonly Millis[], standIn: Millis | null): void {
    const clocks = [this.#own, ...others]
    if (clocks.length === 2 && standIn !== null) clocks.push(standIn)
    clocks.sort((left, right) => right - left)
    this.#expiry = clocks[clocks.length < 5 ? 1 : 2]!
    this.#stamping = clocks.length > 2 || this.#agree(clocks[0]!, this.#expiry) ? this.#expiry : clocks[0]!
    if (this.#stamping === this.#expiry) this.#confirmed = this.#expiry
    this.#lastRun = null
  }

  #report(others: readonly Millis[]): void {
    const { clock, logger } = this.#parts
    const skews = others.map(other => this.#own - other).sort((left, right) => Math.abs(left) - Math.abs(right))
    this.skewMs = this.machineAheadMs || skews[0]!
    if (this.expiryLagMs === 0 && this.machineAheadMs === 0) {
      if (this.#loggedAt !== -Infinity) logger.info({}, 'the clock of this node agrees with the other brokers again')
      this.#loggedAt = -Infinity
    } else if (clock.now() - this.#loggedAt >= LOG_MS) {
      this.#loggedAt = clock.now()
      const effect = this.expiryLagMs > 0 ? 'data expires by the earlier clock' : 'this node uses their time'
      const text = `the clock of this node disagrees with the other brokers: ${effect}`
      logger.error({ skewMs: Math.round(this.skewMs) }, text)
    }
  }
}

import type { MetadataImage } from '../../metadata/image.js'
import { findLineageId } from '../../metadata/registration/integrity-feature.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import { askPeer, type Peers } from './peer-tag.js'

export interface ClusterClockParts {
  readonly nodeId: number
  readonly clock: Clock
  readonly logger: Logger
  readonly peers: Peers
  /** `clock.skew.max.ms`. */
  readonly skewMsMax: Millis
}

/**
 * Another broker's clock. Each time is stored as an offset from our monotonic time (see ClusterClock). `own` is the
 * time of that broker's machine. `confirmed` holds the time that the broker uses, or is empty if no comparison has
 * confirmed that time.
 */
interface PeerClock {
  readonly own: Millis
  readonly confirmed: readonly Millis[]
}

/** The pause between two comparisons of the clocks. */
const POLL_MS: Millis = 30_000
/** The pause while our clock is unconfirmed, or contradicted by the other brokers. */
const DOUBTED_POLL_MS: Millis = 1000
const ASKED_MAX = 4
/** How long a comparison waits for answers, so that a broker that hangs does not delay the result. */
const ANSWER_MS_MAX: Millis = 2000
/**
 * The interval at which a problem with the clock is logged. If no other broker answers, the first warning also waits
 * this long.
 */
const LOG_MS: Millis = 300_000

/**
 * A wall clock that is checked against the other brokers' clocks. Without the check, one wrong clock could expire the
 * records of all replicas, or give records timestamps that the other brokers treat as expired.
 *
 * Each clock is stored as an *offset*: its wall time minus our monotonic time. An offset changes only when the clock is
 * set or the machine sleeps. So we notice a jump of our own clock as soon as we read it, and keep using the old offset.
 * A comparison with the other brokers then decides which time we use:
 *
 *   most brokers agree                             their time, even if our own clock differs
 *   no majority, a clock shows our confirmed time  our time, which stays confirmed
 *   no majority, another broker is confirmed       that broker's time
 *   otherwise                                      the latest of all times, and nothing expires by time
 *
 * A broker trusts its own clock if the cluster has no other broker that supports this comparison.
 */
export class ClusterClock {
  /** The clock to use in place of the machine's. */
  readonly port: Clock
  /** How far our clock is ahead of the other brokers' at the last comparison. */
  skewMs: Millis = 0
  readonly #parts: ClusterClockParts
  #peerIds: number[] = []
  #hasPeers = false
  /** The offset of the time that this broker uses. */
  #offset: Millis
  /** The offset of this machine's clock when it was last compared. */
  #ownOffset: Millis
  #isConfirmed = false
  #isOutvoted = false
  #isPolling = false
  #mustRepeat = false
  #timer: Timer | null = null
  #loggedAt: Millis = -Infinity
  #doubtedAt: Millis
  #isClosed = false

  constructor(parts: ClusterClockParts) {
    const { clock } = parts
    this.#parts = parts
    this.#doubtedAt = clock.now()
    this.#offset = this.#ownOffset = clock.wallTime() - clock.now()
    const [now, at, soon] = [clock.now.bind(clock), clock.at.bind(clock), clock.soon.bind(clock)]
    this.port = { now, at, soon, wallTime: () => this.#wallTime() }
  }

  /** Returns this machine's time and the confirmed time (-1 if there is none), for another broker that asks. */
  describe(): { readonly wallTime: Millis; readonly confirmedTime: Millis } {
    return { wallTime: this.#parts.clock.wallTime(), confirmedTime: this.#isConfirmed ? this.#wallTime() : -1 }
  }

  /**
   * Returns the current time for decisions about expiry. While the clock is unconfirmed, returns -Infinity, so that
   * nothing expires.
   */
  expiryTime(): Millis {
    const wallTime = this.#wallTime()
    return this.#isConfirmed || !this.#hasPeers ? wallTime : -Infinity
  }

  #wallTime(): Millis {
    const { clock } = this.#parts
    const wallTime = clock.wallTime()
    if (!this.#hasPeers) return wallTime
    const now = clock.now()
    if (!this.#agree(wallTime - now, this.#ownOffset)) {
      this.#ownOffset = wallTime - now
      if (!this.#isConfirmed && !this.#isOutvoted) this.#offset = Math.max(this.#offset, this.#ownOffset)
      this.#poll()
    }
    return this.#agree(wallTime - now, this.#offset) ? wallTime : Math.floor(now + this.#offset)
  }

  /** Updates the list of brokers whose clocks are compared with ours. Call this when the brokers have changed. */
  setBrokers({ cluster, topics }: MetadataImage): void {
    const { nodeId, clock } = this.#parts
    const peers = [...cluster.brokers.values()].filter(broker => broker.id !== nodeId && findLineageId(broker) !== null)
    if (!this.#hasPeers) this.#offset = this.#ownOffset = clock.wallTime() - clock.now()
    const ids = peers.filter(({ fenced }) => !fenced).map(({ id }) => id)
    // A fenced broker counts as a peer only if it has replicas. Otherwise it may have left the cluster for good.
    const hasReplicas = ({ id }: { id: number }): boolean =>
      [...topics.all()].some(({ partitions }) => partitions.some(({ replicas }) => replicas.includes(id)))
    this.#hasPeers = ids.length > 0 || peers.some(hasReplicas)
    this.#isConfirmed &&= this.#hasPeers
    const isChanged = String(ids) !== String(this.#peerIds)
    this.#peerIds = ids
    if (this.#hasPeers && (this.#timer === null || (isChanged && !this.#isConfirmed))) this.#poll()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #agree(left: Millis, right: Millis): boolean {
    return Math.abs(left - right) <= this.#parts.skewMsMax
  }

  #poll(): void {
    this.#mustRepeat = this.#isPolling
    if (this.#isPolling || this.#isClosed) return
    this.#isPolling = true
    this.#timer?.cancel()
    // Our caller may be in the middle of an append, so ask in a later turn.
    this.#parts.clock.soon(() => void this.#compare())
  }

  async #compare(): Promise<void> {
    const { clock } = this.#parts
    const answers: (PeerClock | null)[] = []
    const asking = this.#peerIds.slice(0, ASKED_MAX).map(async id => {
      const answer = await this.#askOffset(id)
      answers.push(answer)
      // If our clock is unconfirmed, it may be wrong, and records get timestamps while we wait for slow brokers. So
      // adopt another broker's confirmed time as soon as its answer arrives.
      if (!this.#isConfirmed) this.#offset = answer?.confirmed[0] ?? this.#offset
    })
    await pauseUntil(
      clock,
      clock.now() + ANSWER_MS_MAX,
      Promise.all(asking).then(() => {}),
    )
    this.#isPolling = false
    if (this.#isClosed) return
    this.#judge(answers.filter(offset => offset !== null))
    const isSettled = this.#isConfirmed && !this.#isOutvoted
    const pauseMs = this.#mustRepeat ? 0 : isSettled ? POLL_MS : DOUBTED_POLL_MS
    this.#timer = clock.at(clock.now() + pauseMs, () => this.#poll())
  }

  async #askOffset(nodeId: number): Promise<PeerClock | null> {
    const { clock, peers, skewMsMax } = this.#parts
    const askedAt = clock.now()
    const answer = this.#isClosed ? null : await askPeer(peers, nodeId, { action: 'time' })
    const tookMs = clock.now() - askedAt
    if (answer === null || tookMs > skewMsMax) return null
    const offsetOf = (time: Millis): Millis => time - askedAt - tookMs / 2
    return {
      own: offsetOf(answer.wallTime),
      confirmed: answer.confirmedTime < 0 ? [] : [offsetOf(answer.confirmedTime)],
    }
  }

  #judge(peers: readonly PeerClock[]): void {
    const { clock, logger } = this.#parts
    const own = clock.wallTime() - clock.now()
    const others = peers.map(peer => peer.own)
    const all = [own, ...others]
    const votesFor = (offset: Millis): number => all.filter(other => this.#agree(other, offset)).length
    const majority = all.find(offset => votesFor(offset) > Math.max(1, all.length / 2))
    const trusted = majority ?? (this.#isConfirmed ? undefined : peers.flatMap(peer => peer.confirmed)[0])
    const wasSettled = this.#isConfirmed && !this.#isOutvoted
    this.#ownOffset = own
    this.#offset = trusted ?? this.#offset
    const isSupported = all.some(offset => this.#agree(offset, this.#offset))
    this.#isConfirmed = trusted !== undefined || (this.#isConfirmed && isSupported)
    // If no time is confirmed, use the latest time of all clocks. We then never reject a valid timestamp as being in
    // the future, and no other broker treats the timestamps that we assign as expired.
    if (!this.#isConfirmed) this.#offset = Math.max(this.#offset, ...others, this.#isOutvoted ? -Infinity : own)
    this.#isOutvoted = !this.#agree(own, this.#offset) && (this.#isConfirmed || this.#isOutvoted)
    const [nearest] = others.sort((left, right) => Math.abs(left - own) - Math.abs(right - own))
    if (nearest !== undefined) this.skewMs = own - (this.#isOutvoted ? this.#offset : nearest)

    const isSettled = this.#isConfirmed && !this.#isOutvoted
    if (wasSettled) this.#doubtedAt = clock.now()
    if (isSettled && this.#loggedAt !== -Infinity)
      logger.info({}, 'the clock of this node agrees with the other brokers again')
    if (isSettled) this.#loggedAt = -Infinity
    else this.#logDoubt(others.length > 0)
  }

  #logDoubt(hasAnswers: boolean): void {
    const { clock, logger } = this.#parts
    if (clock.now() - (hasAnswers ? this.#loggedAt : Math.max(this.#loggedAt, this.#doubtedAt)) < LOG_MS) return
    this.#loggedAt = clock.now()
    const effect = this.#isConfirmed ? 'this node uses their time' : 'nothing expires by time on this node'
    if (!hasAnswers) logger.warn({}, `no other broker confirms the clock of this node: ${effect}`)
    else {
      const stamping = this.#isConfirmed ? '' : ', so it stamps records with the latest of the clocks'
      const text = `the clock of this node disagrees with the other brokers${stamping}: ${effect}`
      logger.error({ skewMs: Math.round(this.skewMs) }, text)
    }
  }
}

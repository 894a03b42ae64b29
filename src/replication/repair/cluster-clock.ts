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
 * Another broker's clock. `own` is the wall time of that broker's machine. `confirmed` has one element, the time that
 * the broker actually uses, or is empty if the broker has not confirmed that time by comparing clocks. Both times are
 * stored as differences from our monotonic time.
 */
interface PeerClock {
  readonly own: Millis
  readonly confirmed: readonly Millis[]
}

/** The pause between two comparisons of the clocks. */
const POLL_MS: Millis = 30_000
/** The pause between two comparisons while the other brokers have not confirmed our clock, or disagree with it. */
const DOUBTED_POLL_MS: Millis = 1000
const ASKED_MAX = 4
/** How long a comparison waits for answers, so that a broker that hangs does not delay the result. */
const ANSWER_MS_MAX: Millis = 2000
/**
 * How often a lasting problem with the clock is logged. If the problem is only that no other broker answers, we also
 * wait this long before the first warning.
 */
const LOG_MS: Millis = 300_000

/**
 * A wall clock that is checked against the other brokers' clocks. Without the check, one wrong clock could expire the
 * records of all replicas, or give records timestamps that the other brokers treat as expired.
 *
 * Each clock is stored as an *offset*: its wall time minus our monotonic time. An offset changes only when the clock is
 * set or the machine sleeps. So we notice a jump of our own clock as soon as we read it, and keep using the old offset.
 *
 * We then ask the other brokers for their times, and apply the first rule that fits. Rules 1 to 3 *confirm* a time.
 *
 *   1. If most clocks agree, use their time, even if our own clock differs.
 *   2. If our time was confirmed earlier and at least one clock still agrees with it, keep using it.
 *   3. If our time was not confirmed but another broker's time is, use that broker's time.
 *   4. Otherwise use the time that is furthest ahead, and let nothing expire by time.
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
  /** The wall time that this broker uses, minus the monotonic time. */
  #offset: Millis
  /** This machine's wall time minus the monotonic time, as of the last comparison with the other brokers. */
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

  /**
   * Answers another broker's request for our time. `wallTime` is this machine's clock. `confirmedTime` is the time that
   * we use, or -1 if no comparison of clocks has confirmed it.
   */
  describe(): { readonly wallTime: Millis; readonly confirmedTime: Millis } {
    return { wallTime: this.#parts.clock.wallTime(), confirmedTime: this.#isConfirmed ? this.#wallTime() : -1 }
  }

  /**
   * Returns the current time for decisions about expiry. Until a comparison with the other brokers has confirmed our
   * time, it returns -Infinity, so that nothing expires.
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
    // Our caller may be in the middle of an append, so compare the clocks in a later turn of the event loop.
    this.#parts.clock.soon(() => void this.#compare())
  }

  async #compare(): Promise<void> {
    const { clock } = this.#parts
    const answers: (PeerClock | null)[] = []
    const asking = this.#peerIds.slice(0, ASKED_MAX).map(async id => {
      const answer = await this.#askOffset(id)
      answers.push(answer)
      // While our time is unconfirmed, we may be giving records wrong timestamps. So do not wait for all answers: use
      // the time of any broker that reports a confirmed time.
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
    // If we cannot tell which clock is right, use the one that is furthest ahead. We then never reject a valid
    // timestamp as being in the future, and no other broker treats the timestamps that we assign as expired.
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

import type { HealthReport } from '#protocol/ottla/broker-health-tag.js'
import { BackOff, doubling } from '../base/back-off.js'
import { entryOf } from '../base/lists.js'
import { countSilenceTests, OVERDUE_MS } from '../metadata/demotion.js'
import type { Millis } from '../runtime/ports.js'
import { TICK_MS } from '../runtime/ticker.js'

/** Whether replication in one direction has shown a sign of life since the last tick. */
export type Traffic = 'flowing' | 'missing' | 'unused'

export interface PeerSample {
  readonly id: number
  /** The peer's responses to our fetches, and the peer's fetches from us. */
  readonly responses: Traffic
  readonly fetches: Traffic
  /** Whether one of our fetchers has had a connection to the peer that the peer has not closed. */
  readonly isLeftOpen: boolean
  /** Whether transactions wait for the peer. They also use links that carry no replication. */
  readonly isAwaited?: boolean
}

export interface HealthTick {
  readonly type: 'tick'
  /** The other brokers that are not fenced. */
  readonly peers: readonly PeerSample[]
  /** How long records have waited for each broker, this one included. */
  readonly lagMs: ReadonlyMap<number, Millis>
  readonly diskMs: Millis
  readonly isStalled: boolean
  readonly pauseMs: Millis
  /** The id of the demoted broker, or -1. */
  readonly demotedId: number
  readonly timeoutMs: Millis
  /** `broker.session.timeout.ms` */
  readonly sessionMs: Millis
}

/** `deposed` is an answer that says that this broker has lost its partitions, while its own metadata does not. */
export type ProbeOutcome = 'answered' | 'stalled' | 'deposed' | 'refused' | 'failed'

export type HealthEvent =
  | HealthTick
  | { readonly type: 'probed'; readonly id: number; readonly outcome: ProbeOutcome }
  /** Another broker is waiting for somebody, and needs this one as a witness. */
  | { readonly type: 'alerted' }
  /** The controller has answered a heartbeat. */
  | { readonly type: 'renewed' }

export type HealthEffect =
  | { readonly type: 'probe'; readonly id: number; readonly alerts: boolean; readonly isPadded: boolean }
  /** Give up the probe in progress, and its connection. */
  | { readonly type: 'reconnect'; readonly id: number }
  /** Send a heartbeat with the report now. */
  | { readonly type: 'report' }
  /** Make the clients of partitions that can move look up their leaders and coordinators again. */
  | { readonly type: 'dismissClients' }
  | { readonly type: 'standing'; readonly standing: Standing }

/** Whether this broker still has its partitions: certainly not if it is deposed, and perhaps not if it is isolated. */
export type Standing = 'connected' | 'isolated' | 'deposed'

const ALERT_MS: Millis = 1000
/** A peak is remembered for one to two such periods. */
const PEAK_PERIOD_MS: Millis = 2500
/**
 * An isolated broker cannot know whether the others have failed or it is cut off from them. So it keeps serving, but
 * makes its clients reconnect, which lets them find any new leader. The pauses grow, as those of the clients do.
 */
const DISMISSALS = doubling(1000, 10_000)

/** A duration, with its highest value of the last few seconds. */
class Gauge {
  ms: Millis = 0
  #peakMs: Millis = 0
  #earlierPeakMs: Millis = 0

  get peakMs(): Millis {
    return Math.max(this.#peakMs, this.#earlierPeakMs)
  }

  set(ms: Millis, countedMs: Millis): void {
    if (countedMs % PEAK_PERIOD_MS === 0) [this.#earlierPeakMs, this.#peakMs] = [this.#peakMs, 0]
    this.ms = Math.min(Math.round(ms), 2 ** 31 - 1)
    this.#peakMs = Math.max(this.#peakMs, this.ms)
  }
}

class PeerState {
  readonly silence = new Gauge()
  readonly lag = new Gauge()
  /** The time since the last fetch of this follower, or since its last probe. */
  withoutFetchMs: Millis = 0
  /** The state of the last probe. A tick uses up an answer. */
  probe: 'none' | 'pending' | 'answered' = 'none'
  outcome: ProbeOutcome = 'answered'
  /** Whether this broker or the peer is demoted. Their link is then probed at each tick. */
  isSuspect = false
}

/**
 * One broker's view of its peers. It decides when to probe them, when to report to the controller, and when to send
 * clients away. The controller's Judge decides who is sick.
 *
 * Replication itself shows that a link works, so a healthy cluster sends no probes. All times are counted in ticks, and
 * therefore leave out the pauses of this process.
 */
export class PeerHealth {
  standing: Standing = 'connected'
  /** True while this broker reaches nobody, but may still have its session. */
  isUndecided = false
  readonly #dismissals = new BackOff(DISMISSALS)
  readonly #nodeId: number
  readonly #peers = new Map<number, PeerState>()
  readonly #ownLag = new Gauge()
  readonly #disk = new Gauge()
  readonly #pause = new Gauge()
  /** The counted time. The remaining fields are times on this clock. */
  #now: Millis = 0
  #heardAt: Millis = 0
  #alertedAt: Millis = -Infinity
  #renewedAt: Millis = 0
  #dismissAt: Millis = 0
  /** The first and the last of a series of answers that call this broker deposed. */
  #deposedSince: Millis = Infinity
  #deposedAt: Millis = -Infinity

  constructor(nodeId: number) {
    this.#nodeId = nodeId
  }

  /** Whether other brokers may have taken over, or may be about to, without this broker's metadata showing it. */
  get isCutOff(): boolean {
    const isMissed = ({ silence, isSuspect }: PeerState): boolean => silence.ms > OVERDUE_MS && !isSuspect
    return this.standing !== 'connected' || [...this.#peers.values()].some(isMissed)
  }

  get report(): Pick<HealthReport, 'delays' | 'diskMs' | 'pauseMs'> {
    const delayOf = (to: number, kind: string, { ms, peakMs }: Gauge, peakMsMin: Millis) =>
      peakMs < peakMsMin ? [] : [{ to, kind, ms, peakMs }]
    const delays = delayOf(this.#nodeId, 'lag', this.#ownLag, TICK_MS)
    for (const [id, { silence, lag, isSuspect }] of this.#peers) {
      const unusualMs = TICK_MS + (isSuspect ? 0 : OVERDUE_MS)
      delays.push(...delayOf(id, 'silence', silence, unusualMs), ...delayOf(id, 'lag', lag, TICK_MS))
    }
    return { delays, diskMs: this.#disk.peakMs, pauseMs: this.#pause.peakMs }
  }

  /** Whether a peer answers, and has no stalled disk. This is current only while a disk of this broker is stalled. */
  isWell(id: number): boolean {
    const peer = this.#peers.get(id)
    return peer !== undefined && peer.outcome !== 'stalled' && peer.silence.ms <= OVERDUE_MS
  }

  /** Whether a write to a partition that can move would be lost, or could only time out. */
  refusesWrite(needsFollowers: boolean): boolean {
    return this.#deposedSince !== Infinity || (needsFollowers && this.standing === 'isolated')
  }

  step(event: HealthEvent): readonly HealthEffect[] {
    if (event.type === 'tick') return this.#tick(event)
    if (event.type === 'alerted') this.#alertedAt = this.#now
    else if (event.type === 'renewed') this.#renewedAt = this.#now
    else this.#onProbed(event)
    return []
  }

  #onProbed({ id, outcome }: Extract<HealthEvent, { type: 'probed' }>): void {
    const peer = this.#peers.get(id)
    if (peer === undefined) return
    peer.probe = outcome === 'refused' || outcome === 'failed' ? 'none' : 'answered'
    peer.outcome = outcome
    if (outcome !== 'deposed') return
    this.#deposedSince = Math.min(this.#deposedSince, this.#now)
    this.#deposedAt = this.#now
  }

  #tick(tick: HealthTick): HealthEffect[] {
    const { peers, demotedId } = tick
    const now = (this.#now += TICK_MS)
    this.#ownLag.set(tick.lagMs.get(this.#nodeId) ?? 0, now)
    this.#disk.set(tick.diskMs, now)
    this.#pause.set(tick.pauseMs, now)

    // The controller knows of delays around the demoted broker, so they need no witnesses.
    const isSuspect = (id: number): boolean => demotedId === id || demotedId === this.#nodeId
    let alerts = this.#ownLag.ms > OVERDUE_MS && !isSuspect(this.#nodeId)
    for (const sample of peers) {
      const { silence, lag } = this.#measure(sample, tick, isSuspect(sample.id))
      alerts ||= Math.max(silence.ms, lag.ms) > OVERDUE_MS && !isSuspect(sample.id)
    }
    if (this.#peers.size > peers.length) {
      for (const id of this.#peers.keys()) if (!peers.some(peer => peer.id === id)) this.#peers.delete(id)
    }

    const effects = this.#updateStanding(tick)
    for (const [id, peer] of this.#peers) {
      const isTestDue = countSilenceTests(peer.silence.ms) > countSilenceTests(peer.silence.ms - TICK_MS)
      if (isTestDue && peer.probe === 'pending') {
        effects.push({ type: 'reconnect', id })
        peer.probe = 'none'
      }
      const isOverdue = Math.max(peer.silence.ms, peer.withoutFetchMs) >= OVERDUE_MS
      const isDue = alerts || tick.isStalled || peer.isSuspect || isOverdue || this.#deposedSince !== Infinity
      if (!isDue || peer.probe === 'pending') continue
      peer.probe = 'pending'
      peer.withoutFetchMs = 0
      effects.push({ type: 'probe', id, alerts, isPadded: isSuspect(id) })
    }

    if (alerts || demotedId !== -1 || now - this.#alertedAt <= ALERT_MS) effects.push({ type: 'report' })
    return effects
  }

  /**
   * Updates the gauges of one peer. Silence needs both missing traffic and unanswered probes: a broker that takes no
   * new connections is not sick as long as replication goes on over the old ones.
   */
  #measure({ id, responses, fetches, isAwaited }: PeerSample, { lagMs }: HealthTick, isSuspect: boolean): PeerState {
    const peer = entryOf(this.#peers, id, () => new PeerState())
    const isHeard = responses === 'flowing' || peer.probe === 'answered'
    const isMissed = responses === 'missing' || fetches === 'missing' || isAwaited || isSuspect
    peer.isSuspect = isSuspect
    if (isHeard) this.#heardAt = this.#now
    if (peer.probe === 'answered') peer.probe = 'none'
    peer.silence.set(isMissed && !isHeard ? peer.silence.ms + TICK_MS : 0, this.#now)
    peer.lag.set(lagMs.get(id) ?? 0, this.#now)
    peer.withoutFetchMs = fetches === 'missing' ? peer.withoutFetchMs + TICK_MS : 0
    return peer
  }

  #updateStanding(tick: HealthTick): HealthEffect[] {
    if (this.#now - this.#deposedAt > ALERT_MS) this.#deposedSince = Infinity
    const standing = this.#findStanding(tick)
    const effects: HealthEffect[] = []
    if (standing !== this.standing) {
      this.standing = standing
      this.#dismissAt = this.#now
      this.#dismissals.reset()
      effects.push({ type: 'standing', standing })
    }

    const hearsNobody = this.#now - this.#heardAt > OVERDUE_MS
    this.isUndecided = standing === 'connected' && this.isCutOff && hearsNobody && !this.#hasExpired(tick)
    if (standing === 'deposed') effects.push({ type: 'dismissClients' })
    else if (standing === 'isolated' && this.#now >= this.#dismissAt) {
      this.#dismissAt = this.#now + this.#dismissals.next()
      effects.push({ type: 'dismissClients' })
    }
    return effects
  }

  /** If this node was the active controller, its successor dates the session from the last contact between them. */
  #hasExpired({ sessionMs }: HealthTick): boolean {
    return this.#now - Math.max(this.#renewedAt, this.#heardAt) > sessionMs
  }

  #findStanding(tick: HealthTick): Standing {
    const { peers, timeoutMs } = tick
    // Wait for a second answer, because the metadata usually arrives meanwhile. It then names the new leaders.
    if (this.#deposedAt > this.#deposedSince) return 'deposed'
    // Nobody takes the leaderships of a broker that has a session.
    if (!this.#hasExpired(tick)) return 'connected'
    if (this.#now - this.#heardAt < timeoutMs || peers.some(({ fetches }) => fetches === 'flowing')) return 'connected'

    // A peer that has closed our connections and refuses new ones has stopped, and so has not taken over. A firewall
    // may refuse new connections too, but it resets or ignores the old ones.
    const refuses = (id: number): boolean => this.#peers.get(id)!.outcome === 'refused'
    const isFirewalled = peers.some(({ id, isLeftOpen }) => isLeftOpen && refuses(id))
    const running = peers.filter(
      ({ id, isLeftOpen, responses }) => !refuses(id) || (responses === 'unused' ? isFirewalled : isLeftOpen),
    )
    const isIsolated = running.length >= 2 && running.some(({ id }) => this.#peers.get(id)!.silence.ms >= timeoutMs)
    return isIsolated ? 'isolated' : 'connected'
  }
}

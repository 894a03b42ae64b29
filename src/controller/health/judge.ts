import type { HealthReport } from '#protocol/ottla/broker-health-tag.js'
import { type Hold, nextHoldMs } from '../../base/hold.js'
import { countSilenceTests, DELAY_KINDS, type Delay, type Demotion, LASTING_MS } from '../../metadata/demotion.js'
import type { Millis } from '../../runtime/ports.js'
import { TICK_MS } from '../../runtime/ticker.js'

/** What the judge needs to know of the metadata. */
export interface JudgedCluster {
  /** The epochs of the brokers that are unfenced and are not shutting down, by id. */
  readonly active: ReadonlyMap<number, number>
  readonly controllerId: number
  readonly demotion: Demotion | null
  /** `sick.broker.timeout.ms` on the controller. */
  readonly timeoutMs: Millis
}

export type Verdict = { readonly type: 'demote'; readonly demotion: Demotion } | { readonly type: 'readmit' }

/** An older report proves nothing about the present. While anybody waits, brokers report several times a second. */
const FRESH_MS: Millis = 1500
/** A wait of this length is unusual, but no sign of sickness by itself. */
const SLOW_MS: Millis = 500
const WITNESSES_MIN = 2
const EVIDENCE_MAX = 8

interface ReportedDelay extends Delay {
  readonly peakMs: Millis
  readonly reportedAt: Millis
}

/** The fresh reports of the active brokers. */
interface Testimony {
  readonly reports: ReadonlyMap<number, HealthReport>
  readonly delays: readonly ReportedDelay[]
  readonly timeoutMs: Millis
}

/** The current or last fault of a broker that was demoted. */
interface Fault {
  readonly brokerEpoch: number
  hold: Hold
  /** The start and the end of the latest series of long delays. */
  beganAt: Millis
  seenAt: Millis
}

/**
 * Decides which broker is sick, from the brokers' reports of how long they wait for each other.
 *
 * A delay is an edge between two brokers, and either end may be at fault: a leader that nobody can reach sees two
 * lagging followers. So a broker is sick only if it is an end of *every* long delay, and if two other brokers are
 * witnesses that they work well with each other. When all brokers are slow, no broker meets that test.
 *
 *      1 --- 2          1 --- 2             1 --- 2
 *      |                                    |   /
 *      3                3                   3
 *   1 is sick     the link is sick:     nobody is sick
 *                 one end must go
 *
 *   serving --a delay reaches the timeout--> demoted --the delays go on for LASTING_MS--> asked to hand over
 *      ^-------------healthy again--------------'-------------------------------------------'
 *
 * At most one broker is demoted: a verdict on another broker replaces the current one.
 */
export class Judge {
  /** The demoted broker if its fault has lasted and still goes on; otherwise -1. */
  lastingId = -1
  /** The latest report of each broker. `heardSince` is the start of its current series of fresh reports. */
  readonly #reports = new Map<number, { readonly report: HealthReport; readonly at: Millis; heardSince: Millis }>()
  readonly #faults = new Map<number, Fault>()

  hear(brokerId: number, report: HealthReport, now: Millis): void {
    const last = this.#reports.get(brokerId)
    const heardSince = last !== undefined && now - last.at <= FRESH_MS ? last.heardSince : now
    // The first report may be outdated, because a broker repeats a heartbeat that the last controller ignored.
    this.#reports.set(brokerId, { report, at: last === undefined ? -Infinity : now, heardSince })
  }

  /** Whether the broker has reported recently. */
  hears(brokerId: number, now: Millis): boolean {
    return now - (this.#reports.get(brokerId)?.at ?? -Infinity) <= FRESH_MS
  }

  /** The highest default of `min.insync.replicas` that a broker has reported. */
  get minInsyncReplicas(): number {
    return Math.max(1, ...[...this.#reports.values()].map(({ report }) => report.minInsyncReplicas))
  }

  /** Returns what must change, or null. While a broker is demoted, call this after each report. */
  decide(cluster: JudgedCluster, now: Millis): Verdict | null {
    const testimony = this.#gather(cluster, now)
    const { demotion } = cluster
    this.lastingId = demotion !== null && this.#hasLasted(demotion, testimony, now) ? demotion.brokerId : -1
    const hasServedHold = demotion !== null && this.#servesHold(demotion, testimony, now)

    const brokerId = findSuspect(testimony, cluster)
    const isKnown = brokerId === demotion?.brokerId
    if (brokerId === null || isKnown || !findProof(brokerId, testimony).some(({ ms }) => ms >= testimony.timeoutMs)) {
      return hasServedHold ? { type: 'readmit' } : null
    }

    const brokerEpoch = cluster.active.get(brokerId)!
    const fault = this.#faultOf({ brokerId, brokerEpoch, holdMs: 0 }, -Infinity)
    const holdMs = nextHoldMs(fault.hold, now)
    fault.hold = { ms: holdMs, until: now + holdMs }
    // The broker has been readmitted since its last delays, so they do not add up with these.
    fault.seenAt = -Infinity

    const evidence = longDelays(testimony)
      .map(({ from, to, kind, peakMs }) => ({ from, to, kind, ms: peakMs }))
      .sort((a, b) => b.ms - a.ms)
      .slice(0, EVIDENCE_MAX)
    const diskMs = testimony.reports.get(brokerId)?.diskMs ?? 0
    return {
      type: 'demote',
      demotion: { brokerId, brokerEpoch, holdMs, evidence, diskMs: diskMs >= SLOW_MS ? diskMs : 0 },
    }
  }

  /** Returns the known fault of a broker's process, or a new one whose hold begins at `since`. */
  #faultOf({ brokerId, brokerEpoch, holdMs }: Omit<Demotion, 'evidence' | 'diskMs'>, since: Millis): Fault {
    const hold = { ms: holdMs, until: since + holdMs }
    if (this.#faults.get(brokerId)?.brokerEpoch !== brokerEpoch)
      this.#faults.set(brokerId, { brokerEpoch, hold, beganAt: Infinity, seenAt: -Infinity })
    return this.#faults.get(brokerId)!
  }

  #gather({ active, timeoutMs }: JudgedCluster, now: Millis): Testimony {
    const reports = new Map<number, HealthReport>()
    const delays: ReportedDelay[] = []
    for (const [from, { report, at }] of this.#reports) {
      if (!active.has(from)) {
        this.#reports.delete(from)
        continue
      }
      timeoutMs = Math.max(timeoutMs, report.timeoutMs)
      if (now - at > FRESH_MS) continue
      reports.set(from, report)
      for (const delay of report.delays) {
        const kind = DELAY_KINDS.find(known => known === delay.kind)
        if (kind !== undefined && active.has(delay.to)) delays.push({ ...delay, from, kind, reportedAt: at })
      }
    }
    return { reports, delays, timeoutMs }
  }

  /**
   * Whether the demoted broker has been a bad leader for LASTING_MS, and still is. That it lags as a follower does not
   * count, and neither does the lag of only one of its own followers.
   *
   * A broker that returns from a pause is heard here before its peers can report that they hear it too, so it must have
   * been heard for a while.
   */
  #hasLasted(demotion: Demotion, testimony: Testimony, now: Millis): boolean {
    const { brokerId } = demotion
    const long = findProof(brokerId, testimony).filter(({ ms }) => ms >= testimony.timeoutMs / 2)
    const direct = long.filter(({ kind, from, to }) => kind === 'silence' || from === to)
    const ofFollowers = long.filter(delay => delay.from === brokerId && !direct.includes(delay))
    const signs = ofFollowers.length > 1 ? [...direct, ...ofFollowers] : direct
    if (signs.length === 0) return false

    const fault = this.#faultOf(demotion, now)
    const beganAt = Math.min(...signs.map(({ reportedAt, ms }) => reportedAt - ms))
    fault.beganAt = beganAt - fault.seenAt > testimony.timeoutMs ? beganAt : Math.min(fault.beganAt, beganAt)
    fault.seenAt = Math.max(...signs.map(({ reportedAt }) => reportedAt))

    const heardMs = now - (this.#reports.get(brokerId)?.heardSince ?? now)
    const provenAt = Math.max(...signs.map(sign => sign.reportedAt - findOverhangMs(sign)))
    return this.hears(brokerId, now) && heardMs >= LASTING_MS / 2 && provenAt - fault.beganAt >= LASTING_MS
  }

  /**
   * Starts the hold again while the demoted broker is still sick, and returns whether it is over. A shorter delay only
   * postpones the end by a few seconds, or a broker with occasional hiccups would never get through a long hold.
   */
  #servesHold(demotion: Demotion, testimony: Testimony, now: Millis): boolean {
    const { brokerId, holdMs } = demotion
    const { reports, timeoutMs } = testimony
    const { hold } = this.#faultOf(demotion, now)
    const delays = findProof(brokerId, testimony)
    const own = reports.get(brokerId)
    const isSick = own === undefined || delays.some(({ ms }) => ms >= timeoutMs)
    hold.until = Math.max(hold.until, isSick ? now + holdMs : now)
    if (isSick || now < hold.until) return false

    const hasSlowestDisk = own.diskMs >= SLOW_MS && !hasSlowDisk(witnessesOf(brokerId, testimony))
    const slowMs = Math.max(SLOW_MS, timeoutMs / 4)
    return !hasSlowestDisk && delays.every(({ ms, peakMs }) => (holdMs === 0 ? ms : peakMs) < slowMs)
  }
}

/**
 * Returns how long a delay may have gone on after its fault. A silence proves only its start until a second test has
 * failed. Records wait for a follower until their connection has been replaced.
 */
function findOverhangMs({ kind, from, to, ms }: Delay): Millis {
  if (kind === 'silence') return countSilenceTests(ms - TICK_MS) >= 2 ? TICK_MS : ms
  return from === to ? TICK_MS : FRESH_MS
}

function involves({ from, to }: Delay, brokerId: number): boolean {
  return from === brokerId || to === brokerId
}

function longDelays({ delays, timeoutMs }: Testimony): ReportedDelay[] {
  return delays.filter(({ peakMs }) => peakMs >= timeoutMs / 2)
}

function witnessesOf(suspect: number, { reports }: Testimony): HealthReport[] {
  return [...reports].flatMap(([id, report]) => (id === suspect ? [] : [report]))
}

function hasSlowDisk(reports: readonly HealthReport[]): boolean {
  return reports.some(({ diskMs }) => diskMs >= SLOW_MS)
}

/** If a delay has reached the timeout, returns the broker that best explains all long delays. Otherwise null. */
function findSuspect(testimony: Testimony, { demotion, controllerId }: JudgedCluster): number | null {
  const { delays, reports, timeoutMs } = testimony
  const overdue = delays.find(({ ms }) => ms >= timeoutMs)
  if (overdue === undefined) return null
  const long = longDelays(testimony)
  const ends = [overdue.from, overdue.to].filter(id => long.every(delay => involves(delay, id)))

  // If all long delays are on one link, both ends remain. The first of these signs that only one end shows decides.
  const signs: readonly ((id: number) => boolean)[] = [
    id => id === demotion?.brokerId,
    id => !reports.has(id),
    id => delays.some(one => one.peakMs >= SLOW_MS && involves(one, id) && !ends.every(end => involves(one, end))),
    id => long.some(({ to, kind }) => to === id && kind === 'silence'),
    id => long.some(({ to }) => to === id),
    id => id !== controllerId,
    id => id === Math.max(...ends),
  ]
  const decisive = signs.find(sign => ends.filter(sign).length === 1)
  return (decisive === undefined ? ends[0] : ends.find(decisive)) ?? null
}

/** Returns the delays that the suspect has caused. There are none unless the other brokers are known to be well. */
function findProof(suspect: number, testimony: Testimony): ReportedDelay[] {
  const { reports, delays, timeoutMs } = testimony
  const witnesses = witnessesOf(suspect, testimony)
  if (witnesses.length < WITNESSES_MIN || witnesses.some(({ pauseMs }) => pauseMs >= timeoutMs / 2)) return []
  // If the suspect waits for brokers that we do not hear either, they are the ones that have failed.
  const isOthers = (delay: Delay) => !involves(delay, suspect) || (delay.to !== suspect && !reports.has(delay.to))
  if (longDelays(testimony).some(isOthers)) return []

  // Lag has more innocent causes than silence. Saturated disks, for example, stall one after the other.
  const isExplained = (id: number): boolean => reports.get(id)?.isHandingOver === true || hasSlowDisk(witnesses)
  const isInnocent = ({ kind, from, to }: Delay): boolean => kind === 'lag' && (isExplained(from) || isExplained(to))
  return delays.filter(delay => involves(delay, suspect) && !isInnocent(delay))
}

import { type Hold, nextHoldMs } from '../../base/hold.js'
import { DELAY_KINDS, type Delay, type Demotion } from '../../metadata/demotion.js'
import type { HealthReport } from '../../metadata/registration/health-tag.js'
import type { Millis } from '../../runtime/ports.js'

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
}

/** The fresh reports of the active brokers. */
interface Testimony {
  readonly reports: ReadonlyMap<number, HealthReport>
  readonly delays: readonly ReportedDelay[]
  readonly timeoutMs: Millis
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
 *   serving --a delay reaches the timeout--> demoted --healthy for a whole hold--> serving
 *
 * At most one broker is demoted: a verdict on another broker replaces the current one.
 */
export class Judge {
  readonly #reports = new Map<number, { readonly report: HealthReport; readonly at: Millis }>()
  /** The current or last hold of each broker that was demoted. */
  readonly #holds = new Map<number, Hold & { readonly brokerEpoch: number }>()

  hear(brokerId: number, report: HealthReport, now: Millis): void {
    this.#reports.set(brokerId, { report, at: now })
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
    const hasServedHold = cluster.demotion !== null && this.#servesHold(cluster.demotion, testimony, now)
    const brokerId = findSuspect(testimony, cluster)
    if (brokerId === null || brokerId === cluster.demotion?.brokerId || !isProven(brokerId, testimony)) {
      return hasServedHold ? { type: 'readmit' } : null
    }

    const brokerEpoch = cluster.active.get(brokerId)!
    const last = this.#holds.get(brokerId)
    const holdMs = nextHoldMs(last?.brokerEpoch === brokerEpoch ? last : undefined, now)
    this.#holds.set(brokerId, { brokerEpoch, ms: holdMs, until: now + holdMs })

    const evidence = longDelays(testimony)
      .map(({ from, to, kind, peakMs }) => ({ from, to, kind, ms: peakMs }))
      .sort((a, b) => b.ms - a.ms)
      .slice(0, EVIDENCE_MAX)
    const diskMs = testimony.reports.get(brokerId)?.diskMs ?? 0
    const demotion = { brokerId, brokerEpoch, holdMs, evidence, diskMs: diskMs >= SLOW_MS ? diskMs : 0 }
    return { type: 'demote', demotion }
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
        if (kind !== undefined && active.has(delay.to)) delays.push({ ...delay, from, kind })
      }
    }
    return { reports, delays, timeoutMs }
  }

  /**
   * Starts the hold again while the demoted broker is still sick, and returns whether it is over. A shorter delay only
   * postpones the end by a few seconds, or a broker with occasional hiccups would never get through a long hold.
   */
  #servesHold({ brokerId, brokerEpoch, holdMs }: Demotion, testimony: Testimony, now: Millis): boolean {
    const { reports, timeoutMs } = testimony
    const delays = testimony.delays.filter(delay => involves(delay, brokerId))
    const hold = this.#holds.get(brokerId)
    const isAbsent = now - (this.#reports.get(brokerId)?.at ?? -Infinity) > FRESH_MS + timeoutMs
    if (hold === undefined || isAbsent || delays.some(({ ms }) => ms >= timeoutMs)) {
      this.#holds.set(brokerId, { brokerEpoch, ms: holdMs, until: now + holdMs })
      return false
    }

    const own = reports.get(brokerId)
    if (own === undefined || now < hold.until) return false
    hold.until = now
    const hasSlowestDisk = own.diskMs >= SLOW_MS && !hasSlowDisk(witnessesOf(brokerId, testimony))
    return !hasSlowestDisk && delays.every(({ peakMs }) => peakMs < Math.max(SLOW_MS, timeoutMs / 4))
  }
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

/** Whether the other brokers are well enough for the suspect to be the cause, and for its demotion to help. */
function isProven(suspect: number, testimony: Testimony): boolean {
  const { reports, delays, timeoutMs } = testimony
  const witnesses = witnessesOf(suspect, testimony)
  if (witnesses.length < WITNESSES_MIN || witnesses.some(({ pauseMs }) => pauseMs >= timeoutMs / 2)) return false
  // If the suspect waits for brokers that we do not hear either, they are the ones that have failed.
  if (longDelays(testimony).some(({ to }) => to !== suspect && !reports.has(to))) return false
  if (delays.some(({ kind, ms }) => kind === 'silence' && ms >= timeoutMs)) return true

  // Lag has more innocent causes than silence. Saturated disks, for example, stall one after the other.
  const isExplained = (id: number): boolean => reports.get(id)?.isHandingOver === true
  const hasLag = delays.some(({ from, to, ms }) => ms >= timeoutMs && !isExplained(from) && !isExplained(to))
  return hasLag && !hasSlowDisk(witnesses)
}

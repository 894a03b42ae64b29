/**
 * Injects faults into the source cluster, such as empty responses, missing segments and damaged batches. The faults
 * have their own random number generator.
 */
import type { SeededRandom } from '../../../support/random.js'
import { isMarker, rowsFrom } from '../batches.js'
import { BROKERS, type SourceCluster } from './cluster.js'
import type { Habit } from './habits.js'
import type { SourceBatch, SourceLog } from './log.js'

/**
 * The minimum number of offsets in a segment that a fault removes. A reader could mistake a shorter gap for the gap
 * that Redpanda leaves at the start of a transaction.
 */
const SEGMENT_OFFSETS_MIN = 5
const LATE_MS_MAX = 2000
export const NEVER_COMPACTED = ['archive', 'events', 'jobs']

export const FAULT_NAMES = [
  'a few empty answers',
  'empty answers of a partition',
  'hanging disk',
  'slow tiered storage',
  'slow tiered storage of a table',
  'late answers',
  'long outage of a partition',
  'segment missing',
  'last batch cleaned',
  'base offset raised',
  'base offset lowered',
  'checksum wrong',
] as const

type Fault = (typeof FAULT_NAMES)[number]

const FAULTS_OF: Partial<Record<Habit, readonly Fault[]>> = {
  'empty-answers': FAULT_NAMES.slice(0, 5),
  'late-answers': ['late answers'],
  'offline-partitions': ['long outage of a partition'],
  'missing-segments': ['segment missing'],
  'old-cleaner': ['last batch cleaned'],
  'old-brokers': ['last batch cleaned'],
  'damaged-batches': ['base offset raised', 'base offset lowered', 'checksum wrong'],
}

/** A period in which fetches return no records and no error. */
interface Stall {
  readonly untilMs: number
  answersLeft: number
  /**
   * What happens to ListOffsets by timestamp during the stall. 'answered' models a proxy that holds up only fetches.
   */
  readonly lookups: 'answered' | 'late' | 'failing'
  hits(log: SourceLog, offset: number): boolean
}

export class SourceFaults {
  /** Whether new faults may still be injected. */
  isOn = true
  /** The time at which the last period of delayed responses ends, across all brokers. */
  lateUntilMs = -Infinity
  readonly #cluster: SourceCluster
  readonly #random: SeededRandom
  readonly #faults: readonly Fault[]
  readonly #stepsPerFault: number
  #stalls: Stall[] = []
  /** For each broker, the time until which its responses are delayed. */
  readonly #lateUntilMs = new Map<number, number>()
  #serial = 0

  constructor(cluster: SourceCluster) {
    this.#cluster = cluster
    this.#random = cluster.world.randomOf('faults of the source')
    this.#faults = [...cluster.habits].flatMap(habit => FAULTS_OF[habit] ?? [])
    this.#stepsPerFault = this.#random.pick([25, 60, 150])
  }

  /**
   * The function that injects each fault. It returns a text for the trace, or null if the fault is not possible now.
   */
  readonly #causes: Readonly<Record<Fault, (log: SourceLog) => string | null>> = {
    'a few empty answers': log => this.#stall([log], 5000, 3 + this.#random.below(6), 'answered'),
    'empty answers of a partition': log => this.#stall([log], this.#drawMs(), Infinity, 'answered'),
    'hanging disk': ({ leader }) => this.#stall(this.#listLed(leader), this.#drawMs(), Infinity, this.#drawLookups()),
    'slow tiered storage': () => this.#slowDownTier('archive'),
    'slow tiered storage of a table': () => this.#slowDownTier('table'),
    'late answers': ({ leader }) => this.#delay(leader, this.#drawMs()),
    'long outage of a partition': log => this.takeOffline(log, this.#random.pick([2000, 6000, 12_000])),
    'segment missing': () => this.#removeSegment(),
    'last batch cleaned': () => this.cleanLastBatch(),
    'base offset raised': log => this.#damage(log, 'raised'),
    'base offset lowered': log => this.#damage(log, 'lowered'),
    'checksum wrong': log => this.#damage(log, 'checksum'),
  }

  step(): void {
    const random = this.#random
    if (!this.isOn || this.#faults.length === 0 || random.below(this.#stepsPerFault) > 0) return
    const fault = random.pick(this.#faults)
    const log = this.#pickLog(() => true)
    const detail = log && this.#causes[fault](log)
    if (detail) this.#cluster.world.count(`source: ${fault}`, detail)
  }

  /** Ends all faults. Segments that were removed stay missing. */
  heal(): void {
    this.isOn = false
    this.#stalls = []
    this.#lateUntilMs.clear()
    for (const log of this.#cluster.logs) log.damage = null
  }

  /** Returns whether a fetch at this offset gets an empty response because of a stall, and counts that response. */
  withholds(log: SourceLog, offset: number): boolean {
    const stall = this.#findStall(log, offset)
    if (stall === undefined) return false
    stall.answersLeft--
    this.#cluster.world.count('source: records withheld')
    return true
  }

  /** Returns whether ListOffsets by timestamp fails if the broker has to read this offset to answer it. */
  failsLookup(log: SourceLog, offset: number): boolean {
    return this.#findStall(log, offset)?.lookups === 'failing'
  }

  /** Returns how long a lookup by timestamp hangs if it must read this offset. */
  findLookupMs(log: SourceLog, offset: number): number {
    const stall = this.#findStall(log, offset)
    return stall?.lookups === 'late' ? stall.untilMs - this.#cluster.world.nowMs : 0
  }

  /** Returns a random extra delay for a broker's next response. Some delays exceed the client's timeout. */
  drawDelayMs(broker: number): number {
    if (this.#cluster.world.nowMs >= (this.#lateUntilMs.get(broker) ?? 0)) return 0
    return this.#random.next() * this.#random.pick([0, 100, 800, LATE_MS_MAX])
  }

  /** Makes all fetches of a partition return no records, for `forMs` or until `heal` is called. */
  withhold(log: SourceLog, forMs: number): string {
    return this.#stall([log], forMs, Infinity, this.#random.pick(['answered', 'late', 'failing']))
  }

  takeOffline(log: SourceLog, forMs: number): string {
    log.elect(-1)
    log.noteTrouble(forMs)
    const { leaderEpoch } = log
    this.#cluster.world.scheduler.after(forMs, null, 'source', () => {
      if (log.leaderEpoch === leaderEpoch) log.elect(this.#random.pick(BROKERS))
    })
    return `${log.name} for ${forMs} ms`
  }

  /**
   * Makes a compacted log end with a gap, as if an old log cleaner had removed its last batch. The removed records are
   * tombstones for keys that were never used, so no key changes its value.
   */
  cleanLastBatch(): string | null {
    const log = this.#pickLog(one => one.topic === 'table' && one.stableOffset === one.end)
    if (log === undefined || !log.hasOldCleaner) return null
    if (!this.#cluster.option(log.topic, 'cleanup.policy').includes('compact')) return null
    const batch = log.write([0, 1].map(() => ({ key: `gone${this.#serial++}`, value: null })))
    log.batches.pop()
    for (const row of batch.rows) log.cleaned.add(row)
    log.settledUntil = log.end
    log.cleanedMs = this.#cluster.world.nowMs
    return `${log.name} from ${batch.baseOffset} to ${log.end}`
  }

  #findStall(log: SourceLog, offset: number): Stall | undefined {
    if (this.#stalls.length === 0) return undefined
    const { nowMs } = this.#cluster.world
    this.#stalls = this.#stalls.filter(({ untilMs, answersLeft }) => untilMs > nowMs && answersLeft > 0)
    return this.#stalls.find(stall => stall.hits(log, offset))
  }

  #drawMs(): number {
    return this.#random.pick([300, 800, 2500, 7000])
  }

  #drawLookups(): Stall['lookups'] {
    return this.#random.pick(['late', 'failing'])
  }

  #pickLog(isFit: (log: SourceLog) => boolean): SourceLog | undefined {
    return this.#random.pick(this.#cluster.logs.filter(log => log.isOnline && isFit(log)))
  }

  #listLed(broker: number): SourceLog[] {
    const { logs, offsetsTopic, shareTopic } = this.#cluster
    return [...logs, ...offsetsTopic.logs, ...shareTopic.logs].filter(({ leader }) => leader === broker)
  }

  #stall(logs: readonly SourceLog[], forMs: number, answers: number, lookups: Stall['lookups'], isTiered = false) {
    const hits = (log: SourceLog, offset: number) => logs.includes(log) && (!isTiered || offset < log.localStart)
    this.#stalls.push({ untilMs: this.#cluster.world.nowMs + forMs, answersLeft: answers, lookups, hits })
    for (const log of logs) log.noteTrouble(forMs)
    return `${logs.map(({ name }) => name).join(' ')} for ${forMs} ms or ${answers} answers; lookups are ${lookups}`
  }

  /**
   * Moves most or all of a log to tiered storage, and stalls the reads from there. The topic may be compacted, because
   * Confluent and Redpanda tier such topics too. An idle log may keep no local batch at all.
   */
  #slowDownTier(topic: string): string | null {
    const log = this.#pickLog(one => one.topic === topic)
    if (log === undefined) return null
    const firstLocal = log.batches[log.batches.length - this.#random.below(3)]?.baseOffset ?? log.end
    log.localStart = Math.max(log.localStart, Math.min(log.stableOffset, firstLocal))
    return this.#stall([log], this.#drawMs(), Infinity, this.#drawLookups(), true)
  }

  #delay(broker: number, forMs: number): string {
    this.#lateUntilMs.set(broker, this.#cluster.world.nowMs + forMs)
    this.lateUntilMs = Math.max(this.lateUntilMs, this.#cluster.world.nowMs + forMs + LATE_MS_MAX)
    return `broker ${broker} for ${forMs} ms`
  }

  /**
   * Removes a segment from the middle of a log. No transaction crosses the segment's bounds, so the remaining
   * transactions keep their outcomes.
   */
  #removeSegment(): string | null {
    const log = this.#pickLog(one => NEVER_COMPACTED.includes(one.topic) && !one.wasDamaged && one.missing.length < 2)
    if (log === undefined) return null
    const open = new Set<number>()
    const bounds = log.batches.filter(batch => {
      const isBound = open.size === 0 && batch.baseOffset > log.start.value
      if (batch.kind === 'transactional') open.add(batch.producerId)
      else if (isMarker(batch)) open.delete(batch.producerId)
      return isBound
    })
    const last = this.#random.pick(bounds.slice(-3))
    const first = last && bounds.findLast(({ baseOffset }) => baseOffset <= last.baseOffset - SEGMENT_OFFSETS_MIN)
    if (last === undefined || first === undefined) return null
    log.removeSegment(first.baseOffset, last.baseOffset)
    return `${log.name} from ${first.baseOffset} to ${last.baseOffset}`
  }

  /**
   * Flips a bit in one of the last batches, and repairs the batch after some seconds.
   *
   * In a log that may have gaps, only high bits of a base offset are flipped. A flipped low bit could move the batch
   * into a nearby gap, where no reader could notice the damage.
   */
  #damage(log: SourceLog, kind: 'raised' | 'lowered' | 'checksum'): string | null {
    const random = this.#random
    const batch: SourceBatch | undefined = random.pick(log.batches.slice(-random.pick([1, 4, 30])))
    if (batch === undefined || log.damage !== null || log.missing.length > 0) return null
    const mayHaveGaps = !NEVER_COMPACTED.includes(log.topic) || this.#cluster.habits.has('transaction-gaps')
    const stored = batch.format === undefined ? batch.baseOffset : rowsFrom([batch], 0).at(-1)!.offset
    const bits = (mayHaveGaps ? [14, 20, 40, 60] : [0, 1, 2, 3, 4, 5, 6, 10, 20, 40, 60]).filter(
      bit => (Math.floor(stored / 2 ** bit) % 2 === 1) === (kind === 'lowered'),
    )
    if (bits.length === 0) return null
    const forMs = random.pick([3000, 12_000])
    const damage = { baseOffset: batch.baseOffset, offsetBit: kind === 'checksum' ? null : random.pick(bits) }
    log.damage = damage
    log.wasDamaged = true
    if (kind === 'lowered') log.lowered.push({ startOffset: batch.baseOffset, endOffset: batch.endOffset })
    log.noteTrouble(forMs)
    this.#cluster.world.scheduler.after(forMs, null, 'source', () => {
      if (log.damage === damage) log.damage = null
    })
    return `${log.name} at ${batch.baseOffset}, bit ${damage.offsetBit}, for ${forMs} ms`
  }
}

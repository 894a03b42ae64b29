/** The outcome of a story, and the rules by which one outcome is worse than another. */
import { type Finding, Ledger, valuesOf } from '../../support/ledger/ledger.js'

/** Numbers of records by client. A client without any is left out. */
export type Counts = Readonly<Record<string, number>>

/** What became of the records that the producers sent in one phase of a story. */
export interface PhaseOutcome {
  /** The totals are for the reader. They depend on the length of the phase, so only the shortfalls are compared. */
  readonly totals: { readonly sent: number; readonly stored: number; readonly delivered: Counts }
  /** Records for which a producer got no acknowledgement. */
  readonly failed: Counts
  /** Acknowledged records that a running consumer did not receive within the phase. */
  readonly missed: Counts
  /** Acknowledged records that a new consumer does not find at the end of the story. */
  readonly lost: Counts
  /** Records that the application gave to an idempotent producer once, and that are stored more than once. */
  readonly duplicated: Counts
}

export interface TrafficOutcome {
  readonly phases: Readonly<Record<string, PhaseOutcome>>
  /** The errors that reached an application or the operator, as `who: error`. */
  readonly errors: readonly string[]
  /** What a person had to do besides the steps of the story. */
  readonly interventions: readonly string[]
}

export interface Outcome extends TrafficOutcome {
  /** Further things that clients saw. A number may be higher than with Kafka, and a text must be the same. */
  readonly observations: Readonly<Record<string, number | string>>
  /** The size of the largest data folder at the end. */
  readonly diskKib: number
}

/** One batch of a producer, with what the application was told. */
export interface Sent {
  readonly producer: string
  readonly keys: readonly string[]
  readonly isAcknowledged: boolean
  /** True if the producer is not idempotent, or if the application has sent the batch again. */
  readonly mayRepeat: boolean
}

const SHORTFALLS = ['failed', 'missed', 'lost', 'duplicated'] as const
const DISK_FACTOR = 1.25
/** Covers what grows with the duration of a story: the metadata log, commits, and records sent during an action. */
const DISK_ALLOWANCE_KIB = 512

/** Counts a phase. `missed` has an entry for each consumer, and `storedKeys` is what a new consumer has read. */
export function tallyPhase(batches: readonly Sent[], missed: Counts, storedKeys: readonly string[]): PhaseOutcome {
  const batchOf = new Map(batches.flatMap(batch => batch.keys.map(key => [key, batch] as const)))
  const records = [...batchOf.values()]
  const stored = storedKeys.filter(key => batchOf.has(key))
  const ledger = new Ledger('the phase', { originOf: key => batchOf.get(key)! })
  for (const [key, { isAcknowledged }] of batchOf) if (isAcknowledged) ledger.acknowledge(key)
  const findings = ledger.check(stored.entries())
  const countFound = (kind: Finding['kind']) =>
    countByProducer([...new Set(valuesOf(findings, kind))].map(key => batchOf.get(key)!))
  const consumers = Object.entries(missed)

  return {
    totals: {
      sent: records.length,
      stored: new Set(stored).size,
      delivered: Object.fromEntries(consumers.map(([name, count]) => [name, ledger.acknowledged.length - count])),
    },
    failed: countByProducer(records.filter(record => !record.isAcknowledged)),
    missed: Object.fromEntries(consumers.filter(([, count]) => count > 0)),
    lost: countFound('lost'),
    duplicated: countFound('duplicated'),
  }
}

function countByProducer(records: readonly Sent[]): Counts {
  const counts: Record<string, number> = {}
  for (const producer of records.map(record => record.producer).sort()) counts[producer] = (counts[producer] ?? 0) + 1
  return counts
}

export function diskLimitKib(kafka: Outcome): number {
  return kafka.diskKib * DISK_FACTOR + DISK_ALLOWANCE_KIB
}

/** Returns a sentence for each way in which the running applications fared worse than with Kafka. */
export function findWorseTraffic(actual: TrafficOutcome, kafka: TrafficOutcome): string[] {
  const problems = compareNames('phases', actual.phases, kafka.phases)
  for (const [name, phase] of Object.entries(actual.phases)) {
    for (const kind of SHORTFALLS) {
      for (const [client, count] of Object.entries(phase[kind])) {
        const allowed = kafka.phases[name]?.[kind][client] ?? 0
        if (count > allowed) problems.push(`${name}: ${client}: ${count} records ${kind}, with Kafka ${allowed}`)
      }
    }
  }

  const onlyHere = (kind: 'errors' | 'interventions') => actual[kind].filter(one => !kafka[kind].includes(one))
  return [
    ...problems,
    ...onlyHere('errors').map(error => `an error that Kafka does not cause: ${error}`),
    ...onlyHere('interventions').map(action => `a person has to ${action}`),
  ]
}

/** Returns a sentence for each way in which an outcome is worse than Kafka's. */
export function findWorse(actual: Outcome, kafka: Outcome): string[] {
  const problems = findWorseTraffic(actual, kafka)
  problems.push(...compareNames('observations', actual.observations, kafka.observations))
  for (const [name, value] of Object.entries(actual.observations)) {
    const expected = kafka.observations[name] ?? value
    const isWorse = typeof value === 'number' && typeof expected === 'number' ? value < expected : value !== expected
    if (isWorse) problems.push(`${name}: ${value}, with Kafka ${expected}`)
  }
  if (actual.diskKib > diskLimitKib(kafka)) problems.push(`${actual.diskKib} KiB on disk, with Kafka ${kafka.diskKib}`)
  return problems
}

function compareNames(what: string, actual: object, kafka: object): string[] {
  const [ours, theirs] = [actual, kafka].map(named => Object.keys(named).sort().join(', '))
  return ours === theirs ? [] : [`the ${what} are [${ours}], with Kafka [${theirs}]`]
}

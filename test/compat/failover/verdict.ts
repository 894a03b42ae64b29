/** Decides which counts of a trial are harm that Kafka does not do. */
import type { Counts, Outcome } from './plan.js'

/** The losses of the producers with acks=0 and acks=1. All other producers use acks=all. */
const UNREPLICATED_LOSS = /^(acks0|aiokafka|burst) lost$/
/** What a steady producer writes to the partitions of one node in three seconds. */
const TIMING_RECORDS = 30
const TIMING_FACTOR = 1.25

/**
 * Returns the names of the counts that are judged and not zero.
 *
 * In a short fault, every count is judged. In a lasting fault, leaders should move, and that costs errors and
 * duplicates. So only lost records, nodes that have exited, and false alerts are judged. An alert is true if an
 * accepted record was lost, and then that loss is judged instead.
 */
export function findJudged(counts: Counts, isLasting: boolean): string[] {
  const names = Object.keys(counts)
  if (!isLasting) return names
  const losses = names.filter(name => name.endsWith(' lost'))
  return [...losses, ...names.filter(name => name === 'nodes dead' || (name === 'alerts' && losses.length === 0))]
}

/**
 * Returns the names of the judged counts that exceed those of all runs on Kafka.
 *
 * There are two tolerances. If Kafka fences a node in a lasting fault, it loses what that node has accepted with acks=0
 * or acks=1. The amount depends on the moment at which the session expires and the client notices, which varies by a
 * heartbeat interval and an election. So if Kafka has fenced a node and lost such records, Ottla may lose a quarter
 * more of them, plus the records of three seconds. If Kafka has lost none, Ottla may lose none.
 *
 * The lost part of a burst is the part that the followers had not copied when the fault began. A leader that accepts the
 * burst faster has a larger part, so if Kafka has lost some of the burst by fencing, the amounts are not compared.
 */
export function findExcess(counts: Counts, onKafka: readonly Outcome[], isLasting: boolean): string[] {
  const limitOf = (name: string, kafka: Outcome) => {
    const count = kafka.counts[name] ?? 0
    if (isLasting && name === 'burst lost' && kafka.fencings > 0 && count > 0) return Infinity
    const hasLostByFencing = kafka.fencings > 0 && Object.keys(kafka.counts).some(one => UNREPLICATED_LOSS.test(one))
    return isLasting && hasLostByFencing && UNREPLICATED_LOSS.test(name)
      ? count * TIMING_FACTOR + TIMING_RECORDS
      : count
  }
  return findJudged(counts, isLasting).filter(name => onKafka.every(kafka => counts[name]! > limitOf(name, kafka)))
}

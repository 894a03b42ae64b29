/** Gives advice on how to fix what the check has found. */
import { type Client, recognize } from './client-advice.js'
import { type Observations, observeLoss } from './observations.js'
import type { Trial } from './trial.js'

const GENERAL = {
  commit: 'Commit an offset only when all records before it are finished. Turn off commits in the background.',
  share: 'Acknowledge a record only after the work. Use explicit acknowledgement if the work outlasts the next poll.',
  transaction: 'Write and flush all results of a record before you commit the transaction that has its offset.',
  resume: 'Resume at the committed offset. Do not seek to the end of the log, and set auto.offset.reset=earliest.',
  startsAtEnd:
    'The consumer starts at the end of a partition that has no committed offset. So it loses records if it crashes ' +
    'before its first commit, if partitions are added, or if its offsets expire. Set auto.offset.reset=earliest ' +
    "(kafkajs: fromBeginning: true; @platformatic/kafka: fallbackMode: 'earliest'). If it should read only new " +
    'records, add --allow start-at-end.',
  flush:
    'The offset was committed before the broker had acknowledged the result. Flush the producer, and commit or store ' +
    'the offset only after the work and the flush.',
  overtaken:
    'A later record overtook this one, and its commit covers all earlier offsets of the partition. Commit or store ' +
    'an offset only when all records before it are finished: wait for the whole batch, or track the lowest ' +
    'unfinished offset.',
  error:
    'The work failed with an error, and the record was committed without another attempt. Look for a swallowed ' +
    'error, a commit in a finally block or at close, or a retry that skips the record. Any later commit covers it ' +
    'too. Retry until the work succeeds, write the record to a dead letter topic, or exit without a commit.',
  noResult: 'The record was passed over before any fault. Look for a filter, or an error that the handler swallows.',
  passedOver:
    'The consumer went on to other records, and never finished this one. Look for an error that the handler swallows, ' +
    'a status or result that it ignores, or work that it does not await for some records. Retry until the work ' +
    'succeeds, write the record to a dead letter topic, or exit without a commit.',
  mayBeOvertaken:
    'The work on records overlaps, so a later record may have overtaken this one. Commit or store an offset only when ' +
    'all records before it are finished: wait for the whole batch, or track the lowest unfinished offset.',
  status:
    'Check the status of each response: fetch(), requests and net/http do not treat it as an error. Retry until the ' +
    'work succeeds, write the record to a dead letter topic, or exit without a commit.',
  aborted: 'After you abort a transaction, seek back to the committed offsets.',
  deadLetter: 'The broker refused a dead letter, and the consumer ignored that error.',
  awaitDeadLetter: 'Commit only after the dead letter is acknowledged.',
  retry:
    'The retry was committed before it was finished. Await the delay and the work in the handler, or pause the ' +
    'partition until the retry is due: a timer dies with the process. Move a retry that fails to the next topic, and ' +
    'commit only after the broker has acknowledged that write. Set auto.offset.reset=earliest for retry topics.',
  outage:
    'The errors lasted for a few seconds, and the consumer gave the record up. Keep retrying, or after the last ' +
    'retry, write the record to a dead letter topic, or exit without a commit.',
  severalResults:
    'Records gave several results without any fault. If that is intended, use a --done-command or --done that lists ' +
    'each record once.',
  repeated:
    'Kafka delivers a record again after a crash. Make the work idempotent, for example with a unique key in the ' +
    'database, or write the results and the offsets in one Kafka transaction. Do not report a duplicate that you ' +
    'skip as finished.',
  dropped:
    'If the consumer skips duplicates, it marks a record as seen before the work is done. Write the mark and the ' +
    'result in one database transaction, or write the mark last.',
  sigterm: 'At shutdown, finish the records in work, or commit only finished ones. Closing a consumer may commit too.',
  rebalance: 'When partitions are revoked, finish the records in work, or commit only finished ones.',
  disconnected:
    'The consumer committed an unfinished record only after it had lost its connection to the broker. If that ' +
    'cancels the work or makes it fail, do not commit or mark the record.',
  buffered:
    'The commit covered several unfinished records, which wait in a batch, a queue or tasks. Flush or await them, and ' +
    'commit or store their offsets only after the work.',
  inWork: 'The record was committed before its work was done. Commit or store its offset plus 1 only after the work.',
  explicit: 'The commit seems to come from your code. Without offsets, it covers all polled records.',
  grace: 'If the consumer saves records and finishes them later, allow more time with --grace.',
  order:
    'Finish a record before you start the next one with the same key. If the order does not matter, add ' +
    '--allow out-of-order.',
  // https://github.com/confluentinc/librdkafka/issues/5511
  rebootstrap:
    'After all brokers were down, librdkafka can hang in send_offsets_to_transaction(), also with Apache Kafka. ' +
    'Set metadata.recovery.strategy=none for the producer.',
  crashEvent:
    'kafkajs stops after some errors. Listen for consumer.events.CRASH, and exit unless payload.restart is true.',
  stalled:
    'Look for an error that ended the consumer but not its process, and for work that never ends. ' +
    'If the consumer is only slow, raise --timeout.',
}

/** A text that may not apply. */
type Part = string | false | undefined

interface Row {
  /** The row applies if each of these observations has the given value, or one of the given values. */
  readonly when: { readonly [Name in keyof Observations]?: Observations[Name] | readonly Observations[Name][] }
  /** Returns paragraphs, each as a list of its parts. */
  readonly advice: (seen: Observations, client: Partial<Client>) => readonly (readonly Part[])[]
}

/**
 * The advice for a lost record. The first row that applies wins, so proof comes before likelihood. The
 * observations decide the row, and the client only adds its words. So a consumer that already commits after the work is
 * not told to do so.
 */
const LOSSES: readonly Row[] = [
  { when: { isRetry: true }, advice: () => [[GENERAL.retry], [GENERAL.grace]] },
  { when: { passing: 'skipped' }, advice: (_, client) => [[client.resume ?? GENERAL.resume]] },

  // No commit was seen to come too early, and we know what has happened to the record.
  { when: { commitsEarly: false, whenWrittenAgain: 'skipped' }, advice: () => [[GENERAL.dropped]] },
  {
    when: { commitsEarly: false, hasErrorStatus: true },
    advice: ({ errorStatus }) => [[statusText(`The dependency answered with the error status ${errorStatus}`)]],
  },
  { when: { commitsEarly: false, isBeforeFaults: true }, advice: () => [[GENERAL.noResult]] },
  { when: { commitsEarly: false, passing: 'dropped', whenWrittenAgain: 'untried' }, advice: () => [[GENERAL.dropped]] },
  {
    when: { commitsEarly: false, error: 'deadLetter' },
    advice: (_, client) => [[GENERAL.deadLetter, GENERAL.awaitDeadLetter, client.flush]],
  },
  {
    when: { commitsEarly: false, error: 'status' },
    advice: (seen, client) => [[statusText('The relay answered with the error status 503')], deadLetters(seen, client)],
  },
  {
    when: { commitsEarly: false, error: ['error', 'outage', 'statusOutage'], isTransactional: true },
    advice: (seen, client) => [[GENERAL.aborted, GENERAL.error], deadLetters(seen, client)],
  },
  {
    when: { commitsEarly: false, error: 'error' },
    advice: (seen, client) => [[GENERAL.error, flush(seen, client) || client.error], deadLetters(seen, client)],
  },
  {
    when: { commitsEarly: false, error: ['outage', 'statusOutage'] },
    advice: (seen, client) => [
      [
        seen.error === 'statusOutage' && 'The relay answered with status 503.',
        GENERAL.outage,
        flush(seen, client) || client.error,
      ],
      deadLetters(seen, client),
    ],
  },

  // The work on this record had probably ended without a result, for a reason that we could not see.
  {
    when: { commitsEarly: false, isLaterFinished: true, isConcurrent: false, wasHeld: false },
    advice: (seen, client) => [[GENERAL.passedOver, flush(seen, client) || client.error]],
  },
  {
    when: { commitsEarly: false, commitsOnTime: true, isLaterFinished: false, disruption: 'none', wasHeld: false },
    advice: (seen, client) => [[GENERAL.passedOver, flush(seen, client) || client.error]],
  },

  // The commit came while the work was still in progress.
  { when: { isShareGroup: true }, advice: () => [[GENERAL.share]] },
  { when: { isTransactional: true }, advice: () => [[GENERAL.transaction]] },
  { when: { disruption: 'sigterm' }, advice: (_, client) => [[GENERAL.sigterm, client.stop]] },
  { when: { disruption: 'rebalance' }, advice: (_, client) => [[GENERAL.rebalance, client.stop]] },
  {
    when: { isLaterFinished: true, commitsEarly: false, wasHeld: false },
    advice: (seen, client) => [[GENERAL.mayBeOvertaken], [GENERAL.passedOver], ifAutomatic(seen, client)],
  },
  {
    when: { isLaterFinished: true, commitsBeforeWork: false },
    advice: (seen, client) => [[GENERAL.overtaken], ifAutomatic(seen, client)],
  },
  {
    when: { disruption: 'disconnect', commitsEarly: false, hasPassedSlowWork: true },
    advice: () => [[GENERAL.disconnected]],
  },
  { when: { hasOutput: true }, advice: (seen, client) => [[GENERAL.flush, client.flush], ifAutomatic(seen, client)] },
  {
    when: {},
    advice: (seen, client) => [
      [seen.coversSeveral ? GENERAL.buffered : GENERAL.inWork, settings(seen, client)],
      [GENERAL.grace],
    ],
  },
]

export function adviceFor(trial: Trial): string[] {
  const { ledger, watch, plan } = trial
  const { counts } = ledger
  const usesLibrdkafka = [...watch.signs].some(sign => /^confluent-kafka-|rdkafka/.test(sign))
  const mayHangInLibrdkafka = usesLibrdkafka && watch.producers.size > 0 && ledger.scenario === 'broker-restart'
  return [
    ...(ledger.seen.firstLost === null
      ? []
      : adviceForLoss(observeLoss(trial, ledger.seen.firstLost), recognize(watch.signs))),
    ledger.skippedAtStart.length > 0 && !plan.allow.includes('start-at-end') && GENERAL.startsAtEnd,
    counts.stalled > 0 && (mayHangInLibrdkafka ? GENERAL.rebootstrap : GENERAL.stalled),
    ledger.seen.hasRepeatedWithoutFault && plan.exactlyOnce === true && GENERAL.severalResults,
    counts.stalled > 0 && recognize(watch.signs)?.name === 'kafkajs' && GENERAL.crashEvent,
    counts.repeated > 0 && plan.exactlyOnce === true && GENERAL.repeated,
    counts['out of order'] > 0 && !plan.allow.includes('out-of-order') && GENERAL.order,
  ].filter(text => text !== false)
}

export function adviceForLoss(seen: Observations, client: Partial<Client> = {}): string[] {
  const applies = ({ when }: Row) =>
    Object.entries(when).every(([name, values]) => [values].flat().includes(seen[name as keyof Observations]))
  const paragraphs = LOSSES.find(applies)!.advice(seen, client)
  return paragraphs.flatMap(parts => parts.filter(Boolean).join(' ') || [])
}

function statusText(cause: string): string {
  return `${cause}, and the record was committed without a result. ${GENERAL.status}`
}

function flush({ hasOutput }: Observations, client: Partial<Client>): Part {
  return hasOutput && client.flush
}

function deadLetters({ hasDeadLetters, hasOutput }: Observations, client: Partial<Client>): Part[] {
  return hasDeadLetters ? [GENERAL.awaitDeadLetter, !hasOutput && client.flush] : []
}

function settings({ isTimer }: Observations, client: Partial<Client>): string {
  return client.commitsInBackground && !isTimer ? GENERAL.explicit : (client.commit ?? GENERAL.commit)
}

function ifAutomatic(seen: Observations, client: Partial<Client>): Part[] {
  return seen.isTimer ? ['If the client commits automatically:', settings(seen, client)] : []
}

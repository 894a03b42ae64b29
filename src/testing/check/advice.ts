/** Recognizes the client library from its requests, and gives advice on how to fix what the check has found. */
import type { Entry } from './ledger.js'
import type { Trial } from './trial.js'

interface Client {
  readonly name: string
  /** A pattern that identifies the library by its software name, its default client id or one of its assignors. */
  readonly sign: RegExp
  /** Advice on how to commit a record's offset only after the consumer has processed the record. */
  readonly commit: string
  /** True if the client auto-commits every 5 s by default, even the offset of a record that is still in progress. */
  readonly commitsInBackground?: boolean
  /** Advice on how to wait for the writes to an output topic, and how to see their errors. */
  readonly flush?: string
  /** Advice for an error in the work. */
  readonly error?: string
  /** Advice for records that are lost at a shutdown or rebalance. */
  readonly stop?: string
  /** Advice on how to resume at the committed offset. */
  readonly resume?: string
}

const STORE_LATER = 'stores an offset when it hands out the record, and commits it in the background.'
const DELIVERY_REPORTS =
  'Call flush(), and check the delivery reports: neither produce() nor flush() raises their errors.'

/** The known client libraries. The first match wins, so a framework must come before the client that it is built on. */
const CLIENTS: readonly Client[] = [
  {
    name: 'FastStream',
    sign: /^faststream/,
    commitsInBackground: true,
    error: 'FastStream retries only with AckPolicy.NACK_ON_ERROR, and only if the handler raises.',
    commit:
      'FastStream commits in the background by default (AckPolicy.ACK_FIRST). Pass ack_policy=AckPolicy.NACK_ON_ERROR ' +
      'to the subscriber, and await all work in the handler.',
  },
  {
    name: '@platformatic/kafka',
    sign: /platformatic/,
    commit:
      'With autocommit, @platformatic/kafka commits records as soon as it has fetched them. Pass autocommit: false to ' +
      'consume(), and call await message.commit() after the work.',
    resume: "consume() starts at the end of the log by default. Pass mode: 'committed' and fallbackMode: 'earliest'.",
  },
  {
    name: 'confluent-kafka',
    sign: /^confluent-kafka-python/,
    commitsInBackground: true,
    flush: DELIVERY_REPORTS,
    commit:
      `By default, confluent-kafka ${STORE_LATER} Set 'enable.auto.offset.store': False, and call ` +
      'consumer.store_offsets(message) after the work.',
  },
  {
    name: '@confluentinc/kafka-javascript',
    sign: /^confluent-kafka-javascript/,
    commit:
      'With the KafkaJS API, await all work in eachMessage or eachBatch. With the callback API, set ' +
      "'enable.auto.offset.store': false, and call offsetsStore() after the work.",
  },
  {
    name: 'librdkafka',
    sign: /^confluent-kafka-|rdkafka/,
    commitsInBackground: true,
    flush: DELIVERY_REPORTS,
    commit: `By default, librdkafka ${STORE_LATER} Set enable.auto.offset.store=false, and store it after the work.`,
  },
  {
    name: 'aiokafka',
    sign: /^aiokafka/,
    commitsInBackground: true,
    flush: 'send() only queues a record. Await the future that it returns, or use send_and_wait().',
    commit:
      `By default, aiokafka ${STORE_LATER} Pass enable_auto_commit=False, and call await consumer.commit() ` +
      'after the work on all records that you have taken.',
  },
  {
    name: 'kafka-python',
    error: 'After an error, call close(autocommit=False).',
    sign: /^kafka-python/,
    flush: 'Call get() on the future that send() returns: flush() does not raise its error.',
    commit:
      'kafka-python commits the records of a poll at the next poll, and on close(). Finish them before that. With ' +
      'threads or a queue, pass enable_auto_commit=False, and commit the offsets of finished records yourself.',
  },
  {
    name: 'kafkajs',
    sign: /^kafkajs|^RoundRobinAssigner$/,
    flush: 'Await producer.send(), and do not set acks: 0.',
    error: 'kafkajs retries a record if the handler throws, unless resolveOffset() has covered it.',
    commit:
      'kafkajs commits a record once eachMessage or eachBatch has resolved. Await all work in the handler, and let ' +
      'its errors propagate. If you call commitOffsets() or resolveOffset(), do so after the work.',
    stop: 'If eachBatch can return early, pass eachBatchAutoResolve: false, and call resolveOffset() for each record.',
  },
  {
    name: 'the Java client',
    sign: /^apache-kafka-java/,
    flush: 'Call get() on the Future that send() returns: flush() does not throw its error.',
    error: "Spring's DefaultErrorHandler skips a record after its last attempt, unless it has a recoverer.",
    commit:
      'The Java client commits the records of a poll at the next poll, and on close(). Finish them before that. With ' +
      'threads or a queue, set enable.auto.commit=false, and commit the offsets of finished records yourself.',
  },
  {
    name: 'franz-go',
    sign: /^kgo$/,
    flush: 'Use ProduceSync(), or call Flush() and check the error of each promise.',
    commit: 'Finish all records before the next poll, or use AutoCommitMarks() and MarkCommitRecords() after the work.',
  },
  {
    name: 'Sarama',
    sign: /^sarama/i,
    flush: 'Use a SyncProducer, or mark a message when Successes() has its result.',
    commit: 'Call session.MarkMessage() after the work, not before.',
  },
  {
    name: 'kafka-go',
    sign: /segmentio\/kafka-go/,
    flush: 'Use a Writer without Async, and check the error of WriteMessages().',
    commit: 'Call CommitMessages() after the work. Read with FetchMessage(), because ReadMessage() commits at once.',
  },
]

/** If a commit comes at least this long after the previous one, we assume that an auto-commit timer sent it. */
const TIMER_MS_MIN = 1000

const GENERAL = {
  commit: 'Commit an offset only when all records before it are finished. Turn off commits in the background.',
  share: 'Acknowledge a record only after the work. Use explicit acknowledgement if the work outlasts the next poll.',
  transaction: 'Write and flush all results of a record before you commit the transaction that has its offset.',
  resume: 'Resume at the committed offset. Do not seek to the end of the log, and set auto.offset.reset=earliest.',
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
  aborted: 'After you abort a transaction, seek back to the committed offsets.',
  deadLetter: 'The broker refused a dead letter, and the consumer ignored that error.',
  awaitDeadLetter: 'Commit only after the dead letter is acknowledged.',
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
  order: 'Finish a record before you start the next one with the same key.',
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

export function recognize(signs: ReadonlySet<string>): Client | undefined {
  return CLIENTS.find(({ sign }) => [...signs].some(text => sign.test(text)))
}

export function adviceFor(trial: Trial): string[] {
  const { ledger, watch, plan } = trial
  const { counts } = ledger
  const usesLibrdkafka = [...watch.signs].some(sign => /^confluent-kafka-|rdkafka/.test(sign))
  const mayHangInLibrdkafka = usesLibrdkafka && watch.producers.size > 0 && ledger.scenario === 'broker-restart'
  return [
    ...(ledger.firstLost === null ? [] : adviceForLoss(trial, ledger.firstLost)),
    counts.stalled > 0 && (mayHangInLibrdkafka ? GENERAL.rebootstrap : GENERAL.stalled),
    ledger.hasRepeatedWithoutFault && plan.exactlyOnce === true && GENERAL.severalResults,
    counts.stalled > 0 && recognize(watch.signs)?.name === 'kafkajs' && GENERAL.crashEvent,
    counts.repeated > 0 && plan.exactlyOnce === true && GENERAL.repeated,
    counts['out of order'] > 0 && GENERAL.order,
  ].filter(text => text !== false)
}

/**
 * Returns the advice for a lost record. What we have observed decides the advice, and the client only adds its words.
 * So a consumer that already commits after the work is not told to do so.
 */
function adviceForLoss(
  { ledger, watch, plan, examiner }: Trial,
  { offset, passed, fault, isMarkedAsSeen }: Entry,
): string[] {
  const client = recognize(watch.signs)
  const flush = plan.output !== undefined && client?.flush
  const { kind, scenario, commit, cause = '' } = passed ?? {}
  const joined = (...parts: (string | false | undefined)[]) => parts.filter(Boolean).join(' ')
  if (kind === 'skipped') return [client?.resume ?? GENERAL.resume]
  if (!ledger.hasFinishedLate) {
    if (passed !== undefined && passed.at + plan.graceMs <= ledger.firstFaultAt) return [GENERAL.noResult]
    if (isMarkedAsSeen ?? kind === 'dropped') return [GENERAL.dropped]
    if (fault === 'deadLetter') return [joined(GENERAL.deadLetter, GENERAL.awaitDeadLetter, client?.flush)]
    if (scenario === 'work-error' || (scenario === 'slow-work' && fault === 'error')) {
      if (plan.deadLetters?.length && !flush) return [GENERAL.error, joined(GENERAL.awaitDeadLetter, client?.flush)]
      if (cause.startsWith('Txn')) return [joined(GENERAL.aborted, GENERAL.error)]
      return [joined(GENERAL[fault === 'outage' ? 'outage' : 'error'], flush || client?.error)]
    }
  }
  if (watch.isShareGroup) return [GENERAL.share]
  if (cause.startsWith('Txn')) return [GENERAL.transaction]
  if (scenario === 'sigterm' || scenario === 'rebalance') return [joined(GENERAL[scenario], client?.stop)]

  // A consumer that commits about once per record has no timer, even if it was idle before this commit.
  const isTimer =
    commit === undefined || (commit.gapMs >= TIMER_MS_MIN && examiner.commitCount < ledger.finishedCount / 2 + 3)
  const settings = client?.commitsInBackground && !isTimer ? GENERAL.explicit : (client?.commit ?? GENERAL.commit)
  const ifAutomatic = isTimer ? [`If the client commits automatically: ${settings}`] : []
  if (offset < (commit?.newestFinished ?? 0) && !ledger.commitsBeforeWork) return [GENERAL.overtaken, ...ifAutomatic]
  const hasLostBroker = scenario === 'broker-restart' || scenario === 'lost-response'
  if (hasLostBroker && !ledger.hasFinishedLate && plan.scenarios.includes('slow-work')) return [GENERAL.disconnected]
  if (plan.output !== undefined) return [joined(GENERAL.flush, flush), ...ifAutomatic]
  return [joined(ledger.mostEarly === 1 ? GENERAL.inWork : GENERAL.buffered, settings), GENERAL.grace]
}

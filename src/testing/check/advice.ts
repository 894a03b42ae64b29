/** Recognizes the client library from its requests, and gives advice on how to fix what the check has found. */
import type { Trial } from './trial.js'

interface Client {
  readonly name: string
  /** A pattern that identifies the library by its software name, its default client id or one of its assignors. */
  readonly sign: RegExp
  /** Advice on how to commit a record's offset only after the consumer has processed the record. */
  readonly commit: string
  /** True if the client auto-commits every 5 s by default, even the offset of a record that is still in progress. */
  readonly commitsInBackground?: boolean
  /** Advice for records that are lost at a shutdown or rebalance. */
  readonly stop?: string
  /** Advice on how to resume at the committed offset. */
  readonly resume?: string
}

const STORE_LATER = 'stores an offset when it hands out the record, and commits it in the background.'

/** The known client libraries. The first match wins, so a framework must come before the client that it is built on. */
const CLIENTS: readonly Client[] = [
  {
    name: 'FastStream',
    sign: /^faststream/,
    commitsInBackground: true,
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
    commit: `By default, librdkafka ${STORE_LATER} Set enable.auto.offset.store=false, and store it after the work.`,
  },
  {
    name: 'aiokafka',
    sign: /^aiokafka/,
    commitsInBackground: true,
    commit:
      `By default, aiokafka ${STORE_LATER} Pass enable_auto_commit=False, and call await consumer.commit() ` +
      'after the work on all records that you have taken.',
  },
  {
    name: 'kafka-python',
    sign: /^kafka-python/,
    commit:
      'kafka-python commits the records of a poll at the next poll, and on close(). Finish them before that. With ' +
      'threads or a queue, pass enable_auto_commit=False, and commit the offsets of finished records yourself.',
  },
  {
    name: 'kafkajs',
    sign: /^kafkajs|^RoundRobinAssigner$/,
    commit:
      'kafkajs commits a record once eachMessage or eachBatch has resolved. Await all work in the handler, and let ' +
      'its errors propagate. If you call commitOffsets() or resolveOffset(), do so after the work.',
    stop: 'If eachBatch can return early, pass eachBatchAutoResolve: false, and call resolveOffset() for each record.',
  },
  {
    name: 'the Java client',
    sign: /^apache-kafka-java/,
    commit:
      'The Java client commits the records of a poll at the next poll, and on close(). Finish them before that. With ' +
      'threads or a queue, set enable.auto.commit=false, and commit the offsets of finished records yourself.',
  },
  {
    name: 'franz-go',
    sign: /^kgo$/,
    commit: 'Finish all records before the next poll, or use AutoCommitMarks() and MarkCommitRecords() after the work.',
  },
  { name: 'Sarama', sign: /^sarama/i, commit: 'Call session.MarkMessage() after the work, not before.' },
  {
    name: 'kafka-go',
    sign: /segmentio\/kafka-go/,
    commit: 'ReadMessage() commits before the work. Call FetchMessage(), and CommitMessages() after the work.',
  },
]

/** If a commit comes at least this long after the previous one, we assume that an auto-commit timer sent it. */
const TIMER_MS_MIN = 1000

const GENERAL = {
  commit: 'Commit an offset only when all records before it are finished. Turn off commits in the background.',
  share: 'Acknowledge a record only after the work. Use explicit acknowledgement if the work outlasts the next poll.',
  transaction: 'Write and flush all results of a record before you commit the transaction that has its offset.',
  resume: 'Resume at the committed offset. Do not seek to the end of the log, and set auto.offset.reset=earliest.',
  flush: 'If the work was done, flush it before the commit: a crash loses what a process has only buffered.',
  repeated:
    'Kafka delivers a record again after a crash. Make the work idempotent, for example with a unique key in the ' +
    'database, or write the results and the offsets in one Kafka transaction. Do not report a duplicate that you ' +
    'skip as finished.',
  dropped:
    'If the consumer skips duplicates, it marks a record as seen before the work is done. Write the mark and the ' +
    'result in one database transaction, or write the mark last.',
  sigterm: 'At shutdown, finish the records in work, or commit only finished ones. Closing a consumer may commit too.',
  rebalance: 'When partitions are revoked, finish the records in work, or commit only finished ones.',
  parallel:
    'Several records were unfinished, so the work probably continues in threads, tasks or a queue. Commit or store ' +
    'an offset only when all records before it are finished.',
  explicit: 'The commit seems to come from your code, not from a timer. Move it behind the work.',
  grace: 'If the consumer saves records and finishes them later, allow more time with --grace.',
  order: 'Finish a record before you start the next one with the same key.',
  // https://github.com/confluentinc/librdkafka/issues/5511
  rebootstrap:
    'After all brokers were down, librdkafka can hang in send_offsets_to_transaction(), also with Apache Kafka. ' +
    'Set metadata.recovery.strategy=none for the producer.',
  stalled:
    'Look for an error that ended the consumer but not its process, and for work that never ends. ' +
    'If the consumer is only slow, raise the timeout.',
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
    ...(counts.lost > 0 ? adviceForLoss(trial) : []),
    counts.stalled > 0 && (mayHangInLibrdkafka ? GENERAL.rebootstrap : GENERAL.stalled),
    counts.repeated > 0 && plan.exactlyOnce === true && GENERAL.repeated,
    counts['out of order'] > 0 && GENERAL.order,
  ].filter(text => text !== false)
}

/**
 * Returns the advice for lost records. It begins with specific advice, based on how the records were lost. The general
 * advice on client configs comes later, because the user may have set those configs correctly already.
 */
function adviceForLoss({ ledger, watch, plan, earlyCommit }: Trial): string[] {
  const client = recognize(watch.signs)
  const passings = [...ledger.open].flatMap(({ passed }) => passed ?? [])
  if (passings.some(({ kind }) => kind === 'skipped')) return [client?.resume ?? GENERAL.resume]
  const { scenario, cause = '' } = passings[0] ?? {}
  if (passings.length > 0 && passings.every(({ kind }) => kind === 'dropped')) return [GENERAL.dropped]
  if (watch.isShareGroup) return [GENERAL.share]
  if (cause.startsWith('Txn')) return [GENERAL.transaction]

  const settings = client?.commit ?? GENERAL.commit
  let first: string | undefined
  if (scenario === 'sigterm' || scenario === 'rebalance') first = `${GENERAL[scenario]} ${client?.stop ?? ''}`.trim()
  else if (client?.commitsInBackground && earlyCommit !== null) {
    if (earlyCommit.count > 1) first = GENERAL.parallel
    else if (earlyCommit.gapMs < TIMER_MS_MIN) first = GENERAL.explicit
  }
  const last = plan.output === undefined ? GENERAL.grace : GENERAL.flush
  return first === undefined ? [settings, last] : [first, `If you have not done so yet: ${settings}`, last]
}

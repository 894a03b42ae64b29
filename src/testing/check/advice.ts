/** Recognizes a client library by its requests, and says how its users avoid what the check has found. */
import type { Trial } from './trial.js'

interface Client {
  readonly name: string
  /** Matches a software name, a default client id or an assignor of the client. */
  readonly sign: RegExp
  /** How to commit a record only after it is finished. */
  readonly commit: string
  /** How to resume at the committed offset. */
  readonly resume?: string
}

const STORE_LATER = 'stores an offset when it hands out the record, and commits it in the background.'

/** Frameworks come before the clients that they use. */
const CLIENTS: readonly Client[] = [
  {
    name: 'FastStream',
    sign: /^faststream/,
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
    commit: `By default, librdkafka ${STORE_LATER} Set enable.auto.offset.store=false, and store it after the work.`,
  },
  {
    name: 'aiokafka',
    sign: /^aiokafka/,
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

const GENERAL = {
  commit: 'Commit an offset only when all records before it are finished. Turn off commits in the background.',
  share: 'Acknowledge a record only after the work. Use explicit acknowledgement if the work outlasts the next poll.',
  transaction: 'Write and flush all results of a record before you commit the transaction that has its offset.',
  resume: 'Resume at the committed offset. Do not seek to the end of the log, and set auto.offset.reset=earliest.',
  flush: 'If the work was done, flush it before the commit: a crash loses what a process has only buffered.',
  repeated:
    'Kafka delivers a record again after a crash. Make the work idempotent, for example with a unique key in the ' +
    'database, or write the results and the offsets in one Kafka transaction.',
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

export function adviceFor({ ledger, watch, plan }: Trial): string[] {
  const { counts, findings } = ledger
  const client = recognize(watch.signs)
  const lost = [...ledger.open].flatMap(({ passed }) => (counts.lost > 0 && passed) || [])
  const early = lost.filter(({ isSkipped }) => !isSkipped)
  const isTransactional = early.some(({ cause }) => cause.startsWith('Txn'))
  const commit = watch.isShareGroup ? GENERAL.share : isTransactional ? GENERAL.transaction : client?.commit
  const usesLibrdkafka = [...watch.signs].some(sign => /^confluent-kafka-|rdkafka/.test(sign))
  const mayHangInLibrdkafka = usesLibrdkafka && watch.producers.size > 0 && ledger.scenario === 'broker-restart'
  return [
    early.length > 0 && (commit ?? GENERAL.commit),
    early.length > 0 && (client === undefined || plan.output !== undefined) && GENERAL.flush,
    early.length < lost.length && (client?.resume ?? GENERAL.resume),
    counts.stalled > 0 && (mayHangInLibrdkafka ? GENERAL.rebootstrap : GENERAL.stalled),
    counts.repeated > 0 && plan.exactlyOnce === true && GENERAL.repeated,
    findings.some(({ kind }) => kind === 'out of order') && GENERAL.order,
  ].filter(text => text !== false)
}

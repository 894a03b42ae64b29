/** Recognizes the client library from its requests, and has the advice that depends on the library. */

export interface Client {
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

export function recognize(signs: ReadonlySet<string>): Client | undefined {
  return CLIENTS.find(({ sign }) => [...signs].some(text => sign.test(text)))
}

import { ask, inVersions, type Step, untilLed } from '../step.js'
import {
  add,
  batchOf,
  COMMITTED,
  describe,
  end,
  fetch,
  init,
  listOffsets,
  MAX_TIMESTAMP,
  of,
  produce,
  producersOf,
  start,
  topicsOf,
  UNCOMMITTED,
  untilState,
} from './producer.js'

const TOPIC = 'txn-records'
const MIXED = 'txn-mixed'
const MARKED = 'txn-marked'
const PRODUCE_VERSIONS = [3, 5, 7, 8, 9, 10, 11]
/** From this version on, Produce adds partitions to the transaction. */
const ADDING_VERSIONS = [12, 13]

/** Transactional batches, markers, and what consumers read. */
export function recordSteps(): Step[] {
  return [
    ...topicsOf({ [TOPIC]: 3, [MIXED]: 2, [MARKED]: 2 }),
    ...untilLed(TOPIC, 3),
    ...untilLed(MIXED, 2),
    ...untilLed(MARKED, 2),
    ...PRODUCE_VERSIONS.flatMap(addedFirstSteps),
    ...ADDING_VERSIONS.flatMap(addedByProduceSteps),
    ...readSteps(),
    ...interleavedSteps(),
    ...invalidSteps(),
    ...sequenceSteps(),
    ...inVersions(1, 2, markerSteps),
    ...invalidMarkerSteps(),
  ]
}

/** Clients below version 12 add partitions before they write to them. */
function addedFirstSteps(v: number): Step[] {
  const id = `records-${v}`
  const send = (sequence: number, about: string, more: object = {}) =>
    produce(v, id, 0, sequence, [`${about} ${v}`], { topic: TOPIC, ...more, step: { about } })
  return [
    start(id),
    send(0, 'not added'),
    add(3, id, 0, [of(TOPIC, 0)]),
    send(0, 'added'),
    send(1, 'acks=1', { acks: 1 }),
    send(0, 'another partition', { index: 1 }),
    fetch(Math.max(4, v), TOPIC, COMMITTED),
    producersOf(TOPIC, 0),
    end(3, id, 0, v % 2 === 0 ? 'commit' : 'abort'),
    untilState(id, v % 2 === 0 ? 'CompleteCommit' : 'CompleteAbort'),
    send(2, 'after the end'),
    producersOf(TOPIC, 0),
  ]
}

function addedByProduceSteps(v: number): Step[] {
  const id = `records-${v}`
  const send = (epoch: number, sequence: number, about: string, more: object = {}) =>
    produce(v, id, epoch, sequence, [`${about} ${v}`], { topic: TOPIC, ...more, step: { about } })
  return [
    start(id),
    send(0, 0, 'the first'),
    send(0, 1, 'the second'),
    send(0, 0, 'another partition', { index: 1 }),
    describe([id]),
    producersOf(TOPIC, 0, 1),
    end(5, id, 0, 'commit'),
    untilState(id, 'CompleteCommit'),
    send(0, 2, 'the epoch of the last transaction'),
    send(1, 2, 'a sequence of the last transaction'),
    describe([id]),
    send(1, 0, 'the next transaction'),
    end(5, id, 1, 'abort'),
    untilState(id, 'CompleteAbort'),
    producersOf(TOPIC, 0, 1),
    send(2, 5, 'not the first sequence in a new partition', { index: 2 }),
    send(2, 0, 'the first sequence in a new partition', { index: 2 }),
    end(5, id, 2, 'commit'),
    untilState(id, 'CompleteCommit'),
  ]
}

/** All of TOPIC, in which some transactions were committed and some aborted. */
function readSteps(): Step[] {
  return [
    ...inVersions(4, 18, v => [UNCOMMITTED, COMMITTED].map(isolation => fetch(v, TOPIC, isolation))),
    ...inVersions(4, 18, v => fetch(v, TOPIC, COMMITTED, 1)),
    ...[3, 7, 20].map(offset => fetch(12, TOPIC, COMMITTED, 0, offset)),
    ...inVersions(2, 11, v => [-1, -2, MAX_TIMESTAMP].map(timestamp => listOffsets(v, TOPIC, COMMITTED, timestamp))),
  ]
}

/** Two transactions and other records in one partition: consumers read up to the first open transaction. */
function interleavedSteps(): Step[] {
  const look = () => [
    ...[UNCOMMITTED, COMMITTED].map(isolation => fetch(12, MIXED, isolation)),
    ...[UNCOMMITTED, COMMITTED].flatMap(isolation =>
      [-1, MAX_TIMESTAMP, 0].map(timestamp => listOffsets(9, MIXED, isolation, timestamp)),
    ),
    producersOf(MIXED, 0),
  ]
  const send = (id: string, epoch: number, sequence: number, value: string) =>
    produce(12, id, epoch, sequence, [value], { topic: MIXED })
  const plain = ask('Produce', 12, {
    acks: -1,
    timeoutMs: 10_000,
    topicData: [{ name: MIXED, partitionData: [{ index: 0, records: batchOf(-1, -1, -1, ['plain'], false) }] }],
  })
  return [
    start('first'),
    start('second'),
    plain,
    send('first', 0, 0, 'first'),
    plain,
    send('second', 0, 0, 'second'),
    ...look(),
    end(5, 'second', 0, 'abort'),
    untilState('second', 'CompleteAbort'),
    ...look(),
    send('second', 1, 0, 'second again'),
    end(5, 'first', 0, 'commit'),
    untilState('first', 'CompleteCommit'),
    ...look(),
    fetch(12, MIXED, COMMITTED, 0, 4),
    end(5, 'second', 1, 'abort'),
    untilState('second', 'CompleteAbort'),
    ...look(),
    ...[1, 3, 5, 6, 7].map(offset => fetch(12, MIXED, COMMITTED, 0, offset)),
    ask('DeleteRecords', 2, {
      timeoutMs: 10_000,
      topics: [{ name: MIXED, partitions: [{ partitionIndex: 0, offset: 4 }] }],
    }),
    fetch(12, MIXED, COMMITTED, 0, 4),
  ]
}

function invalidSteps(): Step[] {
  const id = 'invalid'
  const other = 'invalid-other'
  const versions = [10, 11, 12, 13]
  const send = (v: number, about: string, more: object = {}, epoch = 0) =>
    produce(v, id, epoch, 0, ['invalid'], { topic: MARKED, ...more, step: { about } })
  const ofTwo = (version: number) => ({
    transactionalId: id,
    acks: -1,
    timeoutMs: 10_000,
    topicData: [
      {
        ...(version >= 13 ? { topicId: `$${MARKED}` } : { name: MARKED }),
        partitionData: [id, other].map((producer, index) => ({
          index,
          records: batchOf(`$${producer}`, 0, 0, ['two producers']),
        })),
      },
    ],
  })
  const ignore = ['errorMessage']
  return [
    start(id),
    start(other),
    ...versions.flatMap(v => [
      send(v, 'no transactional id', { transactionalId: null }),
      send(v, 'an empty transactional id', { transactionalId: '' }),
      send(v, 'an unknown transactional id', { transactionalId: 'nobody' }),
      send(v, "another producer's transactional id", { transactionalId: other }),
      send(v, 'a later epoch', {}, 5),
      send(v, 'an unknown producer id', { producerId: 999_999 }),
      send(v, 'an unknown partition', { index: 99 }),
      ask('Produce', v, ofTwo(v), { about: 'two producers', ignore, sort: ['partitionResponses'] }),
    ]),
    describe([id, other]),
    produce(12, id, 0, 0, ['open'], { topic: MARKED }),
    produce(12, id, 0, 1, ['plain'], { topic: MARKED, isTransactional: false, step: { about: 'not transactional' } }),
    produce(12, id, 0, 1, ['internal'], { topic: '__consumer_offsets', step: { about: 'an internal topic' } }),
    ask(
      'Produce',
      11,
      {
        transactionalId: id,
        acks: -1,
        timeoutMs: 10_000,
        topicData: [
          {
            name: MARKED,
            partitionData: [
              { index: 0, records: batchOf(`$${id}`, 0, 1, ['added']) },
              { index: 1, records: batchOf(`$${id}`, 0, 0, ['not added']) },
            ],
          },
        ],
      },
      { about: 'one of two partitions is added', ignore, sort: ['partitionResponses'] },
    ),
    end(5, id, 0, 'abort'),
    untilState(id, 'CompleteAbort'),
    produce(12, id, 1, 0, ['plain'], {
      topic: MARKED,
      isTransactional: false,
      step: { about: 'between transactions' },
    }),
    produce(12, id, 1, 1, ['open'], { topic: MARKED }),
    init(4, id, {}, { about: 'fences an open transaction' }),
    untilState(id, 'CompleteAbort'),
    produce(12, id, 1, 2, ['fenced'], { topic: MARKED, step: { about: 'fenced' } }),
    produce(11, id, 1, 2, ['fenced'], { topic: MARKED, step: { about: 'fenced' } }),
    start(id),
    describe([id]),
    fetch(12, MARKED, COMMITTED),
  ]
}

function sequenceSteps(): Step[] {
  const id = 'sequence'
  const send = (v: number, sequence: number, about: string) =>
    produce(v, id, 0, sequence, [about], { topic: MARKED, index: 1, step: { about } })
  return [
    // Write a record first: unlike Kafka 4.4.0, Ottla requires sequence 0 for the first record ever in a partition.
    start('earlier'),
    produce(12, 'earlier', 0, 0, ['earlier'], { topic: MARKED, index: 1 }),
    end(5, 'earlier', 0, 'commit'),
    untilState('earlier', 'CompleteCommit'),
    start(id),
    add(3, id, 0, [of(MARKED, 1)]),
    send(11, 7, 'an open transaction may begin with any sequence'),
    send(11, 8, 'the next'),
    send(11, 8, 'the next'),
    send(11, 10, 'a gap'),
    send(12, 9, 'the next'),
    send(12, 7, 'an open transaction may begin with any sequence'),
    end(3, id, 0, 'commit'),
    untilState(id, 'CompleteCommit'),
    send(11, 9, 'the next'),
    add(3, id, 0, [of(MARKED, 1)]),
    send(11, 12, 'a gap'),
    send(11, 10, 'the next'),
    end(3, id, 0, 'commit'),
    untilState(id, 'CompleteCommit'),
    fetch(12, MARKED, COMMITTED, 1),
  ]
}

interface MarkerOptions {
  readonly topics?: readonly object[]
  readonly result?: 'commit' | 'abort'
  readonly coordinatorEpoch?: number
  readonly transactionVersion?: number
}

const marker = (producerId: string | number, producerEpoch: number, options: MarkerOptions = {}) => ({
  producerId,
  producerEpoch,
  transactionResult: options.result === 'commit',
  topics: (options.topics ?? [{ name: MARKED, partitionIndexes: [0] }]) as object[],
  coordinatorEpoch: options.coordinatorEpoch ?? 0,
  ...(options.transactionVersion === undefined ? {} : { transactionVersion: options.transactionVersion }),
})

const write = (version: number, markers: readonly object[], step: Step = {}): Step =>
  ask('WriteTxnMarkers', version, { markers }, { sort: ['markers', 'topics', 'partitions'], ...step })

/** Markers as the coordinator and `kafka-transactions abort` send them. */
function markerSteps(v: number): Step[] {
  const versions = v < 2 ? [undefined] : [0, 2]
  return versions.flatMap(transactionVersion => {
    const id = `marked-${v}-${transactionVersion ?? 'old'}`
    const send = (about: string, epoch: number, coordinatorEpoch = 5) => {
      const more = transactionVersion === undefined ? {} : { transactionVersion }
      return write(v, [marker(`$${id}`, epoch, { ...more, coordinatorEpoch })], { about })
    }
    return [
      start(id),
      produce(12, id, 0, 0, ['open'], { topic: MARKED }),
      send('the epoch of the records', 0),
      send('the next epoch', 1),
      send('the next epoch again', 1),
      send('an earlier epoch', 0),
      send('an earlier coordinator', 1, 4),
      producersOf(MARKED, 0),
      end(3, id, 0, 'abort', {}, { about: 'the coordinator knows nothing of these markers' }),
    ]
  })
}

function invalidMarkerSteps(): Step[] {
  const id = 'invalid-marker'
  const topics = (...list: (readonly [name: string, ...partitions: number[]])[]) =>
    list.map(([name, ...partitionIndexes]) => ({ name, partitionIndexes }))
  return [
    start(id),
    ...inVersions(1, 2, v => [
      write(v, [], { about: 'no markers' }),
      write(v, [marker(`$${id}`, 0, { topics: [] })], { about: 'no topics' }),
      write(v, [marker(`$${id}`, 0, { topics: topics([MARKED]) })], { about: 'no partitions' }),
      write(v, [marker(`$${id}`, 0, { topics: topics([MARKED, 0, 99], ['no-such-topic', 0]) })], {
        about: 'unknown partitions',
      }),
      write(v, [marker(`$${id}`, 0), marker(999_999, 3, { result: 'commit' })], { about: 'two producers' }),
      write(v, [marker(888_888, 0, { topics: topics(['__consumer_offsets', 0]) })], { about: 'the offsets topic' }),
      write(v, [marker(-1, -1)], { about: 'no producer' }),
    ]),
    write(2, [marker(777_777, 0, { transactionVersion: 1 })], { about: 'transaction version 1' }),
    write(2, [marker(777_777, 0, { transactionVersion: 9 })], { about: 'transaction version 9' }),
    write(2, [marker(777_777, 0, { transactionVersion: -1 })], { about: 'transaction version -1' }),
    producersOf(MARKED, 0),
  ]
}

import { ask, inVersions, type Step, untilLed } from '../step.js'
import { add, addOffsets, describe, end, init, of, start, topicsOf, untilState } from './producer.js'

const TOPIC = 'txn-coordinator'
const OTHER = 'txn-coordinator-too'
const ADD_VERSIONS = [0, 1, 2, 3, 4, 5]

/** Every request that the transaction coordinator answers, in every state of a transaction. */
export function coordinatorSteps(): Step[] {
  return [
    ...findSteps(),
    ...topicsOf({ [TOPIC]: 3, [OTHER]: 1 }),
    ...untilLed(TOPIC, 3),
    ...untilLed(OTHER),
    // Names that differ only in their last character are in different partitions of __transaction_state.
    ...Array.from({ length: 5 }, (_, index) => start(`ready-${index}`)),
    ...initSteps(),
    ...ADD_VERSIONS.flatMap(addSteps),
    ...inVersions(0, 4, addOffsetsSteps),
    ...inVersions(0, 4, endSteps),
    ...endWithNewEpochSteps(),
    ...inVersions(4, 5, preparedSteps),
    ...deletedTopicSteps(),
  ]
}

function findSteps(): Step[] {
  const ignore = ['nodeId', 'errorMessage']
  const ready = { retry: { pointer: '/errorCode', until: 0 }, ignore }
  return [
    ask('FindCoordinator', 1, { key: 'a', keyType: 1 }, { ...ready, about: 'the topic is created' }),
    ...inVersions(1, 3, v => ask('FindCoordinator', v, { key: 'a', keyType: 1 }, { ignore })),
    ...inVersions(1, 3, v => ask('FindCoordinator', v, { key: '', keyType: 1 }, { ignore })),
    ...inVersions(4, 6, v =>
      ask('FindCoordinator', v, { coordinatorKeys: ['a', '', 'b', 'a'], keyType: 1 }, { ignore }),
    ),
    ...inVersions(4, 6, v => ask('FindCoordinator', v, { coordinatorKeys: [], keyType: 1 })),
  ]
}

function initSteps(): Step[] {
  const save = (id: string) => ({ save: { [id]: '/producerId' } })
  const expecting = (version: number, id: string, producerEpoch: number, about: string, more: object = {}) =>
    init(version, id, { producerId: `$${id}`, producerEpoch, ...more }, { about })
  return [
    ...inVersions(0, 5, v => [
      init(v, `init-${v}`, {}, save(`init-${v}`)),
      init(v, `init-${v}`, {}, { about: 'once more' }),
      ...[0, -1, 900_001, 2_147_483_647].map(transactionTimeoutMs => init(v, `init-${v}`, { transactionTimeoutMs })),
      init(v, `init-${v}`, { transactionTimeoutMs: 900_000 }),
      init(v, ''),
    ]),
    ...inVersions(3, 5, v => [
      expecting(v, `init-${v}`, 2, 'the current epoch'),
      expecting(v, `init-${v}`, 2, 'a retry'),
      expecting(v, `init-${v}`, 0, 'an old epoch'),
      expecting(v, `init-${v}`, 9, 'a later epoch'),
      expecting(v, `init-${v}`, 3, 'another producer id', { producerId: 999_999 }),
      expecting(v, `init-${v}`, -1, 'an id without epoch'),
      expecting(v, `init-${v}`, 3, 'an epoch without id', { producerId: -1 }),
      init(v, `init-${v}-new`, { producerId: 999_999, producerEpoch: 5 }, { ...save('new'), about: 'an unknown id' }),
      expecting(v, `init-${v}`, 3, 'the current epoch again'),
      init(v, `init-${v}`, {}, { about: 'another instance' }),
      expecting(v, `init-${v}`, 4, 'a retry after another instance'),
    ]),
    init(5, '', { transactionTimeoutMs: 0 }, { about: 'no name and no timeout' }),
    // Kafka does not support version 6 yet.
    init(6, 'init-6', {}, { on: 'init-6' }),
    { close: 'init-6' },
  ]
}

function addSteps(v: number): Step[] {
  const id = `add-${v}`
  const other = `add-${v}-other`
  const verify = (epoch: number, topics: readonly object[], about: string, more: object = {}) =>
    v < 4 ? [] : [add(v, id, epoch, topics, { verifyOnly: true, ...more }, { about: `verify: ${about}` })]
  return [
    start(id),
    start(other),
    ...verify(0, [of(TOPIC, 0)], 'no transaction'),
    add(v, id, 0, [], {}, { about: 'no topics' }),
    add(v, id, 0, [of(TOPIC)], {}, { about: 'no partitions' }),
    describe([id]),
    add(v, id, 0, [of(TOPIC, 0)]),
    add(v, id, 0, [of(TOPIC, 0)], {}, { about: 'once more' }),
    add(v, id, 0, [of(TOPIC, 1, 0, 1)], {}, { about: 'a partition twice' }),
    add(v, id, 0, [of(TOPIC, 1), of(TOPIC, 2)], {}, { about: 'a topic twice' }),
    add(v, id, 0, [of(TOPIC, 0, 99)], {}, { about: 'an unknown partition' }),
    add(v, id, 0, [of(TOPIC, 0), of('no-such-topic', 0)], {}, { about: 'an unknown topic' }),
    add(v, id, 0, [of('', 0)], {}, { about: 'an empty topic name' }),
    add(v, id, 0, [of('__consumer_offsets', 0)], {}, { about: 'an internal topic' }),
    ...verify(0, [of(TOPIC, 0, 1)], 'added partitions'),
    ...verify(0, [of(TOPIC, 0), of(OTHER, 0)], 'one partition that is missing'),
    ...verify(0, [of(TOPIC, 99)], 'an unknown partition'),
    ...verify(1, [of(TOPIC, 0)], 'a later epoch'),
    ...verify(0, [of(TOPIC, 0)], 'another producer id', { producerId: `$${other}` }),
    ...verify(0, [], 'no topics'),
    add(v, id, 1, [of(TOPIC, 0)], {}, { about: 'a later epoch' }),
    add(v, id, -1, [of(TOPIC, 0)], {}, { about: 'an earlier epoch' }),
    add(v, id, 0, [of(TOPIC, 0)], { producerId: `$${other}` }, { about: 'another producer id' }),
    add(v, 'nobody', 0, [of(TOPIC, 0)], { producerId: 7 }, { about: 'an unknown transactional id' }),
    add(v, '', 0, [of(TOPIC, 0)], { producerId: 7 }, { about: 'an empty transactional id' }),
    describe([id]),
    end(1, id, 0, 'abort'),
    untilState(id, 'CompleteAbort'),
    ...(v < 4 ? [] : [manySteps(v, id, other)]),
  ]
}

/** Brokers add and verify partitions of several transactions with one request. */
function manySteps(version: number, id: string, other: string): Step {
  const transaction = (transactionalId: string, producerId: string | number, verifyOnly: boolean) => ({
    transactionalId,
    producerId,
    producerEpoch: 0,
    verifyOnly,
    topics: [of(TOPIC, 0)],
  })
  const transactions = [
    transaction(id, `$${id}`, true),
    transaction(other, `$${other}`, false),
    transaction('nobody', 7, true),
  ]
  return ask('AddPartitionsToTxn', version, { transactions }, { about: 'several', sort: ['resultsByTransaction'] })
}

function addOffsetsSteps(v: number): Step[] {
  const id = `add-offsets-${v}`
  return [
    start(id),
    addOffsets(v, id, 0, 'group'),
    addOffsets(v, id, 0, 'group'),
    addOffsets(v, id, 0, ''),
    addOffsets(v, id, 1, 'group'),
    addOffsets(v, id, 0, 'group', { producerId: 999_999 }),
    addOffsets(v, id, 0, 'group', { transactionalId: 'nobody' }),
    addOffsets(v, id, 0, 'group', { transactionalId: '' }),
    end(Math.min(v, 4), id, 0, 'commit'),
    untilState(id, 'CompleteCommit'),
  ]
}

/** EndTxn of clients that keep their epoch. */
function endSteps(v: number): Step[] {
  const id = `end-${v}`
  const at = (result: 'commit' | 'abort', about: string) => end(v, id, 0, result, {}, { about })
  return [
    start(id),
    at('commit', 'commit without a transaction'),
    at('abort', 'abort without a transaction'),
    add(3, id, 0, [of(TOPIC, 0, 1, 2)]),
    end(v, id, 1, 'commit', {}, { about: 'a later epoch' }),
    end(v, id, 0, 'commit', { producerId: 999_999 }, { about: 'another producer id' }),
    end(v, id, 0, 'commit', { transactionalId: 'nobody' }),
    end(v, id, 0, 'commit', { transactionalId: '' }),
    at('commit', 'commit'),
    untilState(id, 'CompleteCommit'),
    at('commit', 'commit again'),
    at('abort', 'abort what was committed'),
    add(3, id, 0, [of(TOPIC, 0)]),
    at('abort', 'abort'),
    untilState(id, 'CompleteAbort'),
    at('abort', 'abort again'),
    at('commit', 'commit what was aborted'),
    start(id),
    end(v, id, 0, 'commit', {}, { about: 'an earlier epoch' }),
  ]
}

/** EndTxn version 5, with which every transaction has its own epoch (KIP-890). */
function endWithNewEpochSteps(): Step[] {
  const id = 'end-5'
  const at = (epoch: number, result: 'commit' | 'abort', about: string) => end(5, id, epoch, result, {}, { about })
  return [
    start(id),
    at(0, 'commit', 'commit without a transaction'),
    at(0, 'abort', 'abort without a transaction'),
    untilState(id, 'CompleteAbort'),
    at(0, 'abort', 'abort without a transaction again'),
    at(0, 'commit', 'a commit that differs from the first request'),
    at(1, 'commit', 'commit without a transaction after an abort'),
    at(1, 'abort', 'abort without a transaction after an abort'),
    untilState(id, 'CompleteAbort'),
    add(3, id, 2, [of(TOPIC, 0, 1)]),
    at(1, 'abort', 'abort again when the next transaction has begun'),
    end(5, id, 2, 'commit', { producerId: 999_999 }, { about: 'another producer id' }),
    end(5, id, 2, 'commit', { transactionalId: 'nobody' }),
    end(5, id, 2, 'commit', { transactionalId: '' }),
    at(9, 'commit', 'a later epoch'),
    at(2, 'commit', 'commit'),
    untilState(id, 'CompleteCommit'),
    at(2, 'commit', 'commit again'),
    at(2, 'abort', 'an abort that differs from the first request'),
    at(3, 'commit', 'commit without a transaction after a commit'),
    at(1, 'commit', 'an earlier epoch'),
    at(3, 'abort', 'abort without a transaction after a commit'),
    untilState(id, 'CompleteAbort'),
    add(3, id, 3, [of(TOPIC, 0)], {}, { about: 'the epoch before the abort' }),
    init(5, id, { producerId: `$${id}`, producerEpoch: 3 }, { about: 'continues with the epoch before the abort' }),
    init(5, id, { producerId: `$${id}`, producerEpoch: 4 }, { about: 'continues with the current epoch' }),
    describe([id]),
  ]
}

/**
 * Requests while a transaction is prepared. It stays so because the partition has a marker with a later epoch, so that
 * it refuses the marker of the coordinator.
 */
function preparedSteps(v: number): Step[] {
  const id = `prepared-${v}`
  /** The epoch of the client after EndTxn. */
  const next = v < 5 ? 0 : 1
  const marker = {
    producerId: `$${id}`,
    producerEpoch: 7,
    topics: [{ name: OTHER, partitionIndexes: [0] }],
    coordinatorEpoch: 0,
  }
  return [
    start(id),
    add(3, id, 0, [of(TOPIC, 0), of(OTHER, 0)]),
    ask('WriteTxnMarkers', 1, { markers: [marker] }),
    end(v, id, 0, 'commit'),
    untilState(id, 'PrepareCommit'),
    end(v, id, 0, 'commit', {}, { about: 'commit again while prepared' }),
    end(v, id, 0, 'abort', {}, { about: 'abort while prepared' }),
    end(v, id, next, 'commit', {}, { about: 'commit with the next epoch while prepared' }),
    end(v, id, 9, 'commit', {}, { about: 'commit with a later epoch while prepared' }),
    end(v, id, next, 'commit', { producerId: 999_999 }, { about: 'commit of another producer while prepared' }),
    add(3, id, next, [of(TOPIC, 0)], {}, { about: 'add while prepared' }),
    add(3, id, 9, [of(TOPIC, 0)], {}, { about: 'add with a later epoch while prepared' }),
    add(5, id, next, [of(TOPIC, 0)], { verifyOnly: true }, { about: 'verify while prepared' }),
    add(5, id, 9, [of(TOPIC, 0)], { verifyOnly: true }, { about: 'verify with a later epoch while prepared' }),
    addOffsets(3, id, next, 'group'),
    init(5, id, {}, { about: 'another instance while prepared' }),
    init(5, id, { producerId: 999_999, producerEpoch: 0 }, { about: 'another producer id while prepared' }),
    // The partitions whose markers are written leave the transaction only in memory.
    describe([id], { ignore: ['transactionStartTimeMs', 'topics'] }),
  ]
}

/** A transaction completes although one of its topics was deleted. */
function deletedTopicSteps(): Step[] {
  const topic = 'txn-deleted'
  const id = 'deleted-topic'
  return [
    ...topicsOf({ [topic]: 1 }),
    ...untilLed(topic),
    start(id),
    add(3, id, 0, [of(topic, 0), of(TOPIC, 0)]),
    ask('DeleteTopics', 6, { timeoutMs: 10_000, topics: [{ name: topic }] }),
    describe([id]),
    end(3, id, 0, 'commit'),
    untilState(id, 'CompleteCommit'),
  ]
}

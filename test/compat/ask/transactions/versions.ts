import { BARRIER } from '../barriers.js'
import { ask, inVersions, type Step, untilLed } from '../step.js'
import { add, describe, end, init, of, produce, producersOf, start, topicsOf, untilState } from './producer.js'

const TOPIC = 'txn-versions'
const UPGRADE = 1
const SAFE_DOWNGRADE = 2
const UNSAFE_DOWNGRADE = 3

/** How the broker ends transactions by itself, with each transaction.version. */
export function versionSteps(): Step[] {
  return [
    ...topicsOf({ [TOPIC]: 1 }),
    ...untilLed(TOPIC),
    ...invalidLevelSteps(),
    ...levelSteps(2),
    ...setLevel(1, SAFE_DOWNGRADE),
    ...levelSteps(1),
    ...setLevel(0, SAFE_DOWNGRADE),
    ...levelSteps(0),
    ...setLevel(2, UPGRADE),
    ...listSteps(),
  ]
}

const update = (maxVersionLevel: number, upgradeType: number, more: object = {}): Step =>
  ask('UpdateFeatures', 1, {
    timeoutMs: 10_000,
    featureUpdates: [{ feature: 'transaction.version', maxVersionLevel, upgradeType }],
    ...more,
  })

/** Sets the level and waits until the broker has applied it. */
const setLevel = (level: number, upgradeType: number): Step[] => [update(level, upgradeType), BARRIER]

function invalidLevelSteps(): Step[] {
  const only = { validateOnly: true }
  return [
    update(3, UPGRADE, only),
    update(-1, UPGRADE, only),
    update(1, UPGRADE, only),
    update(2, UPGRADE, only),
    update(1, SAFE_DOWNGRADE, only),
    update(1, UNSAFE_DOWNGRADE, only),
    update(0, UNSAFE_DOWNGRADE, only),
  ]
}

function levelSteps(level: number): Step[] {
  // With level 0, Kafka 4.4 fails if a client uses these versions, and the transactional id is unusable afterwards.
  const endVersions = level === 0 ? [3] : [3, 5]
  return endVersions.flatMap(endVersion => [...fenceSteps(level, endVersion), ...timeoutSteps(level, endVersion)])
}

/** Begins a transaction with epoch 0. */
const open = (id: string): Step[] => [add(3, id, 0, [of(TOPIC, 0)]), produce(11, id, 0, 0, ['open'], { topic: TOPIC })]

/** A new instance of a producer ends the transaction of the previous one. */
function fenceSteps(level: number, endVersion: number): Step[] {
  const id = `fenced-${level}-${endVersion}`
  const fenced = { about: 'fenced' }
  return [
    start(id),
    ...open(id),
    init(5, id, {}, { about: 'another instance' }),
    untilState(id, 'CompleteAbort'),
    producersOf(TOPIC, 0),
    end(endVersion, id, 0, 'commit', {}, { about: 'commit of a fenced producer' }),
    end(endVersion, id, 0, 'abort', {}, { about: 'abort of a fenced producer' }),
    start(id),
    describe([id]),
    ...(level === 0 ? [11] : [11, 12]).map(v => produce(v, id, 0, 1, ['fenced'], { topic: TOPIC, step: fenced })),
    add(3, id, 0, [of(TOPIC, 0)], {}, fenced),
    end(endVersion, id, 0, 'commit', {}, { about: 'commit when the next producer has started' }),
    end(endVersion, id, 0, 'abort', {}, { about: 'abort when the next producer has started' }),
    init(5, id, { producerId: `$${id}`, producerEpoch: 0 }, { about: 'a fenced producer continues' }),
  ]
}

/** The coordinator aborts a transaction that takes too long. */
function timeoutSteps(level: number, endVersion: number): Step[] {
  const id = `late-${level}-${endVersion}`
  return [
    start(id, { transactionTimeoutMs: 300 }),
    ...open(id),
    untilState(id, 'CompleteAbort'),
    producersOf(TOPIC, 0),
    produce(11, id, 0, 1, ['late'], { topic: TOPIC, step: { about: 'after the timeout' } }),
    end(endVersion, id, 0, 'commit', {}, { about: 'commit after the timeout' }),
    end(endVersion, id, 0, 'abort', {}, { about: 'abort after the timeout' }),
    init(5, id, { producerId: `$${id}`, producerEpoch: 0 }, { about: 'continue after the timeout' }),
    init(5, id, { producerId: `$${id}`, producerEpoch: 1 }, { about: 'continue after the timeout' }),
    start(id),
  ]
}

function listSteps(): Step[] {
  const list = (version: number, request: object, about: string): Step =>
    ask('ListTransactions', version, request, { about, sort: ['transactionStates', 'unknownStateFilters'] })
  const open = 'list-open'
  return [
    start(open),
    add(3, open, 0, [of(TOPIC, 0)]),
    describe([open, '', 'nobody', open]),
    describe([]),
    ...inVersions(0, 2, v => [
      list(v, {}, 'all'),
      list(v, { stateFilters: ['Ongoing', 'Empty'] }, 'two states'),
      list(v, { stateFilters: ['ongoing', 'NoSuchState', 'Dead'] }, 'unknown states'),
      list(v, { producerIdFilters: [`$${open}`, 999_999] }, 'a producer'),
      list(v, { producerIdFilters: [999_999], stateFilters: ['Ongoing'] }, 'no such producer'),
    ]),
    ...inVersions(1, 2, v => [
      list(v, { durationFilter: 0 }, 'longer than 0 ms'),
      list(v, { durationFilter: 86_400_000 }, 'longer than a day'),
      list(v, { durationFilter: -2 }, 'a negative duration'),
    ]),
    ...['list-.*', 'list', '', '(', '[a-c]+', 'late-[0-2]-5', '(?i)LIST-OPEN'].map(transactionalIdPattern =>
      list(2, { transactionalIdPattern }, 'a pattern'),
    ),
    end(3, open, 0, 'abort'),
    untilState(open, 'CompleteAbort'),
  ]
}

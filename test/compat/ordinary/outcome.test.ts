import assert from 'node:assert/strict'
import { test } from 'node:test'
import { diskLimitKib, findWorse, type Outcome, type Sent, tallyPhase } from './outcome.js'

interface Run {
  readonly batch?: Partial<Sent>
  readonly stored?: readonly string[]
  readonly missed?: number
}

/** By default, a producer sends two records, which are acknowledged, stored and delivered. */
function outcomeOf({ batch, stored = ['a', 'b'], missed = 0 }: Run = {}): Outcome {
  const sent = { producer: 'writer', keys: ['a', 'b'], isAcknowledged: true, mayRepeat: false, ...batch }
  const phases = { end: tallyPhase([sent], { reader: missed }, stored) }
  return { phases, errors: [], interventions: [], observations: { records: 200, offset: '42' }, diskKib: 4000 }
}

const GOOD = outcomeOf()
const WORSE: Readonly<Record<string, Outcome>> = {
  'end: writer: 2 records failed, with Kafka 0': outcomeOf({ batch: { isAcknowledged: false }, stored: [] }),
  'end: reader: 1 records missed, with Kafka 0': outcomeOf({ missed: 1 }),
  'end: writer: 1 records lost, with Kafka 0': outcomeOf({ stored: ['a', 'other'] }),
  'end: writer: 1 records duplicated, with Kafka 0': outcomeOf({ stored: ['a', 'b', 'b'] }),
  'an error that Kafka does not cause: writer: _FATAL': { ...GOOD, errors: ['writer: _FATAL'] },
  'a person has to free the disk': { ...GOOD, interventions: ['free the disk'] },
  'records: 20, with Kafka 200': { ...GOOD, observations: { records: 20, offset: '42' } },
  '8000 KiB on disk, with Kafka 4000': { ...GOOD, diskKib: 8000 },
}

for (const [problem, outcome] of Object.entries(WORSE)) {
  test(`an outcome is worse only if Kafka does better: ${problem}`, () => {
    assert.deepEqual(findWorse(outcome, GOOD), [problem])
    assert.deepEqual(findWorse(outcome, outcome), [])
    assert.deepEqual(findWorse(GOOD, outcome), [])
  })
}

test('a shorter phase with fewer records is not worse', () => {
  assert.deepEqual(findWorse(outcomeOf({ batch: { keys: ['a'] }, stored: ['a'] }), GOOD), [])
})

test('a record that the application has sent twice may be stored twice', () => {
  assert.deepEqual(findWorse(outcomeOf({ batch: { mayRepeat: true }, stored: ['a', 'b', 'a', 'b'] }), GOOD), [])
})

test("one producer's loss with Kafka does not excuse that of another", () => {
  const kafka = outcomeOf({ batch: { producer: 'other' }, stored: [] })
  assert.deepEqual(findWorse(outcomeOf({ stored: [] }), kafka), ['end: writer: 2 records lost, with Kafka 0'])
})

test('an observed text must be the same, even if it looks like a higher number', () => {
  const outcome = { ...GOOD, observations: { records: 200, offset: '43' } }
  assert.deepEqual(findWorse(outcome, GOOD), ['offset: 43, with Kafka 42'])
})

test('disk use may reach its limit', () => {
  assert.deepEqual(findWorse({ ...GOOD, diskKib: diskLimitKib(GOOD) }, GOOD), [])
})

test('a missing phase is reported', () => {
  assert.deepEqual(findWorse({ ...GOOD, phases: {} }, GOOD), ['the phases are [], with Kafka [end]'])
})

test('an observation that Kafka lacks is reported', () => {
  const kafka = { ...GOOD, observations: { records: 200 } }
  assert.deepEqual(findWorse(GOOD, kafka), ['the observations are [offset, records], with Kafka [records]'])
})

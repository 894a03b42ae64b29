import assert from 'node:assert/strict'
import { test } from 'node:test'
import { adviceForLoss } from '#src/testing/check/advice.js'
import type { Observations } from '#src/testing/check/observations.js'

const NOTHING_SPECIAL: Observations = {
  passing: 'early',
  isBeforeFaults: false,
  disruption: 'none',
  error: 'none',
  wasHeld: false,
  hasErrorStatus: false,
  errorStatus: undefined,
  whenWrittenAgain: 'untried',
  isLaterFinished: false,
  isTimer: false,
  isTransactional: false,
  commitsEarly: false,
  commitsBeforeWork: false,
  commitsOnTime: false,
  coversSeveral: false,
  isConcurrent: false,
  hasPassedSlowWork: true,
  isShareGroup: false,
  hasOutput: false,
  hasDeadLetters: false,
  isRetry: false,
}
const SWALLOWED = /^The consumer went on to other records/
const OVERTAKEN = /^A later record overtook/
const STATUS_500 = { hasErrorStatus: true, errorStatus: 500 }

const CASES: Readonly<Record<string, readonly [Partial<Observations>, RegExp]>> = {
  'a sequential consumer cannot overtake': [{ isLaterFinished: true }, SWALLOWED],
  'nor can it during a shutdown': [{ isLaterFinished: true, disruption: 'sigterm' }, SWALLOWED],
  'nor in a transaction': [{ isLaterFinished: true, isTransactional: true }, SWALLOWED],
  'one early commit among timely ones is a swallowed error': [{ commitsOnTime: true }, SWALLOWED],
  'a held record that a later one has passed was overtaken': [{ isLaterFinished: true, wasHeld: true }, OVERTAKEN],
  'a result after its commit proves overtaking': [{ isLaterFinished: true, commitsEarly: true }, OVERTAKEN],
  'concurrency alone leaves both causes open': [
    { isLaterFinished: true, isConcurrent: true },
    /may have overtaken.*error that the handler swallows/,
  ],
  'an error status outweighs concurrency': [{ ...STATUS_500, isLaterFinished: true, isConcurrent: true }, /status 500/],
  'an error status outweighs a crash': [{ ...STATUS_500, passing: 'dropped' }, /status 500/],
  'an error status does not excuse an early commit': [
    { ...STATUS_500, commitsEarly: true },
    /before its work was done/,
  ],
  'a retry that is skipped as a duplicate was marked too early': [
    { ...STATUS_500, whenWrittenAgain: 'skipped' },
    /marks a record as seen/,
  ],
  'a held record was committed before its work': [{ wasHeld: true, commitsOnTime: true }, /before its work was done/],
  'a single 503 was ignored': [{ error: 'status' }, /503.*Check the status/],
  'many 503s have outlasted the retries': [{ error: 'statusOutage' }, /503.*gave the record up/],
  'a cut connection was swallowed': [{ error: 'error', isLaterFinished: true }, /^The work failed with an error/],
  'an aborted transaction needs a seek': [{ error: 'error', isTransactional: true }, /seek back/],
  'a retry was committed too early': [{ isRetry: true }, /retry was committed before/],
  'a refused dead letter was ignored': [{ error: 'deadLetter' }, /refused a dead letter/],
  'a shutdown commits too much': [{ disruption: 'sigterm', commitsOnTime: true }, /^At shutdown/],
  'a lost broker cancels the work': [{ disruption: 'disconnect', commitsOnTime: true }, /lost its connection/],
}

for (const [name, [seen, advice]] of Object.entries(CASES)) {
  test(name, () => assert.match(adviceForLoss({ ...NOTHING_SPECIAL, ...seen }).join(' '), advice))
}

import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import type { CheckOptions } from '#src/index.js'
import { planOf } from '#src/testing/check/check-plan.js'
import type { CheckTarget } from '#src/testing/check/check-target.js'
import { reportSkippedAtStart } from '#src/testing/check/judge.js'
import { reportOf } from '#src/testing/check/report.js'
import { Trial } from '#src/testing/check/trial.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'

const kafka = await startBrokerFor({ after })

/** Reports on a check whose scenario was carried out. `observe` enters what the consumer did with the keys a, b, a. */
function reportAfter(observe: (trial: Trial) => void, options: Partial<CheckOptions> = {}) {
  const consumer = { command: ['app'], topic: 't', group: 'g', finished: () => [] }
  const plan = planOf({ ...consumer, scenarios: ['commit-crash'], ...options })
  const trial = new Trial(plan, { kafka, inside: { topic: () => ({ id: 'id' }) } } as unknown as CheckTarget)
  for (const [offset, key] of [...'aba'].entries())
    trial.ledger.add({ key, record: { key, value: '' }, partition: 0, offset, isCopy: false, writtenAt: 0 })
  observe(trial)
  reportSkippedAtStart(trial)
  return reportOf(trial, new Map([['commit-crash', { hasHappened: true, note: '' }]]), 0)
}

interface Behaviour {
  readonly observe: (trial: Trial) => void
  readonly verdict: string
  readonly says: RegExp
  readonly declaration: Partial<CheckOptions>
}

const BEHAVIOURS: Readonly<Record<string, Behaviour>> = {
  'starts at the end': {
    observe: ({ ledger }) => ledger.resume(0, 1, 0),
    verdict: 'fail',
    says: /fromBeginning: true.*--allow start-at-end/,
    declaration: { allow: ['start-at-end'] },
  },
  'reorders the records of a key': {
    observe: ({ ledger }) => ['a 2', 'a 0'].map(line => ledger.finish(line, 1)),
    verdict: 'fail',
    says: /--allow out-of-order/,
    declaration: { allow: ['out-of-order'] },
  },
  'gives no result for a record': {
    observe: ({ ledger }) => ledger.countFiltered(ledger.entryOf('b')!),
    verdict: 'not shown',
    says: /1 record gave no result.*--no-filter.*--filter/,
    declaration: { filter: true },
  },
  'writes with acks=1': {
    observe: ({ watch }) => Object.assign(watch, { weakAcks: 1 }),
    verdict: 'not shown',
    says: /Set acks=all/,
    declaration: { allow: ['weak-acks'] },
  },
  'finishes slow records at the same time': {
    observe({ ledger, examiner }) {
      ledger.finish('a 0', 50)
      examiner.closestMs = 10
    },
    verdict: 'not shown',
    says: /could not hold one of them up/,
    declaration: { allow: ['overlap'] },
  },
}

for (const [name, { observe, verdict, says, declaration }] of Object.entries(BEHAVIOURS)) {
  test(`a consumer that ${name} passes only if that is declared`, () => {
    const report = reportAfter(observe)
    assert.equal(report.verdict, verdict, report.text)
    assert.match([...report.advice, ...report.warnings].join(), says)

    const declared = reportAfter(observe, declaration)
    assert.deepEqual({ verdict: declared.verdict, advice: declared.advice }, { verdict: 'pass', advice: [] })
  })
}

test('a sequential consumer passes without a warning, even if a late read finds two of its records', () => {
  const { verdict, warnings } = reportAfter(({ ledger, examiner }) => {
    ledger.resume(0, 0, 0)
    for (const line of ['a 0', 'b', 'a 2']) ledger.finish(line, 500)
    examiner.closestMs = 60
  })
  assert.deepEqual({ verdict, warnings }, { verdict: 'pass', warnings: [] })
})

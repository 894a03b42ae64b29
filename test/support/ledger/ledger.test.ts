import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Ledger, type Log, type Origin, valuesOf } from './ledger.js'

const SENT: Readonly<Record<string, Origin>> = {
  first: { order: { writer: 'idempotent', number: 0 } },
  second: { order: { writer: 'idempotent', number: 1 } },
  pending: { order: { writer: 'idempotent', number: 2 } },
  other: { order: { writer: 'another', number: 0 } },
  retried: { mayRepeat: true },
  aborted: {},
}

/** `first` is acknowledged at offset 0, `second` without an offset, and `aborted` is refused. */
function createLedger(): Ledger {
  const ledger = new Ledger('orders-0', { originOf: value => SENT[value] ?? null, hasNoGaps: true })
  ledger.acknowledge('first', 0)
  ledger.acknowledge('second')
  ledger.refuse('aborted')
  return ledger
}

const kindsIn = (log: Log, ledger = createLedger()) => ledger.check(log).map(({ kind }) => kind)

const CASES: readonly [name: string, values: string[], kinds: string[]][] = [
  ['an unacknowledged record may be missing', ['first', 'second'], []],
  ['an unacknowledged record may appear', ['first', 'second', 'pending'], []],
  ['the order of two writers is free', ['first', 'second', 'other'], []],
  ['a producer without idempotence may repeat a record', ['first', 'retried', 'second', 'retried'], []],
  ['an empty log has lost each acknowledged record', [], ['lost', 'lost']],
  ['a record that was acknowledged without an offset must stay', ['first'], ['lost']],
  ['a replaced record is changed and lost', ['other', 'second'], ['changed', 'lost']],
  ['a moved record is changed', ['other', 'first', 'second'], ['changed']],
  ['each surplus copy is a duplicate', ['first', 'second', 'first', 'first'], ['duplicated', 'duplicated']],
  ['an unacknowledged record must not repeat either', ['first', 'second', 'other', 'other'], ['duplicated']],
  ['a writer must keep its order', ['first', 'pending', 'second'], ['reordered']],
  ['a record that nobody sent is unexpected', ['first', 'second', 'stranger'], ['unexpected']],
  ['a refused record must not appear', ['first', 'second', 'aborted'], ['refused']],
]

for (const [name, values, kinds] of CASES) test(name, () => assert.deepEqual(kindsIn(values.entries()), kinds))

test('a missing offset is a gap', () => {
  assert.deepEqual(kindsIn(new Map<number, string>().set(0, 'first').set(2, 'second')), ['gap'])
})

test('a record that was read must stay at its offset, even if another copy remains', () => {
  const ledger = createLedger()
  ledger.confirm(3, 'retried', 'was read')
  assert.deepEqual(kindsIn(['first', 'second', 'retried'].entries(), ledger), ['lost'])
})

test('an offset that is acknowledged twice is reported at once, and by each later check', () => {
  const ledger = createLedger()
  assert.equal(ledger.acknowledge('other', 0)?.kind, 'changed')
  assert.deepEqual(kindsIn(['first', 'second'].entries(), ledger), ['changed'])
})

test('a ledger without rules accepts any record once', () => {
  const findings = new Ledger('orders-0').check(['b', 'a', 'b'].entries())
  assert.deepEqual([findings.length, valuesOf(findings, 'duplicated')], [1, ['b']])
})

test('verify throws with the counts and the records', () => {
  createLedger().verify(['first', 'second'].entries())
  assert.throws(() => createLedger().verify(['first'].entries()), /1 lost, of 2 acknowledged records\norders-0: second/)
})

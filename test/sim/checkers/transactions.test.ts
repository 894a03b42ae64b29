import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Violation } from './history.js'
import { outputValue, TransactionHistory } from './transactions.js'

const OUTPUTS = ['output-0', 'output-1']

/** Begins a transaction with one record for each input value, in turn to both partitions. */
function begin(history: TransactionHistory, t: string, inputs: readonly string[], position = 1): void {
  const all = inputs.map((input, i) => outputValue(t, i, input))
  const values = Object.fromEntries(OUTPUTS.map((name, partition) => [name, all.filter((_, i) => i % 2 === partition)]))
  history.add({ e: 'transaction', t, values, offsets: { 'input-0': position } })
}

function commit(history: TransactionHistory, t: string, inputs: readonly string[]): void {
  begin(history, t, inputs)
  history.add({ e: 'committing', t })
  history.add({ e: 'transactionCommitted', t })
}

type Log = ReadonlyMap<string, ReadonlyMap<number, string>>

/** The output partitions with these values. */
function outputs(...partitions: readonly (readonly string[])[]): Log {
  return new Map(partitions.map((values, i) => [OUTPUTS[i]!, new Map(values.entries())]))
}

function inputs(...values: readonly string[]): Log {
  return new Map([['input-0', new Map(values.entries())]])
}

test('a committed and an aborted transaction pass', () => {
  const history = new TransactionHistory()
  begin(history, 'a', ['i0', 'i1', 'i2'])
  history.add({ e: 'transactionAborted', t: 'a' })
  commit(history, 'b', ['i0', 'i1', 'i2'])
  history.checkAll(outputs(['b/0 i0', 'b/2 i2'], ['b/1 i1']), inputs('i0', 'i1', 'i2'))
  assert.equal(history.commits, 1)
})

test('a transaction with an unknown result may be there as a whole or not at all', () => {
  const history = new TransactionHistory()
  begin(history, 'a', ['i0', 'i1'])
  history.add({ e: 'committing', t: 'a' })
  history.checkAll(outputs(['a/0 i0'], ['a/1 i1']), inputs('i0', 'i1'))
  history.checkAll(outputs([], []), inputs())
  assert.throws(() => history.checkAll(outputs(['a/0 i0'], []), inputs('i0')), /transactions are atomic/)
})

test('lost, reordered and aborted records are found', () => {
  const history = new TransactionHistory()
  commit(history, 'a', ['i0', 'i1', 'i2'])
  assert.throws(() => history.checkAll(outputs([], []), inputs()), /a is committed .* returns nothing/)
  const turned = outputs(['a/2 i2', 'a/0 i0'], ['a/1 i1'])
  assert.throws(() => history.checkAll(turned, inputs('i0', 'i1', 'i2')), /transactions are atomic/)
  begin(history, 'b', ['i3'])
  history.add({ e: 'transactionAborted', t: 'b' })
  const withAborted = outputs(['a/0 i0', 'a/2 i2', 'b/0 i3'], ['a/1 i1'])
  assert.throws(() => history.checkAll(withAborted, inputs('i0', 'i1', 'i2', 'i3')), /b is aborted/)
})

test('an input record without an output, or with two, is found', () => {
  const history = new TransactionHistory()
  commit(history, 'a', ['i0'])
  commit(history, 'b', ['i0'])
  const twice = outputs(['a/0 i0', 'b/0 i0'], [])
  assert.throws(() => history.checkAll(twice, inputs('i0')), /exactly once: i0 has two outputs/)
  const other = new TransactionHistory()
  commit(other, 'a', ['i0'])
  const once = outputs(['a/0 i0'], [])
  assert.throws(() => other.checkAll(once, inputs('i0', 'i1')), /exactly once: i1 .* has no output/)
  assert.throws(() => other.checkAll(once, inputs()), /exactly once: .* unknown i0/)
})

test('a consumer must not get records of an open transaction, or other records than later consumers', () => {
  const history = new TransactionHistory()
  begin(history, 'a', ['i0'])
  const read = (...records: [number, string][]) => {
    history.add({ e: 'stable', partition: 'output-0', from: 0, to: 1, records })
  }
  assert.throws(() => read([0, 'a/0 i0']), Violation)
  history.add({ e: 'committing', t: 'a' })
  read()
  const whole = outputs(['a/0 i0'], [])
  assert.throws(() => history.checkAll(whole, inputs('i0')), /first returned undefined, then a\/0 i0/)
  read([0, 'a/0 i0'])
  history.checkAll(whole, inputs('i0'))
})

test('the stable position of a group must belong to a committed transaction', () => {
  const history = new TransactionHistory()
  const fetch = (offset: number) => history.add({ e: 'position', partition: 'input-0', offset })
  begin(history, 'a', ['i0'], 5)
  fetch(-1)
  assert.throws(() => fetch(5), /offset 5 of input-0 belongs to no committed transaction/)
  history.add({ e: 'committing', t: 'a' })
  fetch(5)
  assert.equal(history.reached.get('input-0'), 5)
})

test('after a disaster nothing is checked', () => {
  const history = new TransactionHistory()
  commit(history, 'a', ['i0'])
  history.excuseLoss()
  history.checkAll(outputs([], []), inputs('i0'))
  history.add({ e: 'stable', partition: 'output-0', from: 0, to: 1, records: [[0, 'x/0 i0']] })
  assert.ok(history.isVoid)
})

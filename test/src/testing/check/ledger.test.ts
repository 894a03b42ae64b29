import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NotShown } from '#src/testing/check/check-target.js'
import { Ledger } from '#src/testing/check/ledger.js'

/** Returns a ledger with one record in partition 0 for each letter of `keys`. The letter is the record's key. */
function ledgerOf(keys: string): Ledger {
  const ledger = new Ledger('work-crash', 't')
  for (const [offset, key] of [...keys].entries())
    ledger.add({ key, record: { key, value: '' }, partition: 0, offset, isCopy: false, writtenAt: 0 })
  return ledger
}

const TIME = { at: 0, gapMs: 0 }
const upTo = (to: number, partition = 0) => [{ partition, from: 0, to, text: `commit ${to}` }]
const at = (topic: string, offset: number) => ({ topic, partition: 0, offset })
const commitIn = (ledger: Ledger, topic: string, to: number) =>
  keysOf(ledger.commitRetries([{ ...upTo(to)[0]!, topic }], TIME))
const keysOf = (entries: readonly { key: string }[]) => entries.map(({ key }) => key).join('')

test('a commit is early for the unfinished records below its offset, and only once', () => {
  const ledger = ledgerOf('abcd')
  ledger.finish('a', 50)
  assert.equal(keysOf(ledger.commit(upTo(4, 1), TIME)), '')
  assert.deepEqual([...ledger.uncommitted], [0])
  assert.equal(keysOf(ledger.commit(upTo(1), TIME)), '')
  assert.equal(keysOf(ledger.commit(upTo(3), TIME)), 'bc')
  assert.equal(keysOf(ledger.commit(upTo(3), TIME)), '')
  assert.deepEqual([keysOf(ledger.backlog), keysOf([...ledger.open]), ledger.uncommitted.size], ['d', 'bcd', 0])
})

test('an acknowledgement covers only its own offsets', () => {
  assert.equal(keysOf(ledgerOf('abcd').commit([{ partition: 0, from: 1, to: 3, text: '' }], TIME)), 'bc')
})

test('a repeat is reported once, with the last commit before the fault', () => {
  const ledger = ledgerOf('ab')
  ledger.finish('a', 1)
  ledger.commit(upTo(1), TIME)
  ledger.finish('b', 2)
  ledger.onFault('a crash', 2)
  ledger.commit(upTo(2), TIME)
  for (const line of ['b', 'b', 'unknown']) ledger.finish(line, 3)
  const cause = 'it was finished again after a crash; the last commit before that was commit 1'
  assert.deepEqual(ledger.findings, [
    { kind: 'repeated', scenario: 'work-crash', key: 'b', partition: 0, offset: 1, cause },
  ])
  assert.deepEqual([ledger.seen.finishedCount, ledger.seen.strangeLine], [2, 'unknown'])
})

test('order matters only within a key, and a replay does not change it', () => {
  const ledger = ledgerOf('abab')
  for (const line of ['b 1', 'b\t3', 'b 1', 'a 2', 'a 0']) ledger.finish(line, 1)
  const found = ledger.findings.filter(({ kind }) => kind === 'out of order')
  assert.deepEqual(
    found.map(({ offset, cause }) => [offset, cause]),
    [[2, 'it was finished before offset 0']],
  )
  assert.throws(() => ledger.finish('a', 1), NotShown)
})

test('with unique keys, overtaking is only noted', () => {
  const ledger = ledgerOf('ab')
  ledger.finish('b', 1)
  assert.equal(ledger.seen.overtaking, null, 'the older record may be filtered')
  ledger.finish('a', 2)
  assert.deepEqual([ledger.findings, ledger.seen.overtaking], [[], 'offset 1 of partition 0 before offset 0'])
})

test('a record that was skipped at the start does not count if the consumer seeks back to it', () => {
  const ledger = ledgerOf('ab')
  ledger.resume(0, 2, 0)
  ledger.finish('b', 1)
  assert.equal(keysOf(ledger.skippedAtStart), 'a')
})

test('a consumer that resumes behind an unfinished record has skipped it, at the start or after a commit', () => {
  const ledger = ledgerOf('abc')
  ledger.resume(0, 0, 0)
  assert.deepEqual([ledger.seen.hasSkipped, keysOf(ledger.skippedAtStart)], [false, ''])
  ledger.resume(0, 1, 0)
  assert.deepEqual(
    [ledger.seen.hasSkipped, keysOf(ledger.skippedAtStart), keysOf([...ledger.open])],
    [false, 'a', 'bc'],
  )
  ledger.commit(upTo(1), TIME)
  ledger.resume(0, 2, 0)
  assert.deepEqual([ledger.seen.hasSkipped, keysOf(ledger.backlog), keysOf([...ledger.open])], [true, 'c', 'bc'])
})

test('a record that was in work during a crash, and then only committed, was dropped', () => {
  const ledger = ledgerOf('abc')
  ledger.onCrash()
  ledger.finish('b', 1)
  const kinds = [2, 3].map(offset => ledger.commit(upTo(offset), TIME)[0]!.passed!.kind)
  assert.deepEqual(kinds, ['dropped', 'early'])
})

test('a record in a dead letter topic is finished, and may be finished once more', () => {
  const ledger = ledgerOf('a')
  ledger.handOver('a', at('dead', 0))
  ledger.handOver('a', at('dead', 1))
  ledger.finish('a', 1)
  assert.deepEqual([ledger.open.size, ledger.seen.finishedCount, ledger.counts.repeated], [0, 1, 0])
  ledger.finish('a', 2)
  assert.equal(ledger.counts.repeated, 1)
})

test('findings beyond the first thousand are counted, and still fail their scenario', () => {
  const ledger = ledgerOf('a')
  const [entry] = ledger.open
  for (let count = 0; count < 1000; count++) ledger.report('lost', entry!, '')
  ledger.report('lost', entry!, '', 'sigterm')
  assert.deepEqual([ledger.findings.length, ledger.counts.lost, ledger.hasFound('lost', 'sigterm')], [1000, 1001, true])
})

test('a committed record without a result suggests a filter, until such a record is finished', () => {
  const ledger = ledgerOf('abc')
  ledger.finish('b', 1)
  assert.equal(keysOf(ledger.waiting), 'c')
  ledger.commit(upTo(2), TIME)
  ledger.learn()
  assert.equal(ledger.filters, true)
  ledger.finish('a', 2)
  assert.equal(ledger.filters, false)
})

test('a result in the transaction of its commit is not late', () => {
  const ledger = ledgerOf('a')
  assert.deepEqual(ledger.commit(upTo(1), { ...TIME, inTransaction: new Set(ledger.open) }), [])
  ledger.finish('a', 1)
  assert.equal(ledger.seen.hasFinishedLate, false)
})

test('if each record gives two results without faults, one is too few, and three are too many', () => {
  const ledger = ledgerOf('abcd')
  for (const line of 'aabb') ledger.finish(line, 1)
  ledger.commit(upTo(2), TIME)
  ledger.learn()
  for (const line of 'cddd') ledger.finish(line, 2)
  assert.deepEqual({ open: keysOf([...ledger.open]), repeated: keysOf(ledger.findings) }, { open: 'c', repeated: 'd' })
})

test('an error status belongs to the records that its request names', () => {
  const ledger = ledgerOf('abc')
  ledger.onErrorStatus(500, 'POST /charges/a HTTP/1.1\r\n\r\n{"ids":["c","b~1"]}')
  assert.equal(keysOf([...ledger.open].filter(({ errorStatus }) => errorStatus === 500)), 'ac')
})

test('a retry is committed early only when no topic can redeliver it', () => {
  const ledger = ledgerOf('a')
  ledger.follow('retry')
  ledger.handOver('a', at('retry', 4))
  assert.deepEqual(
    [commitIn(ledger, 'retry', 4), commitIn(ledger, 'retry', 5), commitIn(ledger, 't', 1)],
    ['', '', 'a'],
  )
  assert.match(ledger.passed[0]!.passed!.cause, /^it was moved to retry-0 offset 4; there, commit 5 arrived before/)
})

test('a record is followed through a chain of retry topics, and ends in a topic that is not read', () => {
  const ledger = ledgerOf('a')
  for (const topic of ['first', 'second']) {
    ledger.follow(topic)
    ledger.handOver('a', at(topic, 0))
  }
  assert.deepEqual([commitIn(ledger, 't', 1), commitIn(ledger, 'first', 1), keysOf(ledger.retries)], ['', '', 'a'])
  ledger.handOver('a', at('dead', 0))
  assert.equal(ledger.open.size, 0)
})

test('the records in a topic become unfinished when the consumer begins to read it', () => {
  const ledger = ledgerOf('ab')
  ledger.handOver('a', at('retry', 0))
  ledger.handOver('b', at('dead', 0))
  ledger.commit(upTo(2), TIME)
  ledger.follow('retry')
  assert.deepEqual([keysOf(ledger.retries), commitIn(ledger, 'retry', 1)], ['a', 'a'])
})

test('a retry in the checked topic is followed, and the original record is no retry', () => {
  const ledger = ledgerOf('ab')
  ledger.handOver('b', at('t', 1))
  ledger.handOver('a', at('t', 2))
  assert.deepEqual([keysOf(ledger.retries), commitIn(ledger, 't', 2), commitIn(ledger, 't', 3)], ['a', '', 'a'])
})

test('a result shows that a topic has retries, unless a crash may have redelivered the original', () => {
  const ledger = ledgerOf('abc')
  ledger.follow('other')
  ledger.handOver('a', at('other', 0))
  ledger.onFault('a crash', 1)
  ledger.handOver('b', at('other', 1))
  ledger.handOver('c', at('other', 2))
  const isSilentAfter = (key: string) => ledger.finish(key, 2) && ledger.isInSilentTopic(ledger.retries.at(-1)!)
  assert.deepEqual([isSilentAfter('a'), isSilentAfter('b')], [true, false])
})

test('a write that the producer has repeated does not show that a topic has retries', () => {
  const ledger = ledgerOf('a')
  ledger.follow('dead')
  for (const offset of [0, 1]) ledger.handOver('a', at('dead', offset))
  assert.equal(ledger.isInSilentTopic(ledger.retries[0]!), true)
})

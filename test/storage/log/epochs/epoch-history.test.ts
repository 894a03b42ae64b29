import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { EpochEntry } from '#storage/log/epochs/epoch-history.js'
import { EpochHistory } from '#storage/log/epochs/epoch-history.js'

const parse = (text: string) =>
  text.split(' ').map((entry): EpochEntry => [Number.parseInt(entry, 10), Number(entry.split('@')[1])])

test('an epoch begins once; what contradicts a new one goes', () => {
  const history = new EpochHistory()
  assert.equal(history.assign(3, 40), true)
  assert.equal(history.assign(3, 50), false)
  assert.equal(history.assign(5, 80), true)
  assert.equal(history.assign(4, 70), true)
  assert.deepEqual(history.entries(), parse('3@40 4@70'))
  assert.equal(history.assign(4, 60), true)
  assert.deepEqual(history.entries(), parse('3@40 4@60'))
  history.assign(9, 40)
  assert.deepEqual(history.entries(), [[9, 40]])
})

test('the end of an epoch is the beginning of the next one', () => {
  const history = new EpochHistory(parse('2@10 4@30 7@50'))
  for (const [epoch, found, endOffset] of [
    [-1, -1, -1],
    [0, 0, 10],
    [1, 1, 10],
    [2, 2, 30],
    [3, 2, 30],
    [5, 4, 50],
    [6, 4, 50],
    [7, 7, 99],
    [8, -1, -1],
  ] as const) {
    assert.deepEqual(history.endOf(epoch, 99), { epoch: found, endOffset }, `epoch ${epoch}`)
  }
  assert.deepEqual(new EpochHistory().endOf(0, 5), { epoch: -1, endOffset: -1 })
})

test('the epoch of a record', () => {
  const history = new EpochHistory(parse('2@10 4@30'))
  assert.deepEqual(
    [9, 10, 29, 30, 99].map(offset => history.epochOf(offset)),
    [-1, 2, 2, 4, 4],
  )
})

test('histories are cut at both ends', () => {
  const history = new EpochHistory(parse('2@10 4@30 7@50'))
  assert.equal(history.isDirty, false)
  assert.equal(history.truncateEnd(51), false)
  assert.equal(history.truncateEnd(50), true)
  assert.equal(history.isDirty, true)
  history.truncateStart(5)
  history.truncateStart(35)
  assert.deepEqual(history.entries(), [[4, 35]])
  history.truncateStart(35)
  history.markStored(history.entries())
  assert.equal(history.isDirty, false)
  history.clear()
  assert.deepEqual([history.latestEpoch, history.count, history.isDirty], [-1, 0, true])
})

test('a history is dirty if an epoch or a start offset differs from the file', () => {
  for (const [stored, isDirty] of [
    ['2@10 4@30', false],
    ['2@10 3@30', true],
    ['2@10 4@31', true],
    ['2@10', true],
  ] as const) {
    const history = new EpochHistory(parse('2@10 4@30'))
    history.markStored(parse(stored))
    assert.equal(history.isDirty, isDirty, stored)
  }
})

test('assigning the latest epoch at its own start changes nothing', () => {
  assert.equal(new EpochHistory(parse('2@10')).assign(2, 10), false)
})

test('the start of a history moves to any offset in it', () => {
  for (const [start, expected] of [
    [9, '2@10 4@30'],
    [10, '2@10 4@30'],
    [11, '2@11 4@30'],
    [30, '4@30'],
    [31, '4@31'],
  ] as const) {
    const history = new EpochHistory(parse('2@10 4@30'))
    history.truncateStart(start)
    assert.deepEqual(history.entries(), parse(expected))
  }
})

test('earlier epochs are added in front, unless they contradict the known ones', () => {
  for (const [earlier, expected] of [
    ['1@0 2@5', '1@0 2@5 4@10 6@30'],
    ['1@0 4@5', '1@0 4@5 6@30'],
    ['1@0 4@5 5@5', '1@0 4@5 6@30'],
    ['3@0 2@10', '3@0 4@10 6@30'],
    ['3@0 2@20', '3@0 4@10 6@30'],
  ] as const) {
    const history = new EpochHistory(parse('4@10 6@30'))
    history.prepend(parse(earlier))
    assert.deepEqual(history.entries(), parse(expected), earlier)
  }
})

test('a restored history has the saved entries, without an epoch that has no offsets', () => {
  const history = new EpochHistory(parse('4@10 6@30'))
  history.restore(parse('1@0 5@20'))
  assert.deepEqual(history.entries(), parse('1@0 5@20'))
  history.restore(parse('0@12 2@12'))
  assert.deepEqual(history.entries(), parse('2@12'))
})

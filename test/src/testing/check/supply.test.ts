import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Ledger } from '#src/testing/check/ledger.js'
import { Supply } from '#src/testing/check/supply.js'

/** Supplies a consumer that does nothing for `durationMs`. */
function starve(durationMs: number, isFetching = true) {
  const ledger = new Ledger('commit-crash', 't')
  const supply = new Supply(ledger, 40_000)
  for (let at = 0; at <= durationMs; at += 100) {
    for (let count = supply.due(at, isFetching ? at : 0); count > 0; count--) {
      const offset = ledger.counts.written
      ledger.add({ key: `k${offset}`, record: { value: '' }, partition: 0, offset, isCopy: false, writtenAt: at })
    }
  }
  return { ledger, supply }
}

test('a consumer that finishes nothing gets more records after some seconds, up to a limit', () => {
  const written = [10_000, 17_000, 60_000].map(ms => starve(ms).ledger.counts.written)
  assert.deepEqual(written, [8, 256, 4096])
})

test('a consumer that does not fetch is busy, and gets no more records', () => {
  assert.equal(starve(60_000, false).ledger.counts.written, 8)
})

test('the larger supply stays for a consumer with batches, but not for a slow one', () => {
  const neededAfter = (batch: number) => {
    const { ledger, supply } = starve(17_000)
    for (let offset = 0; offset < batch; offset++) ledger.finish(`k${offset}`, 17_000)
    supply.learn(1)
    return supply.needed
  }
  assert.deepEqual({ batches: neededAfter(200), slow: neededAfter(1) }, { batches: 256, slow: 8 })
})

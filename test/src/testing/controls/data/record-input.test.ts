import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Place } from '#src/base/place.js'
import { parseRecords } from '#src/testing/controls/data/record-input.js'

test('a part of a value is not silently written as {}', () => {
  const written = (part: unknown) => String(parseRecords([{ value: { part } }], new Place([]))[0]!.value)
  assert.throws(() => written(new Map([[1, 2]])), /it contains a Map/)
  assert.throws(() => written([Promise.resolve(1)]), /it contains a Promise/)
  assert.equal(written(Object.assign(new Set([1]), { toJSON: () => [1] })), '{"part":[1]}')
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Place } from '#src/base/place.js'
import { isSimpleJson, toJsonPieces } from '#src/testing/controls/data/json-input.js'
import { parseRecords } from '#src/testing/controls/data/record-input.js'
import { randomFor } from '../../../../support/random.js'

test('a part of a value is not silently written as {}', () => {
  const written = (part: unknown) => String(parseRecords([{ value: { part } }], new Place([]))[0]!.value)
  assert.throws(() => written(new Map([[1, 2]])), /it contains a Map/)
  assert.throws(() => written([Promise.resolve(1)]), /it contains a Promise/)
  assert.equal(written(Object.assign(new Set([1]), { toJSON: () => [1] })), '{"part":[1]}')
})

test('a value that counts as simple has the same JSON on both paths', context => {
  const random = randomFor(context)
  const simple = [null, true, 0, -1.5, 1e21, '', 'a"\ud800']
  const special = [
    -0,
    Number.NaN,
    1n,
    undefined,
    new Date(0),
    new Map([['a', 1]]),
    Buffer.from('a'),
    { rawJSON: '1.0' },
  ]
  const randomValue = (leaves: readonly unknown[], depth: number): unknown => {
    if (depth === 0 || random.below(3) === 0) return random.pick(leaves)
    const items = Array.from({ length: random.below(3) }, () => randomValue(leaves, depth - 1))
    return random.below(2) === 0 ? items : { ...items }
  }
  for (let round = 0; round < 3000; round++) {
    assert.ok(isSimpleJson(randomValue(simple, 3)))
    const value = randomValue([...simple, ...special], 3)
    if (isSimpleJson(value)) assert.deepEqual(toJsonPieces(value), [JSON.stringify(value)])
  }
  const circle: unknown[] = []
  circle.push(circle)
  assert.equal(isSimpleJson(circle), false)
})

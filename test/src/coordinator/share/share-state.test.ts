import assert from 'node:assert/strict'
import { test } from 'node:test'
import { coordinatorKeyOf, parseCoordinatorKey } from '#src/coordinator/share/share-state.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { keyOf, TOPIC_ID } from './support.js'

test('a group may contain colons, and other spellings name the same key', () => {
  assert.deepEqual(parseCoordinatorKey(`a:b:${TOPIC_ID}==:+07:`), keyOf(7, 'a:b'))
  for (const text of ['', 'g:x:0', ` :${TOPIC_ID}:0`, `g:${TOPIC_ID}:2147483648`])
    assert.equal(parseCoordinatorKey(text), null, text)
})

test('random text is refused, or gives a key that can be read again', () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 5000; round++) {
    const part = () => random.pick(['', '1', '-2', random.uuid(), random.bytes(3).toString()])
    const key = parseCoordinatorKey(Array.from({ length: random.below(6) }, part).join(':'))
    if (key !== null) assert.deepEqual(parseCoordinatorKey(coordinatorKeyOf(key)), key, `SEED=${random.seed}`)
  }
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CachedCheck } from '#src/security/acl/cached-check.js'
import { anonymousSession } from '#src/security/session.js'

const [alice, bob] = [anonymousSession('10.0.0.1'), anonymousSession('10.0.0.2')]

/** Returns a cache in front of an authorization check that allows every name except 'secret'. */
function begin() {
  const index = { changeNumber: 0 }
  let checks = 0
  const cache = new CachedCheck(index, (_, name) => {
    checks++
    return name !== 'secret'
  })
  /** Asks for each name in turn, and returns those that the cache could not answer. */
  const missesOf = (names: readonly string[], session = alice) =>
    names.filter(name => {
      const before = checks
      assert.equal(cache.allows(session, name), name !== 'secret')
      return checks > before
    })
  return { index, missesOf }
}

test('an allowed name is checked once for each session, and a denied name every time', () => {
  const { missesOf } = begin()
  assert.deepEqual(missesOf(['a', 'a', 'b', 'secret', 'secret', 'c', 'a', 'b']), ['a', 'b', 'secret', 'secret', 'c'])
  assert.deepEqual(missesOf(['b', 'a', 'b'], bob), ['b', 'a'])
  assert.deepEqual(missesOf(['a', 'b', 'c']), [])
})

test('after a change of the ACLs, every name is checked once more', () => {
  const { index, missesOf } = begin()
  missesOf(['a', 'b'])
  index.changeNumber++
  assert.deepEqual(missesOf(['b', 'a', 'b', 'a']), ['b', 'a'])
})

test('a name that is too long for a topic is remembered only until the next name', () => {
  const { missesOf } = begin()
  const [longest, tooLong] = ['x'.repeat(249), 'x'.repeat(250)]
  assert.deepEqual(missesOf([longest, tooLong, tooLong, longest, tooLong]), [longest, tooLong, tooLong])
})

test('the cache holds 50,000 names of all sessions together, and then begins again', () => {
  const { missesOf } = begin()
  missesOf(['a', 'b'])
  const others = Array.from({ length: 49_998 }, (_, index) => String(index))
  missesOf(others, bob)
  assert.deepEqual(missesOf(['a', 'b']), [])
  assert.deepEqual(missesOf(['c', 'a', 'b', 'c', 'a']), ['c', 'a', 'b'])
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { waitUntilSafe } from '#src/cli/container/pod/stop.js'

interface World {
  /** The reason of /readyz in each second; '' if the node is ready, and null if it does not respond. */
  readonly reasonAt?: (second: number) => string | null
  readonly safeAt?: number
  readonly uninstalledAt?: number
}

/** Waits for at most 300 simulated seconds. Returns the result, and the second in which the wait ended. */
async function waited({ reasonAt = () => '', safeAt = Infinity, uninstalledAt = Infinity }: World) {
  let second = 0
  const isDone = await waitUntilSafe(300_000, {
    now: () => second * 1000,
    pause: async () => void second++,
    ownReadiness: async () => {
      const code = reasonAt(second)
      return code === null ? null : { reasons: code === '' ? [] : [{ code, message: '' }] }
    },
    isUninstalled: async () => second >= uninstalledAt,
    isSafe: async () => second >= safeAt,
  })
  return [isDone, second]
}

test('a pod waits until it is safe to stop, but no longer than its limit', async () => {
  assert.deepEqual(await waited({ safeAt: 0 }), [true, 0])
  assert.deepEqual(await waited({ safeAt: 200 }), [true, 200])
  assert.deepEqual(await waited({}), [false, 300])
})

test('an uninstall ends the wait', async () => {
  assert.deepEqual(await waited({ uninstalledAt: 30 }), [true, 30])
})

test('a node that has not started stops at once, and one that stays unready after 20 s', async () => {
  assert.deepEqual(await waited({ reasonAt: () => 'starting' }), [true, 0])
  assert.deepEqual(await waited({ reasonAt: second => (second > 50 ? 'no-controller' : '') }), [true, 70])
  assert.deepEqual(await waited({ reasonAt: () => null }), [true, 20])
})

test('elections and lost responses do not end the wait', async () => {
  const reasonAt = (second: number) => (second % 10 === 9 ? '' : second % 2 === 0 ? 'no-controller' : null)
  assert.deepEqual(await waited({ reasonAt, safeAt: 100 }), [true, 100])
})

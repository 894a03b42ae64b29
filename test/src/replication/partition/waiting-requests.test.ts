import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { OffsetWaiters } from '#src/replication/partition/offset-waiters.js'
import { type WaitingFetch, WaitingRequests } from '#src/replication/partition/waiting-requests.js'

/** Sets up three waiting fetches, a, b and c. The returned `wake` wakes them, and lists those that were woken. */
function threeFetches(onMoved: (name: string) => void = () => {}) {
  const waiting = new WaitingRequests()
  const fetches = new Map<string, WaitingFetch>()
  const woken: string[] = []
  for (const name of 'abc') {
    const note = (): void => {
      woken.push(name)
      onMoved(name)
    }
    fetches.set(name, { nextWaiting: null, previousWaiting: null, onMoved: note })
    waiting.addFetch(fetches.get(name)!)
  }
  const wake = (): string[] => {
    waiting.wakeFetches()
    return woken.splice(0).sort()
  }
  return { waiting, wake, remove: (name: string) => waiting.removeFetch(fetches.get(name)!) }
}

test('fetches can leave in any order, and all others are still woken', () => {
  for (const order of ['abc', 'acb', 'bac', 'bca', 'cab', 'cba']) {
    const { waiting, wake, remove } = threeFetches()
    for (const [index, name] of [...order].entries()) {
      assert.deepEqual([waiting.hasFetches, wake()], [true, [...order.slice(index)].sort()])
      remove(name)
    }
    assert.deepEqual([waiting.hasFetches, wake()], [false, []])
  }
})

test('a fetch that leaves when it is woken does not keep the others asleep', () => {
  const { wake, remove } = threeFetches(name => remove(name))
  assert.deepEqual([wake(), wake()], [['a', 'b', 'c'], []])
})

test('a loss fails the writes of all three queues, and calls the listeners', () => {
  const waiting = new WaitingRequests()
  const calls: unknown[] = []
  waiting.confirmations = new OffsetWaiters()
  for (const queue of [waiting.stores, waiting.commits, waiting.confirmations]) {
    queue.add({ endOffset: 1, onReached: () => calls.push('reached'), onLost: code => calls.push(code) })
  }
  waiting.lossListeners.add(() => calls.push('listener'))
  waiting.failWrites(ErrorCode.KAFKA_STORAGE_ERROR)
  assert.deepEqual(calls, [...Array(3).fill(ErrorCode.KAFKA_STORAGE_ERROR), 'listener'])
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { doubling } from '#src/base/back-off.js'
import { ControllerOutbox } from '#src/replication/reports/controller-outbox.js'

const item = (partition: number, what = '') => ({ topicId: 't', partition, what })

type Item = ReturnType<typeof item>

const send = (...request: Item[]) => ({ type: 'send', request })
const settled = (item: Item) => ({ type: 'settled', item, result: 'ok' })
const accepted = { type: 'response', response: { errorCode: 0 } } as const

/** An outbox whose first request, with item 0, is in flight. */
function begin(itemsMax: number) {
  const outbox = new ControllerOutbox<{ item: Item; request: object; response: { errorCode: number }; result: string }>(
    {
      apiName: 'Test',
      itemsMax,
      backOff: doubling(50),
      buildRequest: items => items,
      indexResults: () => () => 'ok',
      classify: () => 'settled',
    },
  )
  assert.deepEqual(outbox.step({ type: 'tick' }, 0), [])
  assert.deepEqual(outbox.step({ type: 'submit', item: item(0) }, 0), [send(item(0))])
  return outbox
}

test('one request is in flight at a time, and new items wait for the next one', () => {
  const outbox = begin(2)
  for (const partition of [1, 2, 3]) assert.deepEqual(outbox.step({ type: 'submit', item: item(partition) }, 0), [])
  assert.deepEqual(outbox.step(accepted, 0), [settled(item(0)), send(item(1), item(2))])
  assert.deepEqual(outbox.step(accepted, 0), [settled(item(1)), settled(item(2)), send(item(3))])
})

test('items that were not settled are sent again after the pause', () => {
  const outbox = begin(10)
  assert.deepEqual([outbox.step({ type: 'failure' }, 0), outbox.deadline, outbox.size], [[], 50, 1])
  assert.deepEqual(outbox.step({ type: 'tick' }, 49), [])
  assert.deepEqual([outbox.step({ type: 'tick' }, 50), outbox.deadline], [[send(item(0))], Infinity])
})

test('a newer item replaces an older one of the same partition, at the end of the queue', () => {
  const outbox = begin(10)
  outbox.step({ type: 'submit', item: item(1) }, 0)
  assert.deepEqual(outbox.step({ type: 'submit', item: item(0, 'new') }, 0), [{ type: 'dropped', item: item(0) }])
  assert.deepEqual(outbox.step(accepted, 0), [send(item(1), item(0, 'new'))])
})

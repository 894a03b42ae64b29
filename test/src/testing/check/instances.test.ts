import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ClientWatch } from '#src/testing/check/client-watch.js'
import { Instances } from '#src/testing/check/instances.js'

test('a killed consumer is evicted although the broker still holds a request of its connection', async t => {
  const watch = new ClientWatch(
    { group: 'g', topic: 't' } as never,
    { inside: { topic: () => ({ id: 'id' }) } } as never,
  )
  watch.connections.set('g', new Set([{ closed: false, isClosedByClient: true } as never]))
  const evict = t.mock.fn(async (_group: string) => {})
  await new Instances({ group: 'g' } as never, { kafka: { evict } } as never, watch, []).expire()
  assert.deepEqual(
    evict.mock.calls.map(({ arguments: [group] }) => group),
    ['g'],
  )
})

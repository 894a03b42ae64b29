import assert from 'node:assert/strict'
import { test } from 'node:test'
import { limitOffset, mayRedeliver } from '#src/tools/transfer/saved.js'

const OFFSET = { topic: 't', partition: 0, offset: 5, leaderEpoch: 2, metadata: '' }

test('an offset beyond the end of the log loses its epoch, and deliveries end with the log', () => {
  assert.deepEqual(
    [limitOffset(OFFSET, 5), limitOffset(OFFSET, 4)],
    [OFFSET, { ...OFFSET, offset: 4, leaderEpoch: -1 }],
  )
  const range = (firstOffset: number, lastOffset: number) =>
    ({ firstOffset, lastOffset, deliveryState: 2, deliveryCount: 1 }) as const
  assert.deepEqual(limitOffset({ ...OFFSET, deliveries: [range(5, 7), range(7, 9)] }, 7).deliveries, [range(5, 6)])
})

test('only a share group without delivery states may deliver records again', () => {
  const of = (type: string, rest = {}) =>
    mayRedeliver({ id: 'g', type, options: {}, offsets: [{ ...OFFSET, ...rest }] })
  assert.deepEqual([of('share'), of('share', { deliveries: [] }), of('consumer')], [true, false, false])
})

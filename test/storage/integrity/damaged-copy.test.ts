import assert from 'node:assert/strict'
import { test } from 'node:test'
import { planDamagedCopy } from '#storage/log/tiering/damaged-copy.js'
import type { Damage } from '#storage/segment/damage.js'
import type { ScannedBatch } from '#storage/segment/header-scan.js'
import { batchOf } from '../support.js'

const BASE_OFFSET = 100

/** Plans the copy of a segment whose batches have two records each. The bytes from 300 to 400 are damaged. */
async function plan(...batches: [position: number, baseOffset: number, timestamp: number][]) {
  const damage: Damage[] = []
  const run = async (visit: (batch: ScannedBatch) => boolean): Promise<void> => {
    for (const [position, baseOffset, timestamp] of batches) {
      if (position === 400) damage.push({ position: 300, endPosition: 400 } as Damage)
      visit({ buffer: batchOf({ values: ['a', 'b'], baseOffset, timestamp }), at: 0, position } as ScannedBatch)
    }
  }
  const { offsetIndex, timeIndex, blanks } = await planDamagedCopy({ damage, run }, BASE_OFFSET)
  const numbers = (bytes: Buffer) => Array.from({ length: bytes.length / 4 }, (_, i) => bytes.readInt32BE(4 * i))
  return { offsets: numbers(offsetIndex), times: numbers(timeIndex), blanks }
}

test('the first batch after damage is indexed by its first offset, and the damage gets no length', async () => {
  assert.deepEqual(await plan([0, 100, 7], [100, 102, 9], [400, 110, 8], [500, 112, 11]), {
    offsets: [10, 400],
    times: [0, 9, 3, 0, 11, 13],
    blanks: [[308, 312]],
  })
})

test('intact batches are indexed every 16 KiB, and a timestamp only once', async () => {
  assert.deepEqual(await plan([0, 100, 7], [16_383, 102, 7], [16_384, 104, 6], [32_768, 106, 7]), {
    offsets: [5, 16_384, 7, 32_768],
    times: [0, 7, 1],
    blanks: [],
  })
})

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { examineSegment } from '#storage/integrity/examine.js'
import { SegmentReading } from '#storage/integrity/segment-reading.js'
import { batchOfSize, diskError, follow, offline, takeOffline } from '../log/support.js'
import type { Rig } from '../support.js'
import { startMs } from '../support.js'
import { damageOf, filled, open } from './support.js'

const MIB = 2 ** 20

test('a reading ends when its log changes', async () => {
  const changes = [
    ({ log }: Rig) => log.truncateTo(15),
    ({ log }: Rig) => [log.advanceStart(4), log.deleteOldSegments(startMs, 16)],
    ({ directory }: Rig) => directory.close(7, () => 16),
    ({ log }: Rig) => Object.assign(log.state.place, { path: '/data/moved' }),
  ]
  for (const change of changes) {
    const made = await filled()
    const reading = new SegmentReading(made.log.state, made.log.state.segments[0]!)
    assert.equal(await reading.lookUp(() => 7), 7)
    await assert.rejects(
      reading.attempt(async () => change(made)),
      { code: 'OFFSET_OUT_OF_RANGE' },
    )
    await assert.rejects(reading.lookUp(assert.fail as () => never), { code: 'OFFSET_OUT_OF_RANGE' })
  }
  const { log } = await filled()
  const reading = new SegmentReading(log.state, log.state.active)
  takeOffline(log)
  assert.throws(() => reading.expectUnchanged(), offline)
})

async function failingReads(context: TestContext, code: string, times: number) {
  const made = await filled()
  const segment = made.log.state.active
  context.mock.method(segment.file, 'readIntoAsync', () => Promise.reject(diskError(code)), { times })
  return { ...made, examining: examineSegment(made.log, segment) }
}

test('a bad sector is damage if it fails twice, and other errors take the directory offline', async context => {
  for (const [times, expected] of [
    [1, []],
    [2, ['batches 12-16']],
  ] as const) {
    const { log, failures, examining } = await failingReads(context, 'EIO', times)
    await examining
    assert.deepEqual([damageOf(log), failures], [expected, []])
  }
  await assert.rejects((await failingReads(context, 'EACCES', 2)).examining, offline)
})

test('only pages that were cold and are synced are evicted after a scan', async () => {
  const { log } = open()
  const add = (baseOffset: number) => follow(log, batchOfSize(MIB, { baseOffset, partitionLeaderEpoch: 0 }))
  for (let offset = 0; offset < 7; offset++) add(offset)
  await log.sync()
  const dropped: string[] = []
  Object.assign(log.state.active.file, {
    isCached: (position: number) => {
      assert.ok(position < log.size)
      return position === 2 * MIB
    },
    dropCached: (position: number, length: number) => dropped.push(`${position / MIB}+${length / MIB}`),
  })
  await examineSegment(log, log.state.active)
  assert.deepEqual([...new Set(dropped.splice(0))], ['0+2', '4+2', '6+1'])
  add(7)
  await examineSegment(log, log.state.active)
  assert.deepEqual([...new Set(dropped)], ['0+2', '4+2'])
})

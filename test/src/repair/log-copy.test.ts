import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import type { AnswerFields } from '#protocol/ottla/peer-tag.js'
import { copyLog, verifyLeader } from '#src/repair/log-replacement.js'
import { BATCH_BYTES, batchAt, examineAll, filled, flip } from '../../storage/integrity/support.js'
import { fileOf } from '../../storage/log/support.js'
import { batchOf, names, records, startMs } from '../../storage/support.js'
import { amongPeers } from './mock-peers.js'

const CAUSE = { kind: 'precaution', reason: 'test', timeMs: startMs } as const

/** Node 1 has the offsets 0 to 15. Node 2 answers with the odd ones among the next four, changed by `change`. */
async function withSource(change: (fromOffset: number) => AnswerFields | null = () => ({})) {
  const made = await filled()
  const asked: number[] = []
  const { parts, partition } = amongPeers(made, ({ fromOffset }) => {
    asked.push(fromOffset)
    const batches = Buffer.concat([batchAt(fromOffset + 1), batchAt(fromOffset + 3)])
    const changed = change(fromOffset)
    return changed && { kind: 'intact', nextOffset: fromOffset + 4, batches, ...changed }
  })
  const [copy, verify] = [() => copyLog(parts, partition, 2, CAUSE), () => verifyLeader(parts, partition)]
  return { ...made, asked, copy, verify }
}

test('a copy replaces the closed segments, and records what the source has compacted', async () => {
  const { log, copy, asked } = await withSource(() => ({ cleanedBelow: 12, purgedBelow: 6 }))
  await copy()
  const { gapsBelow, thinnedBelow, purgedBelow } = log.state.integrity
  assert.deepEqual(
    { asked, offsets: String(records(log).map(({ offset }) => offset)), gapsBelow, thinnedBelow, purgedBelow },
    { asked: [0, 4, 8], offsets: '1,3,5,7,9,11,12,13,14,15', gapsBelow: 12, thinnedBelow: 12, purgedBelow: 6 },
  )
  assert.equal(log.state.isCompacting, false)
})

test('a copy begins only when our own records are synced, and holds off compaction', async t => {
  const { log, copy, asked } = await withSource()
  let finishSync = () => {}
  t.mock.method(log, 'sync', () => new Promise<void>(resolve => (finishSync = resolve)))
  const copying = copy()
  await turn()
  assert.deepEqual([asked, log.state.isCompacting], [[], true])
  await assert.rejects(copy(), { message: 'the log is being compacted' })
  finishSync()
  await copying
})

const wide = batchOf({ values: ['a', 'b'], baseOffset: 11, partitionLeaderEpoch: 0 })
const REFUSALS: readonly (readonly [string, AnswerFields | null])[] = [
  ['does not answer', null],
  ['cannot supply its whole log intact', { kind: 'damaged' }],
  ['cannot supply its whole log intact', { isDamaged: true }],
  ['cannot supply its whole log intact', { nextOffset: 8, batches: null }],
  ['has other batches', { batches: batchAt(9, 1) }],
  ['has other batches', { batches: wide, nextOffset: 13 }],
  ['has compacted its log during the copy', { cleanedBelow: 9, purgedBelow: 1 }],
]

test('a source that cannot supply its last piece changes nothing', async () => {
  for (const [why, last] of REFUSALS) {
    const { log, disk, copy } = await withSource(fromOffset => (fromOffset === 8 ? last : {}))
    const files = names(disk, log.directoryPath)
    await assert.rejects(copy(), { name: 'Obstacle', message: `node 2 ${why}` })
    assert.deepEqual([records(log).length, names(disk, log.directoryPath), log.state.isCompacting], [16, files, false])
  }
})

test('a purge of what the source had already compacted does not stop a copy', async () => {
  const { copy } = await withSource(fromOffset => ({ cleanedBelow: 4, purgedBelow: fromOffset === 8 ? 4 : 0 }))
  await assert.doesNotReject(copy())
})

test('the source must have compacted as far as our active segment may lack tombstones', async () => {
  const isRefused = async (ours: number, cleanedBelow: number) => {
    const { log, copy } = await withSource(() => ({ cleanedBelow }))
    log.state.integrity.purgedBelow = ours
    return copy().then(
      () => false,
      ({ message }) => message === 'node 2 has not compacted its log yet',
    )
  }
  assert.deepEqual([await isRefused(12, 0), await isRefused(13, 12), await isRefused(13, 13)], [false, true, false])
})

test('a copy stops when the disk fills, and keeps the damaged file only on a rather empty disk', async () => {
  for (const [usableBytes, kept] of [
    [30_000, 1],
    [29_999, 0],
    [0, null],
  ] as const) {
    const { log, disk, directory, copy } = await withSource(() => {
      disk.space = () => ({ totalBytes: 100_000, usableBytes })
      return {}
    })
    flip(disk, fileOf(4, '.log'), BATCH_BYTES - 2)
    await examineAll(log)
    if (kept === null) await assert.rejects(copy(), { kind: 'space' })
    else await copy()
    assert.equal(directory.setAside.entries.length, kept ?? 0)
  }
})

test('a verification covers the active segment too, and tells how much larger the log of the leader is', async () => {
  const { verify, asked } = await withSource(() => ({ batches: null, omittedBytes: 1000 }))
  assert.deepEqual([await verify(), asked], [4000 - 16 * BATCH_BYTES, [0, 4, 8, 12]])
})

test('a copy asks for nothing while the disk has no room for it', async () => {
  const { disk, copy, asked } = await withSource()
  disk.space = () => ({ totalBytes: 100_000, usableBytes: 0 })
  await assert.rejects(copy(), { kind: 'space' })
  assert.deepEqual(asked, [])
})

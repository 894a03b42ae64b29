import assert from 'node:assert/strict'
import { test } from 'node:test'
import { rebuildDerived } from '#storage/integrity/derived.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { SegmentRewrite } from '#storage/integrity/rewrite.js'
import type { PartitionLog } from '#storage/log/log.js'
import { succeeds } from '../../support/assertions/outcomes.js'
import { checkLog } from '../check.js'
import { basesOf, fileOf, folder } from '../log/support.js'
import { names, startMs, values } from '../support.js'
import {
  BATCH_BYTES,
  batchAt,
  damageOf,
  examineAll,
  filled,
  flip,
  listed,
  open,
  reopen,
  stored,
  valueAt,
} from './support.js'

const cause = { kind: 'precaution', reason: 'a bit', timeMs: startMs } as const
const ALL = Array.from({ length: 16 }, (_, offset) => valueAt(offset))

async function damaged(opening = {}) {
  const made = await reopen(await filled(), disk => flip(disk, fileOf(4, '.log'), BATCH_BYTES - 2), opening)
  await examineAll(made.log)
  return made
}

async function replace(log: PartitionLog, [from, to]: number[], offsets: number[], purgedBelow = 0): Promise<void> {
  const rewrite = new SegmentRewrite(log, log.state.segments.slice(from, to), startMs)
  await rewrite.add(offsets.map(offset => batchAt(offset)))
  await rewrite.finish(cause, purgedBelow)
  rewrite.discard()
}

test('a rewritten segment has the new batches, and its old file is set aside', async () => {
  for (const mode of ['inline', 'queued']) {
    const made = await damaged({ mode })
    const { log, directory, disk } = made
    await replace(log, [0, 2], [0, 1, 2, 3, 4, 5, 6, 7], 99)
    assert.deepEqual(damageOf(log), ['derived 4-4', 'derived 8-8'])
    assert.equal(await rebuildDerived(log, log.state.segments[0]!), true)
    await log.sync()
    await directory.setAside.refresh()
    assert.deepEqual(
      directory.setAside.entries.map(({ bytes, reason }) => [bytes, reason]),
      [[4 * BATCH_BYTES, 'a bit']],
    )
    assert.deepEqual([listed(disk), stored(disk).damaged, stored(disk).purgedBelow], [[0, 4, 8], [], 8])
    const after = await reopen(made)
    assert.deepEqual([await examineAll(after.log), values(after.log)], [[], ALL])
    checkLog(after.log)
  }
})

test('a lost file is not set aside, and a segment without batches stays', async () => {
  const { log, directory } = await reopen(await filled(), disk => disk.remove(fileOf(4, '.log')))
  await replace(log, [0, 3], [1])
  log.state.integrity.noteGap(12)
  await directory.setAside.refresh()
  assert.deepEqual([basesOf(log), directory.setAside.entries, values(log).length], [[0, 4, 8, 12], [], 5])
})

test('batches that need more room than the old segment had are split', async () => {
  const config = { segmentBytes: 2 * BATCH_BYTES }
  const { log } = await reopen(await filled(), disk => disk.remove(fileOf(4, '.log')), { config })
  await replace(log, [0, 2], [0, 1, 2, 3, 4, 5, 6, 7])
  assert.deepEqual([basesOf(log), values(log)], [[0, 4, 6, 8, 12], ALL])
})

test('a rewrite that is given up or overtaken leaves no file', async () => {
  const { log, disk } = await damaged()
  const rewrite = new SegmentRewrite(log, [log.state.segments[1]!], startMs)
  await rewrite.add([batchAt(4)])
  log.truncateTo(14)
  await assert.rejects(rewrite.finish(cause, 0), { code: 'OFFSET_OUT_OF_RANGE' })
  rewrite.discard()
  assert.deepEqual(
    [names(disk, folder).filter(name => /cleaned|swap/.test(name)), damageOf(log)],
    [[], ['batches 4-5']],
  )
})

test('after a power failure at any step, the segment is either repaired or still known as damaged', async () => {
  for (let step = 1, isDone = false; !isDone; step++) {
    const { log, disk } = await damaged()
    disk.failAt(step, 'crash')
    const repair = async () => [
      await replace(log, [1, 2], [4, 5, 6, 7]),
      await rebuildDerived(log, log.state.segments[1]!),
      await log.sync(),
    ]
    isDone = await succeeds(repair())
    for (let seed = 0; seed < 3; seed++) {
      const after = open(disk.crashed(seed)).log
      const known = damageOf(after)
      const found = await examineAll(after)
      if (String(found) === 'batches 4-5')
        assert.deepEqual([known, values(after, 5)], [['unexamined 4-8'], ALL.slice(5)])
      else assert.deepEqual([found.filter(one => one !== 'derived 8-8'), values(after)], [[], ALL], `step ${step}`)
    }
  }
})

test('a rewrite touches no file of a closed log', async () => {
  const { log, disk, directory, failures } = await damaged()
  const rewrite = new SegmentRewrite(log, [log.state.segments[1]!], startMs)
  await rewrite.add([batchAt(4)])
  await directory.close(7, () => 16)
  const { ioCount } = disk
  rewrite.discard()
  assert.deepEqual([disk.ioCount, failures], [ioCount, []])
  assert.ok(!names(open(disk).disk, folder).some(name => name.endsWith('.cleaned')))
})

test('the damaged file is set aside unless the caller has no room for it', async () => {
  for (const keepsDamaged of [true, false]) {
    const { log, directory } = await reopen(await filled(), disk => flip(disk, fileOf(4, '.log'), BATCH_BYTES - 2))
    await examineAll(log)
    const rewrite = new SegmentRewrite(log, [log.state.segments[1]!], startMs)
    await rewrite.add([4, 5, 6, 7].map(offset => batchAt(offset)))
    await rewrite.finish({ kind: 'precaution', reason: 'test', timeMs: startMs }, 0, keepsDamaged)
    assert.equal(directory.setAside.entries.length, keepsDamaged ? 1 : 0)
  }
})

test('a cut segment of a log with gaps does not pass for complete after a crash during its repair', async () => {
  for (let step = 1, isDone = false; !isDone; step++) {
    const { log, disk } = await reopen(await filled(), cut => {
      const file = cut.open(fileOf(4, '.log'))
      file.truncate(BATCH_BYTES)
      file.syncNow()
    })
    new LogRepair(log).noteGap(12)
    await examineAll(log)
    disk.failAt(step, 'crash')
    isDone = await succeeds(replace(log, [1, 2], [4, 5, 6, 7]))
    const after = open(disk.crashed(0)).log
    if (!(await examineAll(after)).includes('batches 5-8')) assert.deepEqual(values(after), ALL, `step ${step}`)
  }
})

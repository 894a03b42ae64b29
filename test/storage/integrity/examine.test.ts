import assert from 'node:assert/strict'
import { test } from 'node:test'
import { examineSegment, rebuildEpochs } from '#storage/integrity/examine.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { prepareUpload } from '#storage/integrity/upload.js'
import { wholeDamage } from '#storage/segment/damage.js'
import { digestBatch } from '#storage/segment/digest.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { batchOfSize, fileOf, folder, follow, inTransaction } from '../log/support.js'
import { append, batchOf, marker, put, startMs, values } from '../support.js'
import {
  BATCH_BYTES,
  batchAt,
  corrupt,
  damageOf,
  examineAll,
  filled,
  flip,
  open,
  overwrite,
  reopen,
  stored,
  suspectsOf,
} from './support.js'

const LOG = fileOf(4, '.log')
const changed = { name: 'LogError', code: 'OFFSET_OUT_OF_RANGE' }

test('an intact log has no damage, and keeps all its files', async () => {
  const made = await filled()
  const digest = [4, 5, 6, 7].reduce((sum, offset) => digestBatch(sum, batchAt(offset), 0), 0)
  assert.deepEqual(await examineSegment(made.log, made.log.state.segments[1]!), [
    { fromOffset: 4, toOffset: 8, digest, offsetCount: 4 },
  ])
  assert.deepEqual([await examineAll(made.log), made.restored, suspectsOf(made)], [[], [], []])
  await made.log.sync()
  assert.deepEqual(
    [stored(made.disk).segments[1], stored(made.disk).gapsBelow],
    [[4, 4 * BATCH_BYTES, startMs + 7, digest], 0],
  )
  assert.deepEqual([stored(made.disk).segments.length, made.log.state.active.recorded], [3, null])
})

test('a digest depends on the offset, the epoch and the content of a batch', () => {
  const batches = [batchAt(1), batchAt(1, 1), batchOf({ baseOffset: 1, partitionLeaderEpoch: 0 })]
  for (const offset of [2n, 2n ** 32n + 1n]) {
    batches.push(batchAt(1))
    batches.at(-1)!.writeBigInt64BE(offset)
  }
  assert.equal(new Set(batches.map(batch => digestBatch(0, batch, 0))).size, 5)
  // Digests are stored on disk, so the algorithm must never change.
  assert.equal(digestBatch(0, batchAt(1), 0), 2_574_343_240)
})

const DAMAGE: readonly [string, (disk: SimDisk) => void, string, RegExp][] = [
  ['a changed value', disk => flip(disk, LOG, 2 * BATCH_BYTES - 2), 'batches 5-6', /checksum/],
  ['a changed epoch', disk => flip(disk, LOG, BATCH_BYTES + 15), 'batches 5-6', /leader epoch 1 instead of 0/],
  [
    'zeros at the end',
    disk => overwrite(disk, LOG, 3 * BATCH_BYTES, Buffer.alloc(BATCH_BYTES)),
    'batches 7-8',
    /header/,
  ],
  ['a cut within a batch', disk => disk.open(LOG).truncate(2 * BATCH_BYTES + 9), 'batches 6-8', /byte/],
  [
    'a cut between batches',
    disk => disk.open(LOG).truncate(2 * BATCH_BYTES),
    'batches 6-8',
    /has \d+ bytes instead of/,
  ],
  ['an emptied file', disk => disk.open(LOG).truncate(0), 'batches 4-8', /missing or empty/],
  ['a deleted file', disk => disk.remove(LOG), 'batches 4-8', /missing or empty/],
  [
    'the content of another segment',
    disk => overwrite(disk, LOG, 0, disk.readFile(fileOf(8, '.log'))),
    'batches 4-8',
    /base offset 8/,
  ],
  [
    'a valid batch with other records',
    disk => overwrite(disk, LOG, 0, batchOf({ values: ['bad'], baseOffset: 4, partitionLeaderEpoch: 0 })),
    'batches 4-8',
    /other batches/,
  ],
]

for (const [name, edit, expected, reason] of DAMAGE) {
  test(`${name} is found in a running and in a stopped node, and is remembered`, async () => {
    for (const isRunning of [true, false]) {
      const old = await filled()
      await examineAll(old.log)
      await old.log.sync()
      const made = await reopen(old, isRunning ? undefined : edit)
      if (isRunning) edit(made.disk)
      assert.deepEqual([await examineAll(made.log), suspectsOf(made), made.failures], [[expected], [4], []])
      assert.match(made.log.state.segments[1]!.damage[0]!.reason, reason)
      assert.throws(() => values(made.log), corrupt)
      assert.equal(values(made.log, 8).length, 8)
      const next = await reopen(made)
      assert.deepEqual(
        [damageOf(next.log), suspectsOf(next), await examineAll(next.log)],
        [['unexamined 4-8'], [4], [expected]],
      )
    }
  })
}

test('a read ends before known damage, and goes on after it', async () => {
  const { log } = await reopen(await filled(), disk => flip(disk, LOG, 3 * BATCH_BYTES - 2))
  await examineAll(log)
  const read = (offset: number) => log.read(offset, 1000, 16, true)!.buffer.length / BATCH_BYTES
  assert.deepEqual([read(4), read(5), read(7)], [2, 1, 1])
  assert.throws(() => read(6), corrupt)
})

test('damage of the active segment rolls it, so that appends go on', async () => {
  const { log, disk } = await filled()
  flip(disk, fileOf(12, '.log'), BATCH_BYTES - 2)
  assert.deepEqual([await examineAll(log), log.activeBaseOffset, put(log, ['next'])], [['batches 12-13'], 16, 16])
})

test('a deleted or grown file whose batches are still readable needs a rewrite, but blocks no read', async () => {
  const grown = await filled()
  grown.disk.open(LOG).append([Buffer.alloc(9)])
  assert.deepEqual([await examineAll(grown.log), values(grown.log).length], [['file 8-8'], 16])
  const { log, disk } = await filled()
  disk.remove(fileOf(12, '.log'))
  assert.deepEqual(
    [await examineAll(log), values(log).length, log.state.segments[3]!.isLost],
    [['file 16-16'], 16, true],
  )
  disk.remove(fileOf(16, '.log'))
  await examineSegment(log, log.state.active)
  assert.deepEqual(
    [disk.exists(fileOf(16, '.log')), log.state.active.damage, log.state.active.isLost],
    [true, [], false],
  )
})

test('a closed segment that ends early is damaged even if no record lists it, unless the log may have gaps', async () => {
  for (const [facts, expected] of [
    [{}, ['batches 6-8']],
    [{ gapsBelow: 5 }, []],
    [{ compactedBelow: 5 }, []],
    [{ compactedBelow: 4 }, ['batches 6-8']],
    [{ isComplete: false }, []],
  ] as const) {
    const { log } = await reopen(await filled(), disk => disk.open(LOG).truncate(2 * BATCH_BYTES))
    log.state.segments[1]!.reactivate()
    log.state.segments[1]!.changeDamage('recover', [])
    Object.assign(log.state.integrity, facts)
    assert.deepEqual(await examineAll(log), expected)
  }
})

test('wrong or missing indexes are rebuilt without damage', async () => {
  const edits = [
    (disk: SimDisk, path: string) => flip(disk, path, 3),
    (disk: SimDisk, path: string) => flip(disk, path, 7),
    (disk: SimDisk, path: string) => flip(disk, path, disk.fileSize(path) - 1),
    (disk: SimDisk, path: string) => flip(disk, path, disk.fileSize(path) - 5),
    (disk: SimDisk, path: string) => disk.open(path).truncate(disk.fileSize(path) - 1),
    (disk: SimDisk, path: string) => disk.remove(path),
  ]
  for (const path of [fileOf(4, '.index'), fileOf(4, '.timeindex')]) {
    for (const edit of edits) {
      const made = await filled()
      edit(made.disk, path)
      assert.deepEqual(
        [await examineAll(made.log), await examineAll(made.log), made.restored],
        [[], [], [path]],
        String(edit),
      )
    }
  }
  const path = fileOf(4, '.timeindex')
  const short = await reopen(await filled(), disk => disk.open(path).truncate(12))
  assert.deepEqual([await examineAll(short.log), short.restored], [[], [path]])
})

test('a wrong or missing transaction index is damage that blocks only reads of committed records', async () => {
  const path = fileOf(0, '.txnindex')
  for (const edit of [(disk: SimDisk) => flip(disk, path, 9), (disk: SimDisk) => disk.remove(path)]) {
    const { log, disk } = open()
    append(log, batchOf(inTransaction(1)))
    marker(log, 'ABORT', 1)
    log.roll(startMs)
    await log.sync()
    assert.deepEqual(await examineAll(log), [])
    edit(disk)
    assert.deepEqual(
      [await examineAll(log), await examineAll(log), values(log)],
      [['derived 2-2'], ['derived 2-2'], ['value']],
    )
    assert.throws(() => log.abortedTransactions(0, 2), corrupt)
  }
})

test('appends during the examination are no damage, and a truncation ends it', async () => {
  const { log, restored } = await filled()
  const appendOne = async () => void put(log, ['later'], { timestamp: startMs + 99 })
  const examining = examineSegment(log, log.state.active, appendOne)
  await appendOne()
  assert.deepEqual([(await examining)[0]!.toOffset, damageOf(log), restored], [16, [], []])
  await assert.rejects(
    examineSegment(log, log.state.segments[0]!, async () => void log.truncateTo(15)),
    changed,
  )
})

test('a large segment has several ranges, which cover its gaps', async () => {
  const { log } = open()
  follow(log, ...[0, 1, 3].map(baseOffset => batchOfSize(2 * 2 ** 20, { baseOffset, partitionLeaderEpoch: 0 })))
  log.state.integrity.gapsBelow = 0
  const ranges = await examineSegment(log, log.state.active)
  assert.deepEqual(
    ranges.map(({ fromOffset, toOffset, offsetCount }) => `${fromOffset}-${toOffset}:${offsetCount}`),
    ['0-2:2', '2-4:1'],
  )
  assert.ok(log.state.integrity.gapsBelow >= 4)
  log.roll(startMs)
  assert.deepEqual(await examineSegment(log, log.state.active), [])
})

test('no examination clears an outdated segment, not even after a restart', async () => {
  const made = await filled()
  new LogRepair(made.log).markOutdated(made.log.state.segments.slice(2), 'a tombstone is missing', startMs)
  const expected = ['outdated 8-12', 'outdated 12-16']
  assert.deepEqual([await examineAll(made.log), suspectsOf(made)], [expected, [8, 12]])
  assert.deepEqual(await examineAll((await reopen(made)).log), expected)
})

test('a damaged segment is not uploaded', async () => {
  const { log } = await reopen(await filled(), disk => flip(disk, LOG, BATCH_BYTES - 2))
  await prepareUpload(log, 0)
  await assert.rejects(prepareUpload(log, 4), corrupt)
})

test('a segment that grows and is rolled during its examination is not damaged, and keeps its later batches', async () => {
  for (const isLost of [false, true]) {
    const { log, disk } = await filled()
    const segment = log.state.active
    if (isLost) disk.remove(fileOf(12, '.log'))
    await examineSegment(log, segment, async () => {
      put(log, ['later'])
      log.roll(startMs)
      await log.sync()
    })
    assert.deepEqual(
      segment.damage.map(({ toOffset, endPosition }) => [toOffset, endPosition]),
      isLost ? [[16, 4 * BATCH_BYTES]] : [],
    )
  }
})

test('an entry beyond the end of a closed segment is wrong', async () => {
  const path = fileOf(4, '.index')
  const made = await reopen(await filled(), disk => disk.open(path).append([Buffer.of(0, 0, 0, 9, 0, 0, 1, 0)]))
  assert.deepEqual([await examineAll(made.log), made.restored], [[], [path]])
})

test('a deleted closed segment is read through its open descriptor, and a replaced one is opened anew', async () => {
  const { log, disk } = await filled()
  const other = Buffer.from(disk.readFile(fileOf(0, '.log'))).fill(1, 70, 71)
  values(log)
  disk.remove(LOG)
  disk.replaceFile(fileOf(0, '.log'), other)
  assert.deepEqual(await examineAll(log), ['batches 0-1', 'file 8-8'])
})

test('a rebuilt index is reported, unless another program may have written it', async () => {
  for (const [gapsBelow, isScrubbed, count] of [
    [4, false, 1],
    [5, false, 0],
    [5, true, 1],
  ] as const) {
    const { log, disk } = await filled()
    if (isScrubbed) await examineAll(log)
    else log.state.segments[1]!.adoptRecord({ size: 4 * BATCH_BYTES, maxTimestamp: null, digest: null })
    log.state.integrity.gapsBelow = gapsBelow
    const reasons: string[] = []
    disk.remove(fileOf(4, '.index'))
    for (const segment of log.state.segments)
      await examineSegment(log, segment, undefined, reason => reasons.push(reason))
    assert.equal(reasons.length, count)
  }
})

test('a damaged epoch in the first batch does not get into a rebuilt epoch history', async () => {
  const { log } = await reopen(await filled(), disk => {
    disk.remove(`${folder}/leader-epoch-checkpoint`)
    flip(disk, fileOf(0, '.log'), 12)
  })
  assert.deepEqual([log.latestEpoch, await examineAll(log)], [0, ['batches 0-1']])
})

test('an index that another program has replaced is rebuilt, although the open one is right', async () => {
  for (const suffix of ['.index', '.timeindex']) {
    const { log, disk } = await filled()
    await examineAll(log)
    const path = fileOf(4, suffix)
    const content = disk.readFile(path)
    const segment = log.state.segments[1]!
    void [segment.indexes.offsets.count, segment.indexes.times.count]
    disk.corrupt(path, Buffer.concat([content, Buffer.alloc(24, 1)]))
    await examineAll(log)
    assert.equal(disk.readFile(path).includes(Buffer.alloc(8, 1)), false)
  }
})

test('a segment that is marked as outdated during its examination stays so', async () => {
  const { log } = await filled()
  const segment = log.state.segments[1]!
  const ranges = await examineSegment(log, segment, async () =>
    new LogRepair(log).markOutdated([segment], 'test', startMs),
  )
  assert.deepEqual([ranges, damageOf(log)], [[], ['outdated 4-8']])
})

test('a slow examination does not clear damage that another one has found in bytes that it had read', async () => {
  const { log, disk } = await filled()
  const segment = log.state.segments[1]!
  let hasFlipped = false
  await examineSegment(log, segment, async bytes => {
    if (hasFlipped || bytes !== segment.size) return
    hasFlipped = true
    flip(disk, LOG, BATCH_BYTES - 2)
    await examineSegment(log, segment)
  })
  assert.deepEqual(damageOf(log), ['batches 4-5'])
})

test('an examination records damaged batches although another one has found a wrong index meanwhile', async () => {
  const { log, disk } = await filled()
  const segment = log.state.segments[1]!
  flip(disk, LOG, BATCH_BYTES - 2)
  await examineSegment(log, segment, async () =>
    new LogRepair(log).markDamaged(segment, 'examine', wholeDamage(segment, 8, 'derived', 'test')),
  )
  assert.deepEqual(damageOf(log), ['batches 4-5'])
})

test('a truncation while the epoch history is rebuilt ends the examination', async () => {
  const { log } = await filled()
  log.state.epochs.restore([[5, 0]])
  await assert.rejects(
    examineSegment(log, log.state.segments[1]!, undefined, () => log.truncateTo(15)),
    changed,
  )
})

test('a rebuild of the epoch history is reported only if it changes something', async () => {
  const { log } = await filled()
  const reasons: string[] = []
  await rebuildEpochs(log, reason => reasons.push(reason))
  assert.deepEqual(reasons, [])
})

test('the epoch history is not rebuilt while another segment is damaged', async () => {
  const { log } = await reopen(await filled(), disk => disk.remove(fileOf(8, '.log')))
  log.state.epochs.restore([[5, 0]])
  await examineSegment(log, log.state.segments[0]!)
  assert.equal(log.latestEpoch, 5)
})

test('a segment with gaps has lost only its end if its file is shorter than recorded', async () => {
  const made = await filled()
  new LogRepair(made.log).noteGap(12)
  const { log } = await reopen(made, disk => disk.open(LOG).truncate(2 * BATCH_BYTES))
  assert.deepEqual(await examineAll(log), ['batches 6-8'])
})

test('an examination fails if it cannot rebuild an index', async t => {
  const { log } = await reopen(await filled(), disk => flip(disk, fileOf(4, '.timeindex'), 7))
  const segment = log.state.segments[1]!
  t.mock.method(segment.indexes, 'rebuildOffLoop', () => Promise.reject(new Error('cannot write')))
  await assert.rejects(examineSegment(log, segment), /cannot write/)
})

test('a raised base offset does not pass for a gap because the next batch is damaged too', async () => {
  const { log, disk } = await filled()
  flip(disk, fileOf(0, '.log'), 7, 2)
  flip(disk, fileOf(0, '.log'), BATCH_BYTES, 1)
  assert.deepEqual(await examineAll(log), ['batches 0-4'])
})

test('only the only replica serves a batch whose leader epoch alone is damaged', async () => {
  const readAfterFlip = async (position: number, isOnly: boolean) => {
    const { log, disk } = await filled({ isOnlyReplica: () => isOnly })
    flip(disk, fileOf(4, '.log'), BATCH_BYTES + position)
    assert.deepEqual(await examineAll(log), ['batches 5-6'])
    return log.read(5, 1000, 16, true)?.firstBatchOffset
  }
  const [inEpoch, inValue] = [15, BATCH_BYTES - 2]
  assert.equal(await readAfterFlip(inEpoch, true), 5)
  await assert.rejects(readAfterFlip(inEpoch, false), { code: 'CORRUPT_MESSAGE' })
  await assert.rejects(readAfterFlip(inValue, true), { code: 'CORRUPT_MESSAGE' })
})

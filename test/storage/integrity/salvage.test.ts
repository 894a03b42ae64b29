import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchPositions } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { LogCleaner } from '#storage/directory/cleaner.js'
import { SCAN_BYTES } from '#storage/integrity/batch-scan.js'
import { rebuildDerived } from '#storage/integrity/derived.js'
import { SegmentRewrite } from '#storage/integrity/rewrite.js'
import { isRestored, planSalvages, type Salvage, salvage } from '#storage/integrity/salvage.js'
import type { PartitionLog } from '#storage/log/log.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { SeededRandom } from '../../support/random.js'
import { batchOfSize, fileOf, folder, inTransaction } from '../log/support.js'
import { batchOf, marker, put, type Rig, records, startMs, values } from '../support.js'
import {
  BATCH_BYTES,
  batchAt,
  type Contents,
  damageOf,
  examineAll,
  filled,
  flip,
  open,
  reopen,
  valueAt,
  withContents,
} from './support.js'

const config = { cleanupPolicy: { compact: true, delete: false }, minCleanableDirtyRatio: 0 }

type Files = ReadonlyMap<string, Buffer>

function readFiles(disk: SimDisk): Files {
  const paths = ['/data', folder].flatMap(path =>
    disk.list(path).flatMap(({ name, isDirectory }) => (isDirectory ? [] : `${path}/${name}`)),
  )
  return new Map(paths.map(path => [path, disk.readFile(path)]))
}

/** Returns the files of a running node at three moments, between which it appends and compacts. */
async function recordMoments(random: SeededRandom): Promise<Files[]> {
  const { disk, directory, log } = open(new SimDisk(), { config })
  const createMap = () => new OffsetMap(4096, 0.9)
  const cleaner = new LogCleaner({ directory, lastStableOffsetOf: () => log.logEndOffset, createMap })
  const moments: Files[] = []
  for (const count of [12, random.below(5), random.below(5)]) {
    for (let index = 0; index < count; index++) {
      if (random.below(3) === 0) log.roll(startMs)
      put(log, [valueAt(log.logEndOffset)], { keys: [`k${random.below(5)}`] })
    }
    if (moments.length > 0) await cleaner.clean(startMs)
    await log.sync()
    if (random.below(2) === 0) await directory.checkpointRecoveryPoints()
    moments.push(readFiles(disk))
  }
  return moments
}

async function salvageAll(log: PartitionLog): Promise<void> {
  await examineAll(log)
  for (const plan of await planSalvages(log)) if (plan.isValid) await salvage(log, plan, startMs)
  for (const segment of log.state.damagedSegments) await rebuildDerived(log, segment)
}

test('a slow copy of a log that is being compacted serves every batch that was copied', async () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = new SeededRandom(seed)
    const moments = await recordMoments(random)
    const disk = new SimDisk()
    disk.makeDirectory(folder)
    const copied = new Set<number>()
    for (const path of moments[0]!.keys()) {
      const bytes = random.pick(moments).get(path)
      if (bytes !== undefined) disk.writeFile(path, bytes)
      if (bytes === undefined || !path.endsWith('.log')) continue
      for (const at of batchPositions(bytes)) for (const { offset } of readRecords(bytes, at)) copied.add(offset)
    }

    const { log } = open(disk, { config, isOnlyReplica: () => true, wasKilled: random.below(2) === 0 })
    await salvageAll(log)
    assert.deepEqual(await examineAll(log), [], `seed ${seed}`)
    assert.deepEqual(new Set(records(log).map(({ offset }) => offset)), copied, `seed ${seed}`)
  }
})

test('there is nothing to salvage after a bit has flipped in a value or in a base offset', async () => {
  for (const position of [BATCH_BYTES - 2, 3 * BATCH_BYTES + 7]) {
    const made = await filled({ config })
    await examineAll(made.log)
    const { log } = await reopen(made, disk => flip(disk, fileOf(0, '.log'), position, 8))
    assert.equal((await examineAll(log)).length, 1)
    assert.deepEqual(await planSalvages(log), [])
  }
})

test('a batch with a damaged leader epoch gets the right one back', async () => {
  const made = await filled()
  const intact = made.disk.readFile(fileOf(4, '.log'))
  const { log, disk } = await reopen(made, disk => flip(disk, fileOf(4, '.log'), BATCH_BYTES + 14))
  await salvageAll(log)
  assert.deepEqual(await examineAll(log), [])
  assert.deepEqual(disk.readFile(fileOf(4, '.log')), intact)
})

function describe({ fromOffset, toOffset, isValid, gaps, bytes }: Salvage): string {
  const lost = gaps.map(gap => ` without ${gap.fromOffset}-${gap.toOffset}`).join('')
  return `${fromOffset}-${toOffset}${lost}${isValid ? '' : ' invalid'}${bytes === 0 ? ' in place' : ''}`
}

/** Returns the plans, the offsets below 12 that remain when they are done, and why files were set aside. */
async function outcomeOf({ log, directory }: Rig): Promise<string> {
  const plans = await planSalvages(log)
  if (plans.length === 0) return 'no plan'
  for (const plan of plans) await salvage(log, plan, startMs)
  for (const segment of log.state.damagedSegments) await rebuildDerived(log, segment)
  assert.deepEqual(await examineAll(log), [])
  const offsets = records(log, log.logStartOffset, 12).map(({ offset }) => offset)
  return `${plans.map(describe)}: ${offsets} ${directory.setAside.entries.map(({ kind }) => kind)}`.trim()
}

const ALL = '0,1,2,3,4,5,6,7,8,9,10,11'
const broken = (offset: number) => batchAt(offset).fill(0, 30)

const UNCOMPACTED: Readonly<Record<string, readonly [Contents, string]>> = {
  'a file that has the next segment too': [{ 0: [0, 1, 2, 3, 4, 5, 6, 7], 4: [] }, `0-8: ${ALL} precaution`],
  'a file that ends inside the next segment': [{ 0: [0, 1, 2, 3, 4, 5] }, `0-8: ${ALL} precaution`],
  'a file that has two later segments': [{ 0: [0, 1, 2, 3, 4, 5, 6, 7, 8] }, `0-12: ${ALL} precaution`],
  'two files that reach into their successors': [
    { 0: [0, 1, 2, 3, 4, 5], 4: [4, 5, 6, 7, 8, 9] },
    `0-12: ${ALL} precaution`,
  ],
  'files that both lack some offsets': [
    { 0: [0, 1, 2, 3, 4, 5], 4: [7] },
    '0-8 without 6-7: 0,1,2,3,4,5,7,8,9,10,11 loss',
  ],
  'files that lack the first and the last offset': [
    { 0: [1, 2, 3, 4, 5, 6], 4: [] },
    '0-8 without 0-1 without 7-8: 1,2,3,4,5,6,8,9,10,11 loss',
  ],
  'a merged file whose successor has damaged bytes': [
    { 0: [0, 1, 2, 3, 4, 5], 4: [broken(4), 5, 6, 7] },
    `0-8 invalid: ${ALL} loss`,
  ],
  'a file that reaches into the active segment': [{ 8: [8, 9, 10, 11, 12, 13] }, `8-12: ${ALL} loss`],
  'a file whose only batch belongs to the next segment': [
    { 0: [4], 4: [5, 6, 7] },
    '0-8 without 0-4: 4,5,6,7,8,9,10,11 loss',
  ],
  'files with the same batch of an empty segment': [
    { 0: [0, 1, 2, 3, 8, 9], 4: [4, 5, 6, 7, 8, 9, 10, 11], 8: [] },
    `0-12: ${ALL} precaution`,
  ],
  'a cut file': [{ 4: [4, 5] }, 'no plan'],
  'one batch whose offset is in the next segment': [{ 0: [0, 1, 2, 7] }, 'no plan'],
  'one batch whose offset is in the active segment': [{ 0: [12] }, 'no plan'],
}

const COMPACTED: Readonly<Record<string, readonly [Contents, string]>> = {
  'a file with fewer batches': [{ 4: [5, 7] }, '4-8 in place: 0,1,2,3,5,7,8,9,10,11'],
  'an empty file': [{ 4: [] }, '4-8 in place: 0,1,2,3,8,9,10,11'],
  'neighbours with fewer batches': [{ 0: [3], 4: [4] }, '0-4 in place,4-8 in place: 3,4,8,9,10,11'],
  'a merged file with gaps': [{ 0: [1, 6, 7], 4: [4, 7] }, '0-8: 1,4,6,7,8,9,10,11 precaution'],
  'a merged file with one batch of the next segment': [{ 0: [0, 6] }, '0-8: 0,4,5,6,7,8,9,10,11 precaution'],
  'a file with damaged bytes': [{ 4: [4, broken(5), 7] }, 'no plan'],
  'a base offset that one bit has raised into the next segment': [
    { 0: [0, 1, 2, Buffer.from(batchAt(3)).fill(7, 7, 8)] },
    'no plan',
  ],
}

for (const [name, [contents, expected]] of Object.entries(UNCOMPACTED)) {
  test(`the salvage of ${name}`, async () => assert.equal(await outcomeOf(await withContents(contents)), expected))
}

for (const [name, [contents, expected]] of Object.entries(COMPACTED)) {
  test(`in a compacted log, the salvage of ${name}`, async () => {
    assert.equal(await outcomeOf(await withContents(contents, { config })), expected)
  })
}

test('a log counts as compacted where it once was, and its gaps are recorded', async () => {
  for (const [compactedBelow, expected] of [
    [4, 'no plan'],
    [5, '4-8 in place: 0,1,2,3,5,8,9,10,11'],
  ] as const) {
    const made = await withContents({ 4: [5] })
    made.log.state.integrity.compactedBelow = compactedBelow
    assert.equal(await outcomeOf(made), expected)
    assert.equal(made.log.state.integrity.gapsBelow, compactedBelow === 4 ? 0 : 8)
  }
})

test('a salvage records a gap only if it leaves one', async () => {
  for (const [kept, gapsBelow] of [
    [[6, 7], 0],
    [[7], 8],
  ] as const) {
    const { log } = await withContents({ 0: [0, 1, 2, 3, 4, 5], 4: kept })
    const [plan] = await planSalvages(log)
    assert.equal(plan!.bytes, (6 + kept.length) * BATCH_BYTES)
    await salvage(log, plan!, startMs)
    assert.equal(log.state.integrity.gapsBelow, gapsBelow)
  }
})

test('offsets below the log start are no gap', async () => {
  const made = await filled()
  made.log.state.logStartOffset = 2
  const { log } = await withContents({ 0: [2, 3, 4, 5] }, {}, made)
  assert.deepEqual((await planSalvages(log)).map(describe), ['0-8'])
})

test('where two files have different batches for an offset, the file of that offset wins', async () => {
  const wide = batchOf({ values: ['x', 'y', 'z'], baseOffset: 3, partitionLeaderEpoch: 0 })
  const other = batchOf({ values: ['other'], baseOffset: 6, partitionLeaderEpoch: 0 })
  const made = await withContents({ 0: [2, wide, other], 4: [5, 6] }, { config })
  assert.equal(await outcomeOf(made), '0-8: 2,5,6,8,9,10,11 precaution')
  assert.deepEqual(values(made.log).slice(0, 3), [2, 5, 6].map(valueAt))
})

test('files that stay in place get new indexes and a new digest, and are compacted again', async () => {
  const { log, directory } = await withContents({ 4: [4, 5] }, { config })
  directory.checkpointCleanerOffset(log, 12)
  await salvage(log, (await planSalvages(log))[0]!, startMs)
  const segment = log.state.segments[1]!
  assert.deepEqual([damageOf(log), log.state.cleanedOffset], [['derived 8-8'], 4])
  assert.deepEqual([segment.recorded?.size, segment.indexes.maxTimestamp], [2 * BATCH_BYTES, startMs + 5])
})

test('a salvage does nothing if the damage has gone meanwhile', async () => {
  const { log } = await withContents({ 4: [6] }, { config })
  const [plan] = await planSalvages(log)
  log.state.segments[1]!.changeDamage('recover', [])
  await salvage(log, plan!, startMs)
  assert.deepEqual(damageOf(log), [])
})

test('a damaged file is read only once for repeated plans, and an intact one each time', async t => {
  const { log } = await withContents({ 0: [0, 1, 2, 3, 4, 5] })
  await planSalvages(log)
  const reads = [0, 1].map(index => t.mock.method(log.state.segments[index]!.file, 'readIntoAsync').mock)
  await planSalvages(log)
  assert.deepEqual(
    reads.map(mock => mock.callCount() > 0),
    [false, true],
  )
})

test('files of several MiB are merged whole, but not in memory', async t => {
  const { mock } = t.mock.method(SegmentRewrite.prototype, 'add')
  const large = (baseOffset: number) => batchOfSize(400_000, { baseOffset, partitionLeaderEpoch: 0 })
  const made = await withContents({ 0: [0, 1, 2, 3, 4, 5, 6, 7].map(large), 4: [] })
  assert.equal(await outcomeOf(made), `0-8: ${ALL} precaution`)
  const count = Math.ceil(SCAN_BYTES / 400_000)
  assert.deepEqual(
    mock.calls.slice(0, 2).map(call => call.arguments[0].length),
    [count, count],
  )
})

test('a batch keeps its leader epoch if the epoch history does not cover it', async () => {
  const made = await withContents({ 4: [5, 7] }, { config })
  made.log.state.epochs.restore([[0, 8]])
  assert.deepEqual((await planSalvages(made.log)).map(describe), ['4-8 in place'])
})

test('batches that a later leader has replaced do not come back', async () => {
  const made = open()
  for (let offset = 0; offset < 13; offset++) {
    if (offset % 4 === 0) made.log.roll(startMs)
    put(made.log, [valueAt(offset)], { timestamp: startMs + offset }, offset < 4 ? 0 : 1)
  }
  await made.log.sync()
  const { log } = await withContents({ 0: [0, 1, 2, 3, 4, 5] }, {}, made)
  assert.deepEqual(await planSalvages(log), [])
})

test('a compacted file that lacks an ABORT marker of its transaction index is not valid', async () => {
  for (const [count, expected] of [
    [1, []],
    [2, ['0-3 in place']],
  ] as const) {
    const made = open(new SimDisk(), { config })
    put(made.log, ['a'], { keys: ['k'], ...inTransaction(7) })
    marker(made.log, 'ABORT', 7)
    put(made.log, ['b'], { keys: ['k'] })
    made.log.roll(startMs)
    await made.log.sync()
    const end = [...batchPositions(made.disk.readFile(fileOf(0, '.log')))][count]!
    const { log } = await reopen(made, disk => disk.open(fileOf(0, '.log')).truncate(end))
    await examineAll(log)
    assert.deepEqual((await planSalvages(log)).map(describe), expected)
  }
})

test('a raised base offset in a closed segment does not move the end of the only replica', async () => {
  const made = await filled({ config })
  const disk = made.disk.killed()
  disk.remove(fileOf(4, '.index'))
  flip(disk, fileOf(4, '.log'), BATCH_BYTES + 7, 32)
  assert.equal(open(disk, { config, isOnlyReplica: () => true, wasKilled: true }).log.logEndOffset, 16)
})

test('a restored file of a tiered log is set aside too, because it is not uploaded again', async () => {
  for (const [isTiered, recordedBatches, kinds] of [
    [true, 2, ['loss']],
    [true, 4, []],
    [false, 2, []],
  ] as const) {
    const { log, directory } = await filled()
    log.state.segments[1]!.adoptRecord({ size: recordedBatches * BATCH_BYTES, maxTimestamp: null, digest: 1 })
    Object.defineProperty(log.state.segments[1], 'digest', { value: 1 })
    Object.defineProperty(log.state, 'isTiered', { value: isTiered })
    await examineAll(log)
    await salvage(log, (await planSalvages(log))[0]!, startMs)
    assert.deepEqual(
      directory.setAside.entries.map(({ kind }) => kind),
      kinds,
    )
  }
})

test('a merge that cannot write leaves no files behind', async t => {
  const large = (baseOffset: number) => batchOfSize(400_000, { baseOffset, partitionLeaderEpoch: 0 })
  const { log, disk } = await withContents({ 0: [0, 1, 2, 3, 4, 5, 6, 7].map(large), 4: [] })
  const files = [...readFiles(disk).keys()]
  const { mock } = t.mock.method(SegmentRewrite.prototype, 'add')
  mock.mockImplementationOnce(() => Promise.reject(new Error('cannot write')), 1)
  await assert.rejects(salvage(log, (await planSalvages(log))[0]!, startMs), /cannot write/)
  assert.deepEqual([...readFiles(disk).keys()], files)
})

test('a file counts as restored only if it has grown, is complete and uncompacted, and can stay in place', async () => {
  const segment = (await filled()).log.state.segments[0]!
  const plan = {
    segments: [segment],
    fromOffset: 0,
    toOffset: 4,
    isValid: true,
    isCompacted: false,
    gaps: [],
    bytes: 0,
  }
  assert.equal(isRestored(plan), false)
  segment.adoptRecord({ size: 0, maxTimestamp: null, digest: null })
  assert.equal(isRestored(plan), true)
  for (const flaw of [{ bytes: 1 }, { isCompacted: true }, { gaps: [{ fromOffset: 1, toOffset: 2 }] }])
    assert.equal(isRestored({ ...plan, ...flaw }), false)
})

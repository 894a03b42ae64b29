import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import type { IoMode } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import { readLocation } from '#storage/log/reading/reader.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { append, batchOf, marker, names, put, type Rig, restarted, rig, startMs } from '../support.js'

/** Make segments too large to scan in one read of batch headers, so that lookups must use the offset indexes. */
const config = { segmentBytes: 10_000, indexIntervalBytes: 1500 }
const folder = '/data/events-0'
const of = (producerId: number, baseSequence: number) => ({ producerId, producerEpoch: 0, baseSequence })

/** Returns a log with three segments and three leader epochs. Transactions span the segments, and the last is open. */
function filled(): Rig {
  const made = rig(config)
  for (let round = 0; round < 12; round++) {
    const leaderEpoch = Math.floor(round / 5)
    for (const id of [1, 2, 3]) {
      const spec = { ...of(id, round), isTransactional: id < 3, timestamp: startMs + 10 * round + id }
      put(made.log, ['.'.repeat(650)], spec, leaderEpoch)
    }
    if (round % 2 === 1) marker(made.log, round === 5 ? 'COMMIT' : 'ABORT', 1, { leaderEpoch })
    if (round === 6) marker(made.log, 'ABORT', 2, { leaderEpoch })
  }
  assert.equal(made.log.segmentCount, 3)
  return made
}

/** Returns everything that clients can learn from a log's derived files, such as its indexes and producer snapshots. */
async function answersOf(log: PartitionLog) {
  const read = <T>(run: () => T) => log.readWithoutBlocking(run)
  const end = log.logEndOffset
  const producers = await read(() => log.activeProducers().map(({ lastTimestamp: _, ...producer }) => producer))
  const times = []
  for (let time = 0; time < 125; time += 7) times.push((await log.offsetForTime(startMs + time, end))?.offset)
  const location = readLocation()
  const fetches = []
  for (let offset = 0; offset < end; offset++) {
    const aborted = await read(() => {
      log.locate(offset, 1, end, true, location)
      return log.abortedTransactions(offset, log.offsetBehind(location))
    })
    fetches.push([location.position, aborted.filter(({ firstOffset }) => firstOffset <= offset)])
  }
  return {
    producers: producers.sort((left, right) => left.producerId - right.producerId),
    lastStableOffset: await read(() => log.lastStableOffset(end)),
    epochs: await read(() => log.epochEntries()),
    maxTimestamps: await read(() => log.state.segments.map(segment => segment.maxTimestamp)),
    times,
    fetches,
  }
}

async function stopped(how: 'clean' | 'killed'): Promise<SimDisk> {
  const { disk, log, directory } = filled()
  if (how === 'clean') await directory.close(1, () => log.logEndOffset)
  else {
    await log.sync()
    directory.checkpoint()
  }
  return disk.killed()
}

/** Returns a new disk with the same files, all of them synced. */
function copyOf(original: SimDisk): SimDisk {
  const disk = new SimDisk()
  disk.makeDirectory(folder)
  disk.syncDirectory('/')
  for (const path of ['/data', folder]) {
    for (const { name, isDirectory } of original.list(path)) {
      if (!isDirectory) disk.replaceFile(`${path}/${name}`, original.readFile(`${path}/${name}`))
    }
  }
  return disk
}

function change(disk: SimDisk, name: string, edit: (content: Buffer) => Buffer | null): void {
  const content = edit(Buffer.from(disk.readFile(`${folder}/${name}`)))
  if (content === null) disk.remove(`${folder}/${name}`)
  else disk.replaceFile(`${folder}/${name}`, content)
}

function flip(content: Buffer, at: number, bit = 4): Buffer {
  content[Math.floor(at)]! ^= bit
  return content
}

const entryBytes = (name: string) => (name.endsWith('.txnindex') ? 34 : name.endsWith('.timeindex') ? 12 : 8)
const damages: Record<string, (content: Buffer, name: string) => Buffer | null> = {
  removed: () => null,
  emptied: () => Buffer.alloc(0),
  zeroed: content => Buffer.alloc(content.length),
  'cut in an entry': content => content.subarray(0, -3),
  'cut by an entry': (content, name) => content.subarray(0, -entryBytes(name)),
  'changed at its end': content => flip(content, content.length - 1),
  'changed in its first entry': (content, name) => flip(content, name.endsWith('.txnindex') ? 9 : 3),
  'changed in its second entry': (content, name) => flip(content, Math.min(content.length, entryBytes(name) + 8) - 1),
}
const isDerived = (name: string) => /(index|snapshot|epoch-checkpoint)$/.test(name)

for (const how of ['clean', 'killed'] as const) {
  for (const kind of ['.index', '.timeindex', '.txnindex', '.snapshot', 'leader-epoch-checkpoint']) {
    test(`no damage to ${kind} changes an answer (${how})`, async () => {
      const expected = await answersOf(filled().log)
      const original = await stopped(how)
      const files = names(original, folder).filter(name => name.endsWith(kind))
      for (const [damage, edit] of Object.entries(damages)) {
        // Skip this case: an epoch file with a changed digit is still well-formed,
        // so only a full log scan could detect it.
        if (kind === 'leader-epoch-checkpoint' && damage.startsWith('changed in')) continue
        for (const chosen of [...files.map(name => [name]), files]) {
          const disk = copyOf(original)
          for (const name of chosen) change(disk, name, content => edit(content, name))
          const next = rig(config, disk)
          assert.deepEqual(await answersOf(next.log), expected, `${chosen} ${damage}`)
        }
      }
    })
  }

  test(`all derived files can be removed, and are rebuilt only once (${how})`, async () => {
    const expected = await answersOf(filled().log)
    for (const mode of ['inline', 'queued'] satisfies IoMode[]) {
      for (const pattern of [/index$/, /(index|snapshot)$/, /(index|snapshot|checkpoint)$/]) {
        const disk = await stopped(how)
        for (const name of names(disk, folder)) if (pattern.test(name)) disk.remove(`${folder}/${name}`)
        const next = rig(config, disk, startMs, mode)
        assert.deepEqual(await answersOf(next.log), expected, `${pattern} ${mode}`)
        const again = await restarted(next, config)
        assert.deepEqual(await answersOf(again.log), expected)
        assert.deepEqual([again.report.recoveries, again.restored], [[], []])
      }
    }
  })
}

/** Crashes the start of a log at each I/O operation in turn, and checks that the next start still repairs the files. */
async function expectRepairDespiteCrashes(original: SimDisk): Promise<void> {
  const expected = await answersOf(filled().log)
  for (let step = 0, isDone = false; !isDone; step++) {
    const disk = copyOf(original)
    disk.failAt(step + 1, 'crash')
    try {
      const { log, directory, failures } = rig(config, disk)
      log.loadHistory()
      await directory.close(1, () => log.logEndOffset)
      isDone = failures.length === 0
    } catch (error) {
      assert.equal((error as { code?: string }).code, 'KAFKA_STORAGE_ERROR')
    }
    assert.deepEqual(await answersOf(rig(config, disk.crashed(step + 1)).log), expected, `step ${step}`)
  }
}

test('a rebuild that is interrupted at any point is completed by the next start', async () => {
  const disk = await stopped('clean')
  for (const name of names(disk, folder)) if (!/\.(log|metadata)$/.test(name)) disk.remove(`${folder}/${name}`)
  await expectRepairDespiteCrashes(disk)
})

test('all transaction indexes are rebuilt if their checkpoint is empty, or outdated as after a rollback', async () => {
  const onlyFirst = (content: Buffer) => Buffer.from(`0\n1\n${content.toString().split('\n')[2]}\n`)
  for (const edit of [onlyFirst, () => Buffer.alloc(0)]) {
    const disk = await stopped('clean')
    change(disk, 'txnindex-checkpoint', edit)
    for (const name of names(disk, folder)) if (name.endsWith('.txnindex')) disk.remove(`${folder}/${name}`)
    await expectRepairDespiteCrashes(disk)
  }
})

test('a normal start reads no batches of closed segments, and rebuilds nothing', async () => {
  const disk = await stopped('clean')
  for (const name of names(disk, folder)
    .filter(name => name.endsWith('.log'))
    .slice(0, -1)) {
    change(disk, name, content => Buffer.alloc(content.length))
  }
  const before = names(disk, folder).filter(isDerived)
  assert.deepEqual(rig(config, disk).report.recoveries, [])
  assert.deepEqual(names(disk, folder).filter(isDerived), before)
})

test('retention does not trust a time index that was cut short', async () => {
  const disk = await stopped('clean')
  change(disk, '00000000000000000000.timeindex', content => content.subarray(0, 12))
  const { log } = rig({ ...config, retentionMs: 1000 }, disk)
  assert.deepEqual(log.deleteOldSegments(startMs + 1030, log.logEndOffset), [])
})

test('without its only snapshot, a log still hides an open transaction and recognizes a retry', async () => {
  for (const [damage, edit] of Object.entries(damages)) {
    let now = rig()
    put(now.log, ['once'], of(1, 0))
    put(now.log, ['open'], { ...of(2, 0), isTransactional: true })
    await now.directory.close(1, log => log.logEndOffset)
    change(now.disk, '00000000000000000002.snapshot', content => edit(content, ''))
    now = rig({}, now.disk)
    for (const start of ['first', 'second']) {
      assert.equal(now.log.lastStableOffset(2), 1, `${damage}, ${start} start`)
      now = await restarted(now)
      assert.ok(names(now.disk, folder).includes('00000000000000000002.snapshot'), 'the replay is not repeated')
    }
    assert.equal(append(now.log, batchOf({ ...of(1, 0), values: ['once'] })).isDuplicate, true, damage)
  }
})

test('a truncation replays the log if the snapshots below it are damaged, or belong to a later offset', async () => {
  const whole = filled().log
  const offset = whole.activeBaseOffset + 2
  whole.truncateTo(offset)
  const expected = await answersOf(whole)
  const original = await stopped('clean')
  const snapshots = names(original, folder).filter(name => name.endsWith('.snapshot'))
  const newest = () => original.readFile(`${folder}/${snapshots.at(-1)}`)
  for (const edit of [(content: Buffer) => flip(content, 20), newest]) {
    const disk = copyOf(original)
    for (const name of snapshots) change(disk, name, edit)
    const { log } = rig(config, disk)
    log.truncateTo(offset)
    assert.deepEqual(await answersOf(log), expected)
  }
})

test('an old snapshot does not reopen a transaction whose marker was compacted away', async () => {
  const compacted = { segmentBytes: 200, cleanupPolicy: { delete: false, compact: true }, deleteRetentionMs: 0 }
  const { log, disk, directory } = rig(compacted)
  put(log, ['aborted'], { ...of(1, 0), keys: ['a'], isTransactional: true })
  put(log, ['kept'], { keys: ['b'] })
  marker(log, 'ABORT', 1)
  for (const key of 'cdefg') put(log, ['kept'], { keys: [key] })
  log.expireProducers(Infinity, 0)
  // Shrink the segment size, so that compaction merges no segments and keeps the producer snapshots between them.
  log.updateConfig({ ...log.config, segmentBytes: 100 })
  for (const nowMs of [startMs, startMs + 1, startMs + 2]) {
    const plan = planCompaction(log, undefined, log.logEndOffset, nowMs)
    const { endOffset } = await compact(log, plan, { nowMs, map: new OffsetMap(1 << 16, 0.9) })
    directory.checkpointCleanerOffset(log, endOffset)
  }
  await directory.close(1, () => log.logEndOffset)
  const [, ...newer] = names(disk, folder).filter(name => name.endsWith('.snapshot'))
  for (const name of newer) change(disk, name, content => flip(content, 3))
  assert.equal(rig(compacted, disk).log.lastStableOffset(8), 8)
})

test('the transaction index of a compacted log is rebuilt', async () => {
  const compacted = { segmentBytes: 300, cleanupPolicy: { delete: false, compact: true } }
  const { log, disk, directory } = rig(compacted)
  for (let round = 0; round < 6; round++) {
    put(log, [`${round}`], { ...of(1, round), keys: [`${round}`], isTransactional: true })
    put(log, ['other'], { keys: ['same'] })
    marker(log, round % 3 === 0 ? 'COMMIT' : 'ABORT', 1)
  }
  const plan = planCompaction(log, undefined, 12, startMs)
  await compact(log, plan, { nowMs: startMs, map: new OffsetMap(1 << 16, 0.9) })
  // Compare only from offset 9. Compaction has removed the earlier transactions, so they need no index entries.
  const expected = log.abortedTransactions(9, 100)
  assert.equal(expected.length, 2)
  await directory.close(1, () => log.logEndOffset)
  assert.deepEqual(rig(compacted, copyOf(disk)).report.recoveries, [])
  for (const pattern of [/txnindex$/, /index$/, /(index|snapshot)$/]) {
    const damaged = copyOf(disk)
    for (const name of names(damaged, folder)) if (pattern.test(name)) damaged.remove(`${folder}/${name}`)
    assert.deepEqual(rig(compacted, damaged).log.abortedTransactions(9, 100), expected, String(pattern))
  }
})

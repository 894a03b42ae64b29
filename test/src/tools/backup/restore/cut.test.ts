import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runToEnd } from '#storage/control-flow.js'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import { defaultLogConfig } from '#storage/log/log-config.js'
import { SimDisk } from '../../../../support/disks/sim-disk.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { prepared } from './restoring.js'
import { data, group, marker, saveBackup, THEN } from './saved.js'

const at = (ms: number) => ({ timestamp: THEN + ms })

test('a time chooses the last backup before it, and cuts a later one only if it must or is told to', async () => {
  const store = new MemoryStore()
  const batches = [10, 20, 30, 25, 40].map((ms, offset) => data(offset, ['a'], at(ms)))
  const groups = [group('ahead', 'classic', [['t', 0, 5]]), group('behind', 'classic', [['t', 0, 1]])]
  const topics = { t: { partitions: [{ batches }] }, _schemas: { partitions: [{ batches }] } }
  await saveBackup(store, { t: { partitions: [{ batches: batches.slice(0, 2) }] } }, { timeMs: THEN + 22 })
  await saveBackup(store, topics, { id: '2-0123456789ab', timeMs: THEN + 50, groups })
  const found = async (ms: number, backup?: string) => {
    const { manifest, notes } = await prepared(store, { atMs: THEN + ms, backup })
    const ends = manifest.topics.map(({ partitions }) => partitions[0]!.endOffset)
    return [`${manifest.id[0]}: ${ends} ${manifest.groups.map(({ offsets }) => offsets[0]!.offset)}`, ...notes].join(
      ' ',
    )
  }
  assert.equal(await found(50), '2: 5,5 5,1')
  assert.match(await found(35), /^1: 2 .*last backup before.*add --backup 2-0123456789ab$/)
  assert.match(await found(35, '2'), /^2: 4,5 4,1 the records are cut/)
  assert.match(await found(29, '2'), /^2: 2,5 2,1 /)
  assert.match(await found(10), /^1: 1 .*the records are cut/)
  assert.match(await found(9), /^1: 0 /)
  await assert.rejects(found(35, '3'), /there is no backup 3/)
})

/** Transactions of one producer over three partitions. Their markers arrive at different times. */
function history(random: SeededRandom, version: 1 | 2, count: number, hasEventTime = false) {
  const logs: Buffer[][] = [[], [], []]
  const transactions: { readonly parts: string[]; readonly endMs: number }[] = []
  let ms = 0
  for (let number = 0; number < count; number++) {
    const epoch = version === 2 ? number : 0
    const chosen = [0, 1, 2].filter(() => hasEventTime || random.below(4) > 0)
    ms += random.below(3)
    const parts = chosen.map(partition => {
      const log = logs[partition]!
      const time = at(hasEventTime ? 0 : ms - random.below(3))
      log.push(data(log.length, ['a'], { ...time, producer: [7, epoch] }))
      return `${partition}@${log.length - 1}`
    })
    const type = !hasEventTime && random.below(5) === 0 ? 'ABORT' : 'COMMIT'
    for (const partition of random.below(2) === 0 ? chosen : chosen.toReversed()) {
      const log = logs[partition]!
      ms += 1 + random.below(3)
      log.push(marker(log.length, type, { ...at(ms), producer: [7, version === 2 ? epoch + 1 : 0] }))
    }
    if (type === 'COMMIT' && parts.length > 0) transactions.push({ parts, endMs: ms })
  }
  return { topics: { t: { partitions: logs.map(batches => ({ batches })) } }, transactions, endMs: ms }
}

/** Whether a consumer with read_committed gets the record `partition@offset`. */
async function visibility(store: MemoryStore, ms: number): Promise<(part: string) => boolean> {
  const disk = new SimDisk()
  await (await prepared(store, { disk, atMs: THEN + ms })).run()
  const directory = openLogDirectory({ disk, path: '/data' })
  runToEnd(directory.load(() => defaultLogConfig, THEN))
  return part => {
    const [partition = 0, offset = 0] = part.split('@').map(Number)
    const log = directory.get('t', partition)!
    assert.equal(log.lastStableOffset(log.logEndOffset), log.logEndOffset)
    const aborted = log.abortedTransactions(0, log.logEndOffset)
    const isData = offset < log.logEndOffset && (log.read(offset, 1, Infinity, true)!.buffer[22]! & 0x20) === 0
    return isData && !aborted.some(({ firstOffset }) => firstOffset === offset)
  }
}

for (const version of [1, 2] as const) {
  test(`at any time, a cut leaves each transaction of version ${version} whole or aborts it`, async () => {
    const seed = testSeed()
    const { topics, transactions, endMs } = history(new SeededRandom(seed), version, 15)
    const store = new MemoryStore()
    await saveBackup(store, topics)
    for (let ms = 0; ms <= endMs; ms++) {
      const isVisible = await visibility(store, ms)
      for (const transaction of transactions) {
        const what = `seed ${seed}, cut at ${ms}: ${transaction.parts}`
        const visible = transaction.parts.filter(isVisible).length
        assert.ok(visible === 0 || visible === transaction.parts.length, what)
        if (transaction.endMs > ms) assert.equal(visible, 0, what)
        else if (version === 2 || ms === endMs) assert.ok(visible > 0, what)
      }
    }
  })
}

test('a producer of version 1 that has paused at the time keeps all earlier transactions', async () => {
  const producer = [7, 0] as const
  const log = (delay: number) =>
    [10, 100].flatMap((ms, n) => [
      data(2 * n, ['a'], { ...at(ms), producer }),
      marker(2 * n + 1, 'COMMIT', { ...at(ms + delay), producer }),
    ])
  const store = new MemoryStore()
  await saveBackup(store, { t: { partitions: [{ batches: log(1) }, { batches: log(5) }] } })
  for (const ms of [50, 103]) {
    assert.deepEqual(['0@0', '1@0', '0@2', '1@2'].map(await visibility(store, ms)), [true, true, false, false])
  }
})

test('a cut is refused if a long row of transactions cannot be told apart', async () => {
  const { topics, endMs } = history(new SeededRandom(1), 1, 150, true)
  const store = new MemoryStore()
  await saveBackup(store, topics)
  await assert.rejects(prepared(store, { atMs: THEN + endMs - 1 }), /cannot cut the backup.*producer 7/)
})

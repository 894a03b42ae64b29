/** Which backup stands for the cluster when several overlap, or save different parts of it. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Chain, OtherClusterError } from '#src/tools/backup/chain.js'
import { manifestKey } from '#src/tools/backup/format/keys.js'
import { encodeManifest } from '#src/tools/backup/format/manifest.js'
import { allBackups, type PruneOptions, prune } from '#src/tools/backup/prune.js'
import type { BackupChoices } from '#src/tools/backup/restore/choice.js'
import { readSource } from '#src/tools/backup/restore/source.js'
import { MemoryStore, type StoreCall } from '../../../support/stores/memory-store.js'
import { modelBackups } from './model-backups.js'
import { DEFAULTS, HOUR_MS } from './model-cluster.js'
import { saveBackup, THEN } from './restore/saved.js'
import { savedRecords } from './saved-records.js'

const { signal } = DEFAULTS

function setUp() {
  const { cluster, store, bucket, plan } = modelBackups()
  const logs = ['a', 'b'].map(name => cluster.create(name)[0]!)
  const write = () => {
    cluster.nowMs += 1000
    for (const log of logs) log.write([String(log.end)])
  }
  write()
  return {
    cluster,
    store,
    bucket,
    write,
    plan,
    end: () => logs[0]!.end,
    /** Resolves with the ids that remain. */
    async pruneAll(options?: PruneOptions) {
      await prune(store, await plan(options), signal)
      return (await allBackups(store, signal)).map(({ id }) => id)
    },
    /** The number of records in each partition, and the notes. */
    async restore(choices: BackupChoices = {}) {
      const { manifest, notes } = await readSource(store, choices, '_schemas')
      return { counts: Object.values(await savedRecords(store, manifest)).map(all => all.length), notes: notes.join() }
    },
    /** Runs `work` before the matching calls, except for its own. */
    interleave(isMatch: (call: StoreCall) => boolean, work: () => Promise<unknown>) {
      let isBusy = false
      bucket.before = async call => {
        if (isBusy || !isMatch(call)) return
        isBusy = true
        await work()
        isBusy = false
      }
    },
    /** A listing does not show this damage. */
    damage() {
      for (const [key, { bytes }] of bucket.objects) if (key.startsWith('data/')) bytes[0]! ^= 1
    },
  }
}

for (const [slow, fast] of [
  ['plain', 'plain'],
  ['full', 'plain'],
  ['plain', 'full'],
] as const) {
  test(`a restore has all saved records if ${fast} backups overtake a ${slow} one at any call`, async () => {
    for (const overtakers of [1, 3]) {
      for (let at = 0, calls = 1; at < calls; at++) {
        const { cluster, store, bucket, write, end, pruneAll, restore, interleave, damage } = setUp()
        await cluster.backUp(store)
        if (slow !== fast) damage()
        write()
        calls = 0
        interleave(
          () => calls++ === at,
          async () => {
            for (let count = 0; count < overtakers; count++) {
              write()
              await cluster.backUp(store, { isFull: fast === 'full' && count === 0 })
              await pruneAll()
            }
          },
        )
        await cluster.backUp(store, { isFull: slow === 'full' })
        bucket.before = () => {}
        if (calls <= at) break
        assert.deepEqual((await restore()).counts, [end(), end()], `call ${at}`)
        assert.equal((await cluster.backUp(store)).addedBytes, 0)
        assert.equal((await pruneAll()).length, 1)
        assert.deepEqual((await restore()).counts, [end(), end()], `call ${at}`)
      }
    }
  })
}

test('a backup that others overtake in each attempt does not hide their newer records', async () => {
  const { cluster, store, write, end, restore, interleave } = setUp()
  interleave(
    ({ name, key }) => name === 'put' && key.startsWith('data/'),
    async () => {
      write()
      await cluster.backUp(store)
    },
  )
  await cluster.backUp(store)
  assert.deepEqual((await restore()).counts, [end(), end()])
})

test('a full backup is continued even if others overtake each of its uploads', async () => {
  const { cluster, store, bucket, write, end, pruneAll, restore, interleave, damage } = setUp()
  await cluster.backUp(store)
  damage()
  interleave(
    ({ name }) => name === 'put',
    async () => {
      write()
      await cluster.backUp(store)
    },
  )
  await cluster.backUp(store, { isFull: true })
  bucket.before = () => {}
  await cluster.backUp(store)
  await pruneAll()
  assert.deepEqual((await restore()).counts, [end(), end()])
})

test('a full backup of the damaged topic repairs the backups of the whole cluster, also running ones', async () => {
  for (let at = 0, calls = 1; at < calls; at++) {
    const { cluster, store, bucket, pruneAll, restore, interleave, damage } = setUp()
    await cluster.backUp(store)
    damage()
    calls = 0
    interleave(
      () => calls++ === at,
      () => cluster.backUp(store, { isFull: true, topics: ['a'] }),
    )
    await cluster.backUp(store)
    bucket.before = () => {}
    if (calls <= at) break
    await cluster.backUp(store)
    await pruneAll()
    assert.deepEqual([(await restore()).counts, (await cluster.backUp(store)).addedBytes], [[1, 1], 0], `call ${at}`)
  }
})

test('a backup that does not tell its selection replaces none that has more topics', async () => {
  const { cluster, store, pruneAll, restore } = setUp()
  await cluster.backUp(store)
  const partial = { ...(await cluster.backUp(store, { topics: ['a'] })), selection: undefined as never }
  await store.put(manifestKey(partial.id, partial.timeMs), await encodeManifest(partial))
  assert.equal((await pruneAll()).length, 2)
  assert.match((await restore()).notes, /lacks what backup 1-.* has: topic b/)
})

test('a backup of one topic does not become the cluster', async () => {
  const { cluster, store, write, pruneAll, restore } = setUp()
  const whole = await cluster.backUp(store)
  write()
  await cluster.backUp(store, { topics: ['a'] })
  const { id } = await cluster.backUp(store, { topics: ['a'] })
  const { counts, notes } = await restore()
  assert.deepEqual(counts, [1, 1])
  assert.match(notes, new RegExp(`made with --topics a. For that one, add --backup ${id}`))
  assert.deepEqual(await pruneAll(), [id, whole.id])
  assert.deepEqual((await restore({ topics: ['a'] })).counts, [2])
  assert.deepEqual((await restore({ topics: ['b'] })).counts, [1])
  assert.match((await restore({ backup: id })).notes, /only a part of the cluster/)

  cluster.nowMs += 48 * HOUR_MS
  await cluster.backUp(store, { topics: ['a'] })
  await assert.rejects(restore(), /has more topics.*Choose one with --backup/)
  const next = await cluster.backUp(store)
  assert.deepEqual([next.addedBytes, await pruneAll()], [whole.addedBytes, [next.id]])
})

test('jobs for different topics continue and keep their own backups', async () => {
  const { cluster, store, pruneAll, restore } = setUp()
  for (const name of 'ab') await cluster.backUp(store, { topics: [name] })
  for (const name of 'ab') {
    assert.equal((await pruneAll()).length, 2)
    assert.equal((await cluster.backUp(store, { topics: [name] })).addedBytes, 0)
  }
  assert.match((await restore()).notes, /lacks what backup 3-.* has: topic a/)
})

for (const [flags, lack] of [
  [{ exclude: ['b'] }, 'topic b'],
  [{ without: ['groups'] }, 'the groups'],
] as const) {
  test(`the last backup with ${lack} stays until a person gives it up`, async () => {
    const { cluster, store, pruneAll, restore } = setUp()
    cluster.groups.set('g', [{ topic: 'a', partition: 0, offset: 1, leaderEpoch: -1, metadata: '' }])
    const whole = await cluster.backUp(store)
    const { id, notes } = await cluster.backUp(store, flags)
    assert.deepEqual(await pruneAll(), [id, whole.id])
    for (const text of [notes.join(), (await restore()).notes])
      assert.match(text, new RegExp(`${whole.id}.* has: ${lack}`))
    assert.deepEqual(await pruneAll({ dropsLastCopies: true }), [id])
  })
}

test('dropping a last copy does not damage a backup that has begun to continue it', async () => {
  for (let at = 0, calls = 1; at < calls; at++) {
    const { cluster, store, bucket, plan, restore, interleave } = setUp()
    await cluster.backUp(store)
    await cluster.backUp(store, { topics: ['a'], isFull: true })
    const early = await plan({ dropsLastCopies: true })
    calls = 0
    interleave(
      () => calls++ === at,
      () => prune(store, early, signal),
    )
    await cluster.backUp(store)
    bucket.before = () => {}
    assert.deepEqual((await restore()).counts, [1, 1], `call ${at}`)
  }
})

for (const code of ['UNKNOWN_SERVER_ERROR', 'TOPIC_AUTHORIZATION_FAILED'] as const) {
  test(`the only copy of a partition stays while its fetches fail with ${code}`, async () => {
    // The second selection gives every backup a problem.
    for (const topics of [[], ['*', 'typo']]) {
      const { cluster, store, pruneAll, restore } = setUp()
      const good = await cluster.backUp(store, { topics })
      cluster.errorOf = (api, topic) => (api === 'Fetch' && topic === 'b' ? ErrorCode[code] : 0)
      for (const isFull of [true, false, true]) {
        const { id } = await cluster.backUp(store, { topics, isFull })
        assert.deepEqual(await pruneAll(), [id, good.id])
      }
      assert.match((await restore()).notes, new RegExp(`lacks what backup ${good.id}`))
      assert.deepEqual((await restore({ backup: good.id })).counts, [1, 1])
      cluster.errorOf = () => 0
      const { id } = await cluster.backUp(store, { topics })
      assert.deepEqual(await pruneAll(), [id])
    }
  })
}

for (const folder of ['data/', 'index/']) {
  test(`a backup copies again what a lifecycle rule has deleted from ${folder}`, async () => {
    const { cluster, store, bucket, write, restore } = setUp()
    await cluster.backUp(store)
    await store.delete(bucket.keys().filter(key => key.startsWith(folder)))
    write()
    const { problems, notes } = await cluster.backUp(store)
    assert.deepEqual([problems, (await restore()).counts], [[], [2, 2]])
    assert.match(notes.join(), /Earlier backups of 'a' cannot be restored/)
  })
}

test('the last backup of a replaced cluster stays while its successor has fewer records', async () => {
  const { cluster, store, pruneAll } = setUp()
  await cluster.backUp(store)
  cluster.clusterId = 'next'
  const log = cluster.create('b')[0]!
  await cluster.backUp(store, { takesOver: true })
  assert.equal((await pruneAll()).length, 2)
  log.write(['0'])
  await cluster.backUp(store)
  assert.equal((await pruneAll()).length, 1)
})

/**
 * Builds a chain with one backup for each text, such as '2 1 part'. The first number is the backup's sequence number.
 * The second is the sequence number of the full backup on which it builds. An optional word follows: 'part' (the backup
 * has only some topics), 'foreign' (it is of another cluster) or 'damaged'.
 */
async function chainOf(texts: readonly string[], takesOver = false) {
  const store = new MemoryStore()
  for (const [at, text] of texts.entries()) {
    const [sequence, full, kind] = text.split(' ')
    const { id, timeMs } = await saveBackup(
      store,
      {},
      {
        ...{ id: `${sequence}-${String(at).repeat(12)}`, timeMs: THEN + at, fullSequence: Number(full) },
        ...(kind === 'part' && { selection: { topics: ['t'], exclude: [], without: [] } }),
        ...(kind === 'foreign' && { clusterId: 'other' }),
      },
    )
    if (kind === 'damaged') await store.put(manifestKey(id, timeMs), Buffer.from('x'))
  }
  return { store, chain: new Chain(store, { clusterId: 'old', traits: {} }, takesOver, signal) }
}

test('a backup builds on the newest that covers it, but never across damage or another cluster', async () => {
  // Each expected text describes what the next backup builds on, in five fields:
  // - the highest sequence number so far
  // - the index of the base backup in `texts`
  // - the sequence number of the full backup on which the base builds
  // - in brackets, the same number for each backup whose topics must be copied again
  // - the number of notes
  for (const [texts, expected] of [
    [[], '0 none null [] 0'],
    [['1 1', '2 1'], '2 1 1 [] 0'],
    [['2 2', '2 1'], '2 0 2 [] 0'],
    [['1 1', '2 1 part', '3 3 part'], '3 0 1 [3] 0'],
    [['1 1 part', '2 0 part'], '2 1 null [1] 0'],
    [['1 1', '2 1 damaged'], '2 none null [] 1'],
    [['1 1', '2 1 damaged', '3 1 part'], '3 2 null [] 1'],
    [['1 1', '2 1 foreign', '3 1 part'], '3 2 null [] 0'],
  ] as const) {
    const { sequence, base, fullSequence, repairs, notes } = await (await chainOf(texts)).chain.findHead(DEFAULTS)
    const generations = repairs.map(one => one.fullSequence)
    assert.equal(`${sequence} ${base?.id.at(-1) ?? 'none'} ${fullSequence} [${generations}] ${notes.length}`, expected)
  }
})

test('a head that is pruned during the search is passed over, or replaced by its successor', async () => {
  for (const hasSuccessor of [true, false]) {
    const { store, chain } = await chainOf(['1 1', '2 1'])
    store.bucket.before = async ({ name, key }) => {
      if (name !== 'get') return
      store.bucket.before = () => {}
      await store.delete([key])
      if (hasSuccessor) await saveBackup(store, {}, { id: '3-333333333333' })
    }
    const { sequence, base, notes } = await chain.findHead(DEFAULTS)
    assert.deepEqual([sequence, base?.id[0], notes], hasSuccessor ? [3, '3', []] : [2, '1', []])
  }
})

test('concurrent backups have no generation if they are damaged or foreign, and the newest must be our own', async () => {
  const texts = ['1 1', '2 2 damaged', '3 3 foreign', '4 4']
  const generations = async (own?: string, takesOver?: boolean) =>
    (await (await chainOf(texts, takesOver)).chain.findConcurrent(1, own)).map(one => one.fullSequence)
  assert.deepEqual(
    [await generations(), await generations('4-333333333333', true)],
    [
      [4, -1, -1],
      [-1, -1],
    ],
  )
  await assert.rejects(generations('4-333333333333'), OtherClusterError)
  const { chain } = await chainOf(['1 1', '2 2 damaged'])
  assert.equal((await chain.findConcurrent(1)).length, 1)
  assert.deepEqual(
    [await chain.hasGrown(1), await chain.hasGrown(2), await (await chainOf([])).chain.hasGrown(0)],
    [true, false, false],
  )
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readPage, walkIndex } from '#src/tools/backup/format/index-pages.js'
import { dataKey } from '#src/tools/backup/format/keys.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { IndexWriter } from '#src/tools/backup/index-writer.js'
import { Lease } from '#src/tools/backup/lease.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { DEFAULTS } from './model-cluster.js'

const ROUNDS = 300

/** Each round adds one offset. Returns the offsets in the last index, and the largest number of references. */
async function follow(retained: number) {
  // No round has a manifest, so the end of its lease would delete its pages.
  const store = Object.assign(new MemoryStore(), { delete: async () => {} })
  let index: Pick<BackupManifest, 'index' | 'indexChunksMax'> | null = null
  let referencesMax = 0
  for (let round = 0; round < ROUNDS; round++) {
    const lease = await Lease.take(store, DEFAULTS.signal, Date.now)
    const chunk = { log: 'a', baseOffset: round, endOffset: round + 1, maxTimestamp: 0, position: 0, size: 1, crc: 0 }
    const writer: IndexWriter = new IndexWriter(lease, new Map([['a', Math.max(0, round + 1 - retained)]]), 20)
    index = await writer.write(index, [{ key: dataKey(lease.id, 0), size: 1, chunks: [chunk] }])
    referencesMax = Math.max(referencesMax, index.index.length)
    await lease.end()
  }
  const calls = store.bucket.calls.filter(({ key }) => key.includes('index/')).length
  const offsets: number[] = []
  for await (const { chunks } of walkIndex(index!.index, page => readPage(store, page))) {
    offsets.push(chunks[0]!.baseOffset)
  }
  return { offsets, referencesMax, calls }
}

test('with unlimited retention, the manifest and the work of a round stay small', async () => {
  const { offsets, referencesMax, calls } = await follow(Infinity)
  assert.deepEqual(offsets, [...Array(ROUNDS).keys()])
  assert.ok(referencesMax <= 31 && calls < 3 * ROUNDS, `${referencesMax} references, ${calls} calls`)
})

test('with limited retention, the index forgets old chunks', async () => {
  const { offsets } = await follow(10)
  assert.deepEqual(offsets.slice(-10), [...Array(ROUNDS).keys()].slice(-10))
  assert.ok(offsets.length < 50)
})

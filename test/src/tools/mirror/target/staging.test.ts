import assert from 'node:assert/strict'
import { test } from 'node:test'
import { lastOffset } from '#protocol/records/batch.js'
import type { MirrorTarget } from '#src/tools/mirror/target/mirror-target.js'
import { isCommitMarker, readStaged, release, stage } from '#src/tools/mirror/target/staging.js'
import { listBatches } from '../../../../support/copied-batches.js'
import { batchesOf, batchList } from '../../transfer/batches.js'
import { ModelTarget } from './model-target.js'

function chunkOf(target: MirrorTarget, partition: number, words: string) {
  const copy = target.copies.get(`t-${partition}`)!
  const endOffset = lastOffset(batchList(words).at(-1)!, 0) + 1
  return { copy, afterOffset: Number.parseInt(words, 10), endOffset, records: batchesOf(words) }
}

/**
 * Creates a target, and stores batches in the mirror's state topic, where they wait for a checkpoint. Each argument
 * lists the batches of one partition. Commas divide them into chunks that are stored separately.
 */
async function staged(...partitions: string[]) {
  const model = new ModelTarget()
  model.create('t', partitions.length)
  const target = await model.open()
  const chunks = partitions.flatMap((all, at) => all.split(', ').map(words => chunkOf(target, at, words)))
  await stage(target, chunks)
  const cut = (endOffset: number, ...lateCommits: number[]) =>
    target.update(() => ({ cuts: [['t-0', { topic: 't', partition: 0, startOffset: 0, endOffset, lateCommits }]] }))
  return { model, target, cut }
}

test('a partition waits at the first COMMIT marker that the checkpoint does not include', async () => {
  const { model, target, cut } = await staged('0p7, 1p7C 2p8 3p9 4p9A 5p8C 6, 7', '0, 1')
  const step = async () => [await release(target, 'wait'), model.list('t'), target.staging.neededOffset]
  assert.deepEqual(await step(), [0, '0', 1])
  assert.equal(model.list('t', 1), '0,1')
  await cut(5)
  assert.deepEqual(await step(), [0, '0,1 COMMIT,2,3,4 ABORT', 1])
  await cut(8, 5)
  model.writes.length = 0
  assert.deepEqual([await step(), model.writes], [[0, '0,1 COMMIT,2,3,4 ABORT', 1], []])
  assert.equal(target.stagedBytes, batchesOf('1p7C 2p8 3p9 4p9A 5p8C 6 7').length)
  await cut(6, 1)
  model.writes.length = 0
  assert.deepEqual(await step(), [0, '0,1 COMMIT,2,3,4 ABORT,5 COMMIT,6,7', 5])
  assert.deepEqual(listBatches(model.writes[0]!.records), ['5 COMMIT', 6, 7])
  assert.deepEqual([model.writes.length, target.stagedBytes, target.copies.get('t-0')!.endOffset], [1, 0, 8])
})

test('a promotion appends all staged batches, and turns late COMMIT markers into ABORT markers', async () => {
  const { model, cut } = await staged('0p7 1p8 2p7C 3p8C, 4p7 5p7C 6', '0p7 1p7C')
  await cut(5, 2)
  assert.equal(await release(await model.open('promotion'), 'abort'), 3)
  assert.deepEqual([model.list('t'), model.list('t', 1)], ['0,1,2 ABORT,3 COMMIT,4,5 ABORT,6', '0,1 ABORT'])
})

test('chunks that do not follow their copy, or belong to an earlier topic of its name, are dropped', async () => {
  const { model, target } = await staged('0, 2, 3')
  await release(target, 'wait')
  assert.deepEqual([model.list('t'), target.stagedBytes], ['0', 0])
  const count = async () => {
    let chunks = 0
    for await (const some of readStaged(await model.open())) chunks += some.length
    return chunks
  }
  assert.equal(await count(), 2)
  model.create('t')
  assert.equal(await count(), 0)
})

test('staging fails if the target does not take the batches, and sends nothing without batches', async () => {
  const { model, target } = await staged('0')
  model.cluster.before = () => assert.fail('refused')
  await stage(target, [])
  await assert.rejects(stage(target, [chunkOf(target, 0, '1')]), /refused/)
  await assert.rejects(release(target, 'wait'), /refused/)
  assert.deepEqual([target.stagedBytes, target.staging.neededOffset], [batchesOf('0').length, 0])
})

test('a message of an old format is no marker, whatever its bytes', () => {
  assert.equal(isCommitMarker(batchesOf('0p7C').fill(1, 16, 17), 0), false)
})

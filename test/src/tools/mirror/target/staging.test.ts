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
  const cut = ({ endOffset, lateCommits = [] }: { endOffset: number; lateCommits?: number[] }) =>
    target.update(() => ({ cuts: [['t-0', { topic: 't', partition: 0, startOffset: 0, endOffset, lateCommits }]] }))
  return { model, target, cut }
}

/** The chunk at offset 1 of the state topic. It has COMMIT markers at offsets 1 and 5. */
const WITH_COMMITS = '1p7C 2p8 3p9 4p9A 5p8C 6'

/** Stages five chunks for two partitions, and releases what needs no checkpoint. */
async function waitingForCheckpoint() {
  const { model, target, cut } = await staged(`0p7, ${WITH_COMMITS}, 7`, '0, 1')
  const releaseWithoutAborts = async () => assert.equal(await release(target, 'wait'), 0)
  await releaseWithoutAborts()
  /** Stores a checkpoint and releases its batches. Returns the batches of each write that this takes. */
  const checkpoint = async (offsets: Parameters<typeof cut>[0]) => {
    await cut(offsets)
    model.writes.length = 0
    await releaseWithoutAborts()
    return model.writes.map(({ records }) => listBatches(records))
  }
  return { model, target, checkpoint }
}

test('without a checkpoint, a partition waits at its first COMMIT marker, and the others go on', async () => {
  const { model, target } = await waitingForCheckpoint()
  assert.equal(model.list('t', 0), '0')
  assert.equal(model.list('t', 1), '0,1')
  assert.equal(target.staging.neededOffset, 1)
})

test('a partition waits at the first COMMIT marker beyond the checkpoint', async () => {
  const { model, target, checkpoint } = await waitingForCheckpoint()
  await checkpoint({ endOffset: 5 })
  assert.equal(model.list('t'), '0,1 COMMIT,2,3,4 ABORT')
  assert.equal(target.staging.neededOffset, 1)
})

test('a partition keeps waiting at a COMMIT marker that the next checkpoint lists as late', async () => {
  const { target, checkpoint } = await waitingForCheckpoint()
  await checkpoint({ endOffset: 5 })
  const writes = await checkpoint({ endOffset: 8, lateCommits: [5] })
  assert.deepEqual(writes, [])
  assert.equal(target.staging.neededOffset, 1)
  assert.equal(target.stagedBytes, batchesOf(`${WITH_COMMITS} 7`).length)
})

test('once a checkpoint includes the last COMMIT marker, all remaining chunks follow in one write', async () => {
  const { model, target, checkpoint } = await waitingForCheckpoint()
  await checkpoint({ endOffset: 5 })
  // The marker at offset 1 is in the copy already, so it holds nothing back.
  const writes = await checkpoint({ endOffset: 6, lateCommits: [1] })
  assert.deepEqual(writes, [['5 COMMIT', 6, 7]])
  assert.equal(model.list('t'), '0,1 COMMIT,2,3,4 ABORT,5 COMMIT,6,7')
  assert.equal(target.staging.neededOffset, 5)
  assert.equal(target.stagedBytes, 0)
  assert.equal(target.copies.get('t-0')!.endOffset, 8)
})

test('a promotion appends all staged batches, and turns late COMMIT markers into ABORT markers', async () => {
  const { model, cut } = await staged('0p7 1p8 2p7C 3p8C, 4p7 5p7C 6', '0p7 1p7C')
  await cut({ endOffset: 5, lateCommits: [2] })
  assert.equal(await release(await model.open('promotion'), 'abort'), 3)
  assert.equal(model.list('t'), '0,1,2 ABORT,3 COMMIT,4,5 ABORT,6')
  assert.equal(model.list('t', 1), '0,1 ABORT')
})

test('chunks that do not follow their copy are dropped', async () => {
  const { model, target } = await staged('0, 2, 3')
  await release(target, 'wait')
  assert.equal(model.list('t'), '0')
  assert.equal(target.stagedBytes, 0)
})

test('chunks of an earlier topic with the same name are not read', async () => {
  const { model, target } = await staged('0, 2, 3')
  await release(target, 'wait')
  const count = async () => {
    let chunks = 0
    for await (const some of readStaged(await model.open())) chunks += some.length
    return chunks
  }
  assert.equal(await count(), 2)
  model.create('t')
  assert.equal(await count(), 0)
})

test('staging sends nothing without batches', async () => {
  const { model, target } = await staged('0')
  model.cluster.before = () => assert.fail('refused')
  await stage(target, [])
})

test('writes that the target refuses leave the staged batches as they were', async () => {
  const { model, target } = await staged('0')
  model.cluster.before = () => assert.fail('refused')
  await assert.rejects(stage(target, [chunkOf(target, 0, '1')]), /refused/)
  await assert.rejects(release(target, 'wait'), /refused/)
  assert.deepEqual(target.stagedBytes, batchesOf('0').length)
  assert.equal(target.staging.neededOffset, 0)
})

test('a message of an old format is no marker, whatever its bytes', () => {
  assert.equal(isCommitMarker(batchesOf('0p7C').fill(1, 16, 17), 0), false)
})

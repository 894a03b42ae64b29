import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type TestContext, test } from 'node:test'
import { offsetName } from '#storage/file-names.js'
import { suspectOffset } from '#storage/integrity/checked-batches.js'
import { waitFor } from '../../../support/wait.js'
import { TieredNode } from '../tiered/tasks/tiered-node.js'

const KEEPS_LOCAL = { 'local.retention.bytes': -2 }
const PAUSED = { 'remote.log.copy.disable': true }

const zeroSome = (path: string) => writeFileSync(path, readFileSync(path).fill(7, 200, 300))

/** Stops the node, changes the segment with this offset, and starts the node. */
async function restartWith(node: TieredNode, change: (path: string) => void, options = {}, offset = 1): Promise<void> {
  const path = `${node.partition.log.directoryPath}/${offsetName(offset)}.log`
  await node.broker.stop()
  change(path)
  await node.start(options)
}

/** Returns a node that has three segments on its disk and in the store. */
async function withUploads(t: TestContext): Promise<TieredNode> {
  const node = await TieredNode.start(t, {}, KEEPS_LOCAL)
  await node.fill(3)
  await waitFor('all is uploaded', () => node.partition.log.highestRemoteOffset === 2)
  return node
}

for (const [name, config, options] of [
  ['uploads on', {}, {}],
  ['uploads off', PAUSED, {}],
  ['repairs disabled', {}, { 'log.repair.enable': false }],
] as const) {
  test(`a lost first segment that is uploaded is read from the store, with ${name}`, async t => {
    const node = await withUploads(t)
    await node.alter(config)
    await restartWith(node, rmSync, options, 0)
    await waitFor('the segment leaves the local log', () => node.partition.log.localStartOffset === 1)
    assert.deepEqual(
      { start: node.partition.log.logStartOffset, errors: node.messages('error') },
      { start: 0, errors: '' },
    )
  })
}

for (const [name, change] of [
  ['lost', rmSync],
  ['damaged', zeroSome],
] as const) {
  test(`the files stay if an uploaded segment is ${name}, until local retention is due`, async t => {
    const node = await withUploads(t)
    await restartWith(node, change)
    suspectOffset(node.partition.log, 1)
    await waitFor('the repair has given up', () => node.partition.isBeyondRepair)
    node.broker.parts!.broker!.replicas.retention.enforce(node.partition)
    const [{ reason = '' } = {}] = node.broker.parts!.broker!.replicas.repairs.status().damaged
    assert.match(reason, /The object store has a copy: .* local\.retention\.bytes/)
    assert.equal(node.partition.log.localStartOffset, 0)

    await node.alter({ 'local.retention.bytes': 0 })
    await node.moved()
    assert.equal(node.partition.log.logStartOffset, 0)
  })
}

test('local retention sets a damaged segment aside, and goes on, if the store has lost its copy', async t => {
  const node = await withUploads(t)
  await restartWith(node, zeroSome)
  suspectOffset(node.partition.log, 1)
  await waitFor('the repair has given up', () => node.partition.isBeyondRepair)
  for (const key of node.bucket.keys()) if (key.includes(`/${offsetName(1)}-`)) node.bucket.objects.delete(key)
  await node.alter({ 'local.retention.bytes': 0 })
  await node.moved()
  const kept = node.partition.directory.setAside.entries.map(({ startOffset, endOffset }) => [startOffset, endOffset])
  assert.deepEqual(kept, [[1, 2]])
})

test('a flipped bit that may not be undone holds uploads back only until local retention is due', async t => {
  const node = await TieredNode.start(t, {}, { ...KEEPS_LOCAL, ...PAUSED })
  await node.fill(3)
  await restartWith(node, path => writeFileSync(path, readFileSync(path).fill(1, 200, 201)), {
    'log.repair.enable': false,
  })
  await node.alter({ 'remote.log.copy.disable': false, 'local.retention.bytes': 0 })
  await node.moved()
  assert.match(node.messages('error'), /uploaded a damaged segment/)
})

test('a lost segment that is not uploaded is skipped', async t => {
  const node = await TieredNode.start(t, {}, { ...KEEPS_LOCAL, ...PAUSED })
  await node.fill(3)
  await restartWith(node, rmSync)
  await waitFor('the loss is reported', () => node.messages('error').includes('consumers now skip'))
  assert.equal(node.partition.log.localStartOffset, 0)
})

/** Returns a node whose uploads wait at offset 1, which nothing can repair. */
async function withHopelessSegment(t: TestContext): Promise<TieredNode> {
  const node = await TieredNode.start(t, {}, { ...KEEPS_LOCAL, ...PAUSED })
  await node.fill(3, Date.now() - 60_000)
  await restartWith(node, zeroSome)
  await node.alter({ 'remote.log.copy.disable': false })
  await waitFor('the repair has given up', () => node.partition.isBeyondRepair)
  assert.deepEqual(node.storedOffsets, [0])
  return node
}

for (const limit of ['local.retention.bytes', 'local.retention.ms']) {
  test(`a segment that nothing can repair holds uploads back only until ${limit} is exceeded`, async t => {
    const node = await withHopelessSegment(t)
    await node.alter({ [limit]: 0 })
    await waitFor('the segment leaves the local log', () => node.partition.log.localStartOffset > 1)
    await waitFor('all is uploaded', () => node.storedOffsets.length === 3)
    assert.match(node.messages('error'), /uploaded a damaged segment/)
  })
}

import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type TestContext, test } from 'node:test'
import { offsetName } from '#storage/file-names.js'
import { waitFor } from '../../../support/wait.js'
import { TieredNode } from '../tiered/tasks/tiered-node.js'

const KEEPS_LOCAL = { 'local.retention.bytes': -2 }
const PAUSED = { 'remote.log.copy.disable': true }

/** Stops the node, changes the segment with offset 1, and starts the node. */
async function restartWith(node: TieredNode, change: (path: string) => void, options = {}): Promise<void> {
  const path = `${node.partition.log.directoryPath}/${offsetName(1)}.log`
  await node.broker.stop()
  change(path)
  await node.start(options)
}

for (const isPaused of [false, true]) {
  test(`a lost segment that is uploaded is read from the store, with uploads ${isPaused ? 'off' : 'on'}`, async t => {
    const node = await TieredNode.start(t, {}, KEEPS_LOCAL)
    await node.fill(3)
    await waitFor('all is uploaded', () => node.partition.log.highestRemoteOffset === 2)
    if (isPaused) await node.alter(PAUSED)
    await restartWith(node, rmSync)
    await waitFor('the segment leaves the local log', () => node.partition.log.localStartOffset === 2)
    assert.deepEqual(
      { start: node.partition.log.logStartOffset, errors: node.messages('error') },
      { start: 0, errors: '' },
    )
  })
}

test('the intact segments before a lost one are set aside, because the store may have lost them', async t => {
  const node = await TieredNode.start(t, {}, KEEPS_LOCAL)
  await node.fill(2)
  await waitFor('all is uploaded', () => node.partition.log.highestRemoteOffset === 1)
  await restartWith(node, rmSync)
  const { setAside } = node.partition.directory
  await waitFor('a segment is set aside', () => setAside.entries.length > 0)
  const { startOffset, endOffset } = setAside.entries[0]!
  assert.deepEqual({ startOffset, endOffset }, { startOffset: 0, endOffset: 1 })
})

test('with repairs disabled, no file leaves a tiered log early', async t => {
  const node = await TieredNode.start(t, {}, KEEPS_LOCAL)
  await node.fill(3)
  await waitFor('all is uploaded', () => node.partition.log.highestRemoteOffset === 2)
  await restartWith(node, rmSync, { 'log.repair.enable': false })
  await waitFor('the loss is reported', () => node.messages('error').includes('consumers now skip'))
  assert.equal(node.partition.log.localStartOffset, 0)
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
  await restartWith(node, path => writeFileSync(path, readFileSync(path).fill(7, 200, 300)))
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

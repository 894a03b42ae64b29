import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { LOSS_TAG } from '#protocol/ottla/scrub-tag.js'
import { listFiles } from '../../sim/disk-files.js'
import { records } from '../../storage/support.js'
import { ALL, DamagedCluster } from './support.js'

const startAlone = (t: TestContext, config = {}, options = {}) => DamagedCluster.start(t, config, options, [1])
const lossesOf = (c: DamagedCluster) => c.status(1).repairs.flatMap(one => (LOSS_TAG.isIn(one) ? one.givenUp : []))
const offsetsOf = (c: DamagedCluster) => records(c.log(1)).map(({ offset }) => offset)
const whenLeading = (c: DamagedCluster) => c.cluster.until(() => c.partition(1).isLeader)

function moveFolder(c: DamagedCluster, from: string, to: string): void {
  const { disk } = c.node(1)
  disk.makeDirectory(to)
  for (const [path, content] of listFiles(disk, from)) disk.writeFile(path.replace(from, to), content)
  disk.removeDirectory(from)
}

for (const policy of ['delete', 'compact']) {
  test(`with the policy ${policy}, the only replica continues after its lost folder, and reports the loss`, async t => {
    const c = await startAlone(t, { 'cleanup.policy': policy })
    await c.restart(1, () => c.node(1).disk.removeDirectory('/a/t-0'))
    await whenLeading(c)
    await c.produce('new')
    assert.equal(c.log(1).logEndOffset, 13)
    await c.whenRepaired(1)
    assert.deepEqual(lossesOf(c), [{ fromOffset: 0, toOffset: 12 }])
    await c.restart(1, () => {})
    await c.scrub(1)
    assert.deepEqual([offsetsOf(c), c.status(1).damagedCount], [[12], 0])
  })
}

test('the only replica continues after a folder that is lost after a kill, also if the power then fails', async t => {
  const c = await startAlone(t)
  await c.cluster.clock.advance(6000)
  c.node(1).kill()
  c.node(1).disk.removeDirectory('/a/t-0')
  await c.cluster.finish(c.node(1).start())
  c.node(1).losePower()
  await c.cluster.finish(c.node(1).start())
  assert.equal(c.log(1).logEndOffset, 12)
})

test('the only replica continues after its emptied segment, and reports the loss', async t => {
  const c = await startAlone(t)
  await c.restart(1, () => c.node(1).disk.open(c.fileOf(8)).truncate(0))
  await c.whenRepaired(1)
  assert.deepEqual([c.log(1).logEndOffset, lossesOf(c)], [12, [{ fromOffset: 8, toOffset: 12 }]])
})

test('the files of a lost folder count again if they are put back', async t => {
  const c = await startAlone(t)
  await c.restart(1, () => moveFolder(c, '/a/t-0', '/saved'))
  await whenLeading(c)
  await c.whenRepaired(1)
  await c.produce('new')
  await c.restart(1, () => {
    const { disk } = c.node(1)
    for (const path of [0, 4, 8].map(c.fileOf)) disk.writeFile(path, disk.readFile(path.replace('/a/t-0', '/saved')))
  })
  await c.scrub(1)
  assert.deepEqual(c.values(1), [...ALL, 'new'])
})

test('a folder that was moved to another log directory is no loss', async t => {
  const c = await startAlone(t, {}, { 'log.dirs': '/a,/b' })
  const from = c.node(1).pathOf('t')
  await c.restart(1, () => moveFolder(c, `${from}/t-0`, `${from === '/a' ? '/b' : '/a'}/t-0`))
  await c.scrub(1)
  assert.deepEqual([c.values(1), lossesOf(c)], [ALL, []])
})

test('a replica that others can refill gets the records of its lost folder back', async t => {
  const c = await DamagedCluster.start(t)
  await c.restart(1, () => c.node(1).disk.removeDirectory('/a/t-0'))
  await c.cluster.until(() => c.log(1).logEndOffset === 12)
  assert.deepEqual([c.values(1), lossesOf(c)], [ALL, []])
})

for (const delayMs of [0, 60_000]) {
  test(`a new topic inherits no offsets after a crash, with file.delete.delay.ms=${delayMs} for the old one`, async t => {
    const c = await startAlone(t, { 'file.delete.delay.ms': String(delayMs) })
    await c.cluster.clock.advance(6000)
    // The broker has deleted the log, and is killed before it makes the folder for the partition in the metadata.
    const { directory, log } = c.partition(1)
    const nowMs = c.cluster.clock.wallTime()
    directory.deleteLog(log, nowMs)
    await c.cluster.finish(directory.removals.removeDue(nowMs))
    await c.cluster.finish(directory.io.whenAllWritten())
    c.node(1).kill()
    await c.cluster.finish(c.node(1).start())
    assert.deepEqual([c.log(1).logEndOffset, lossesOf(c)], [0, []])
  })
}

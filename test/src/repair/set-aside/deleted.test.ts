import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ResourceType } from '#src/metadata/image.js'
import { offsetName } from '#storage/file-names.js'
import type { SetAsideManifest } from '#storage/set-aside/entry.js'
import { DamagedCluster } from '../support.js'

/** Long enough for a follower to catch up, and for a check of the set-aside entries. */
const CHECK_MS = 6000

function start(t: TestContext, options: Record<string, string> = {}): Promise<DamagedCluster> {
  return DamagedCluster.start(t, {}, { 'log.retention.check.interval.ms': '500', ...options })
}

/** Sets the offsets 0 to 3 aside on node 3. */
async function setAside(c: DamagedCluster, reason: string, changes: Partial<SetAsideManifest> = {}): Promise<void> {
  const { directory, topic, log } = c.partition(3)
  const place = { topic: 't', partition: 0, topicId: topic.id, startOffset: 0, endOffset: 4 }
  const manifest = { ...place, kind: 'precaution', reason, timeMs: c.cluster.clock.wallTime(), ...changes } as const
  directory.setAside.add(log.directoryPath, manifest, [{ name: `${offsetName(0)}.log` }])
  await c.cluster.clock.advance(10)
}

/** Returns the reasons of the entries that node 3 keeps. */
async function keptReasons(c: DamagedCluster): Promise<string[]> {
  await c.cluster.clock.advance(CHECK_MS)
  const { entries } = c.replicas(3).directories[0]!.setAside
  return entries.filter(({ kind }) => kind !== 'stray').map(({ reason }) => reason)
}

async function deleteTopic(c: DamagedCluster): Promise<void> {
  const { responses } = await c.cluster.ask(1, [DeleteTopics, 5], { topicNames: ['t'], timeoutMs: 10_000 })
  assert.equal(responses[0]!.errorCode, 0)
}

async function setRetention(c: DamagedCluster, value: string): Promise<void> {
  const configs = [{ name: 'retention.ms', configOperation: 0, value }]
  const resources = [{ resourceType: ResourceType.TOPIC, resourceName: 't', configs }]
  await c.cluster.ask(1, [IncrementalAlterConfigs, 1], { resources, validateOnly: false })
  await c.cluster.clock.advance(1500)
}

async function expectNothingKept(c: DamagedCluster, startOffset: number): Promise<void> {
  assert.deepEqual(await keptReasons(c), [])
  assert.deepEqual(c.lines(3, /are set aside/), [])
  assert.equal(c.log(3).logStartOffset, startOffset)
}

test('a follower that was down during DeleteRecords sets nothing aside', async t => {
  const c = await start(t)
  await c.restart(3, () => c.partition(1).deleteRecords(9))
  await expectNothingKept(c, 9)
})

test('a follower that is killed between DeleteRecords and the next retention check sets nothing aside', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.flush.start.offset.checkpoint.interval.ms': '500' })
  c.partition(1).deleteRecords(9)
  await c.cluster.clock.advance(2000)
  c.node(3).kill()
  await c.cluster.finish(c.node(3).start())
  await expectNothingKept(c, 9)
})

test('a follower sets nothing aside if its leader has begun its log anew after DeleteRecords', async t => {
  const c = await start(t)
  await c.restart(3, async () => {
    c.partition(1).deleteRecords(9)
    await c.restart(2, () => c.node(2).disk.removeDirectory('/a/t-0'))
    await c.cluster.until(() => c.log(2).logEndOffset === 12 && c.partition(1).isr.includes(2))
    await c.restart(1, () => {})
    assert.ok(c.partition(2).isLeader)
  })
  await expectNothingKept(c, 9)
})

test('a follower sets nothing aside if the retention was lowered and raised again while it was down', async t => {
  const c = await start(t)
  await c.restart(3, async () => {
    await setRetention(c, '1')
    await setRetention(c, '-1')
  })
  await expectNothingKept(c, 12)
})

test('DeleteRecords removes the precautions that it covers', async t => {
  const c = await start(t)
  await setAside(c, 'covered')
  await setAside(c, 'partly covered', { endOffset: 5 })
  await setAside(c, 'unknown end', { endOffset: null })
  await setAside(c, 'lost', { kind: 'loss' })
  c.partition(1).deleteRecords(4)
  assert.deepEqual(await keptReasons(c), ['partly covered', 'unknown end', 'lost'])
})

test('DeleteRecords beyond the end of a follower that is down removes its precautions', async t => {
  const c = await start(t)
  await setAside(c, 'covered')
  await c.restart(3, async () => {
    await c.produce('next')
    c.partition(1).deleteRecords(13)
  })
  assert.deepEqual(await keptReasons(c), [])
})

test('a log start that nobody has asked for leaves a precaution, also when the retention is raised', async t => {
  const c = await start(t)
  c.log(1).advanceStart(8, 0)
  await c.cluster.clock.advance(2000)
  await setRetention(c, '-1')
  assert.deepEqual(await keptReasons(c), ["the leader's log starts at offset 8, but they have not expired here"])
})

for (const isDown of [false, true]) {
  test(`deleting a topic removes its precautions from a broker that is ${isDown ? 'down' : 'running'}`, async t => {
    const c = await start(t)
    await setAside(c, 'deleted')
    await setAside(c, 'lost', { kind: 'loss' })
    await setAside(c, 'unknown to the metadata', { topicId: 'b3R0bGEtZGFtYWdlLXRlcw' })
    await (isDown ? c.restart(3, () => deleteTopic(c)) : deleteTopic(c))
    assert.deepEqual(await keptReasons(c), ['lost', 'unknown to the metadata'])
  })
}

test('a broker that starts with a clock that is a year ahead keeps what it has set aside', async t => {
  const c = await start(t)
  await setAside(c, 'lost', { kind: 'loss' })
  await c.restart(3, () => (c.node(3).skewMs = 365 * 86_400_000))
  assert.deepEqual(await keptReasons(c), ['lost'])
})

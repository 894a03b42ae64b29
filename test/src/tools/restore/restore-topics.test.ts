import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { deleteTopic } from '#src/kafka-client/admin/topics.js'
import { Connections, isChange } from '#src/kafka-client/connections.js'
import { readCopyWriters } from '#src/kafka-client/copies/copy-topics.js'
import type { TopicRestoreJob } from '#src/tools/restore/job.js'
import { planTopicRestore } from '#src/tools/restore/plan.js'
import { restoreTopics } from '#src/tools/restore/restore-topics.js'
import { readTargetOffsets } from '#src/tools/transfer/group-offsets.js'
import { startTarget } from '../../cli/restore/running.js'
import { data, group, THEN } from '../backup/restore/saved.js'

const { client, readLog, newBackups, ok } = await startTarget()
const restore = async (job: TopicRestoreJob) => restoreTopics(job, await planTopicRestore(job))
const TOPIC = { partitions: [{ batches: [data(3, ['a']), data(5, ['b'], { producer: [1, 0] })], endOffset: 8 }] }
const EMPTY = { partitions: [{}] }
const { send } = Connections.prototype

/** Runs a restore of two topics for each of its changing requests but the first, with `disturb` before that request. */
async function atEachRequest(
  prefix: string,
  disturb: (job: TopicRestoreJob, expectWhole: (name: string) => Promise<void>) => Promise<void>,
  judge: (job: TopicRestoreJob, error: unknown) => Promise<void>,
) {
  for (let step = 1; ; step++) {
    const [a, b, id] = [`${prefix}${step}a`, `${prefix}${step}b`, `${prefix}${step}`]
    const backups = await newBackups()
    await backups.save(
      { [a]: TOPIC, [b]: TOPIC },
      {
        groups: [
          group(id, 'classic', [
            [a, 0, 4],
            [b, 0, 4],
          ]),
        ],
      },
    )
    const expectWhole = async (name: string) => {
      assert.equal(await readLog(name), 'from 3 3:a 5:b 7:ABORT 8:ABORT', name)
      assert.equal(
        (await readTargetOffsets(client, { id, type: 'classic' })).find(one => one.topic === name)?.offset,
        4,
      )
    }
    const job = backups.job([a, b])
    const plan = await planTopicRestore(job)
    await backups.save({ [a]: EMPTY, [b]: EMPTY })
    const sent: Promise<unknown>[] = []
    let isDisturbed = false
    Connections.prototype.send = async function (to, api, request) {
      const pass = () => send.call(this, to, api, request) as Promise<never>
      if (isDisturbed || !(isChange(api.name) || 'copies' in request)) return pass()
      if (sent.length < step) return sent[sent.push(pass()) - 1] as Promise<never>
      isDisturbed = true
      await Promise.all(sent)
      await disturb(job, expectWhole)
      return pass()
    }
    const error = await restoreTopics(job, plan).then(
      () => null,
      failure => failure,
    )
    Connections.prototype.send = send
    if (!isDisturbed) return assert.ok(step >= 10 && error === null, `${step} steps: ${error}`)
    if (error instanceof assert.AssertionError) throw error
    await judge(job, error)
    assert.equal((await readCopyWriters(client, [a, b])).size, 0)
    for (const name of [a, b]) await expectWhole(name)
  }
}

test('after a crash before any request, no half topic is released, and the same backup is continued', () =>
  atEachRequest(
    'crash',
    async ({ selection: { topics } }, expectWhole) => {
      const [present, copies] = [await client.topics(topics), await readCopyWriters(client, topics)]
      for (const { name } of present) if (!copies.has(name)) await expectWhole(name)
      throw new Error('crash')
    },
    async (job, error) => {
      assert.match(String(error), /crash/)
      assert.equal((await restore(job))[0]!.skipped, null)
    },
  ))

test('a second command takes over at any point, and the first does no harm afterwards', () =>
  atEachRequest(
    'twice',
    job => assert.doesNotReject(restore(job)),
    // The first command may succeed only if nothing but the release was left.
    async (_, error) => assert.match(String(error), /another command has taken over|^null$/),
  ))

test('a topic that appears after the plan is not taken for a part of the restore', async () => {
  const backups = await newBackups()
  await backups.save({ late1: TOPIC, late2: TOPIC })
  const job = backups.job(['late*'])
  const plan = await planTopicRestore(job)
  await ok('topics create late2')
  await assert.rejects(restoreTopics(job, plan), /has just created topic 'late2'/)
  await assert.rejects(restore(job), /topic 'late2' exists/)
  await deleteTopic(client, 'late2', (await client.topics(['late2']))[0]!.id)
  await restore(job)
})

test('a throttled restore takes its time, and a continued one does not read finished objects again', async context => {
  const backups = await newBackups()
  const batch = (baseOffset: number) =>
    buildBatch({ baseOffset, records: [{ timestamp: THEN, key: null, value: Buffer.alloc(600_000) }] })
  const partitions = [[0], [0, 1, 2]].map(offsets => ({ batches: offsets.map(batch) }))
  await backups.save({ slow: { partitions, options: { 'segment.bytes': '1048576' } } })
  const startedMs = performance.now()
  await backups.interrupt(['slow'], { bytesPerSecond: 3_000_000 })
  assert.ok(performance.now() - startedMs >= 195)
  const { mock } = context.mock.method(backups.store, 'read')
  const shares: number[] = []
  await restore(
    backups.job(['slow'], { onProgress: one => one.step === 'records' && shares.push(one.bytes / one.totalBytes) }),
  )
  assert.deepEqual([mock.calls.filter(call => call.arguments[0].startsWith('data/')).length, shares], [1, [1]])
  assert.equal((await readLog('slow', 1)).replaceAll('\0', ''), 'from 0 0: 1: 2:')
})

test('batches without records are left out, and the log keeps its end', async () => {
  const empty = (baseOffset: number) =>
    buildBatch({ baseOffset, lastOffset: baseOffset + 1, maxTimestamp: THEN, partitionLeaderEpoch: 0, records: [] })
  const backups = await newBackups()
  await backups.save({
    thin: { partitions: [{ batches: [empty(0), data(2, ['a']), empty(3), data(5, ['b']), empty(7)] }] },
  })
  await restore(backups.job(['thin']))
  assert.equal(await readLog('thin'), 'from 0 2:a 5:b 8:ABORT')
})

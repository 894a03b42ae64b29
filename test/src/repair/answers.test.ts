import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Question } from '#protocol/ottla/peer-tag.js'
import { answerQuestion, readForRepair } from '#src/repair/answers.js'
import { Examiner } from '#src/repair/examiner.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import type { PartitionLog } from '#storage/log/log.js'
import { BATCH_BYTES, damageOf, examineAll, filled, flip, reopen } from '../../storage/integrity/support.js'
import { fileOf } from '../../storage/log/support.js'
import { amongPeers } from './mock-peers.js'

const examinerAt = (now: () => number) => new Examiner({ now, soon: setImmediate } as never)

async function kindOf(log: PartitionLog | null, question: Partial<Question>, changes: object = {}) {
  const partition = log && { log, config: log.config, isr: [1], highWatermark: 16, leaderEpoch: 3, ...changes }
  const asked = { fromOffset: 0, toOffset: 4, leaderEpoch: 3, ...question } as Question
  const parts = { nodeId: 1, examiner: examinerAt(() => 0), lagOf: () => -1, wallTime: () => 0 }
  return (await answerQuestion(parts, (partition ?? undefined) as Partition | undefined, asked)).kind
}

test('a replica that is missing, offline, closed or in another leader epoch is unavailable', async () => {
  const { log, directory } = await filled()
  assert.equal(await kindOf(log, { action: 'digest' }), 'intact')
  assert.equal(await kindOf(log, { action: 'digest', leaderEpoch: 2 }), 'unavailable')
  assert.equal(await kindOf(null, { action: 'read' }), 'unavailable')
  assert.equal(await kindOf(log, { action: 'read' }, { isOffline: true }), 'unavailable')
  await assert.rejects(kindOf(log, { action: 'read' }, { isr: null }), TypeError)
  await directory.close(7, () => 16)
  assert.equal(await kindOf(log, { action: 'read' }), 'unavailable')
})

test('a replica is no witness for a start beyond its end, or while it doubts its own', async () => {
  const { log } = await filled()
  const at = (fromOffset: number) => kindOf(log, { action: 'start', fromOffset })
  assert.deepEqual([await at(16), await at(17)], ['intact', 'absent'])
  log.state.integrity.doubtStart(0)
  assert.equal(await at(16), 'damaged')
})

test('an examination vouches for a segment for one minute, and a closed examiner ends it', async () => {
  const { log } = await filled()
  const segment = log.state.segments[0]!
  const counts: number[] = []
  let now = 0
  const examiner = examinerAt(() => now)
  for (now of [0, 59_999, 60_000]) {
    await examiner.examineUnlessRecent(log, segment)
    counts.push(examiner.checkedBytes / (4 * BATCH_BYTES))
  }
  assert.deepEqual(counts, [1, 1, 2])
  examiner.close()
  await assert.rejects(examiner.examine(log, segment), { name: 'LogError' })
})

test('damage that is not located yet is examined before an answer, however recent the last examination', async () => {
  const made = await reopen(await filled(), disk => disk.open(fileOf(4, '.log')).truncate(2 * BATCH_BYTES))
  const { parts, partition } = amongPeers(made)
  parts.examiner.examinedAt = () => 0
  const { kind, nextOffset, isDamaged } = await readForRepair(parts, partition, { fromOffset: 4, toOffset: 8 })
  assert.deepEqual([kind, nextOffset, isDamaged, damageOf(made.log)], ['intact', 6, true, ['batches 6-8']])
})

test('a segment with gaps is examined before an answer only if it has a digest', async () => {
  const made = await filled()
  const { parts, partition } = amongPeers(made)
  new LogRepair(made.log).noteGap(8)
  Object.defineProperty(made.log.state.segments[0], 'digest', { value: null })
  const checked: number[] = []
  for (const fromOffset of [0, 8, 4]) {
    await readForRepair(parts, partition, { fromOffset, toOffset: fromOffset + 4 })
    checked.push(parts.examiner.checkedBytes / BATCH_BYTES)
  }
  assert.deepEqual(checked, [0, 0, 4])
})

test('a log counts as damaged while it doubts its files, and only intact batches are counted instead of sent', async () => {
  const made = await filled()
  const { parts, partition } = amongPeers(made)
  const read = (fromOffset: number) => readForRepair(parts, partition, { fromOffset, toOffset: 8, omitsBatches: true })
  made.log.state.integrity.doubtStart(0)
  const { isDamaged, batches, omittedBytes } = await read(4)
  assert.deepEqual([isDamaged, batches, omittedBytes], [true, null, 4 * BATCH_BYTES])
  flip(made.disk, fileOf(4, '.log'), BATCH_BYTES - 2)
  await examineAll(made.log)
  assert.equal((await read(4)).kind, 'damaged')
})

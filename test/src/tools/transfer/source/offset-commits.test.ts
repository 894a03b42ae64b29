import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OffsetCommits } from '#src/tools/transfer/source/offset-commits.js'
import { SavedLog } from '#src/tools/transfer/source/saved-log.js'
import { ModelLog } from '../../backup/model-cluster.js'
import { batchesOf } from '../batches.js'
import { commitBatch } from '../commits.js'

test('plain commits count up to the first sample, and those of transactions if the cut keeps them', () => {
  const model = new ModelLog()
  const inTransaction = (producerId: number) => ({ producerId, producerEpoch: 0, isTransactional: true })
  for (const group of ['plain', 'deleted', 'ottla-mirror.m']) model.append(commitBatch(group, 2))
  for (const group of ['deleted', 'unknown']) model.append(commitBatch(group, null))
  model.write(['no key', '\0\x02=the members of a group'])
  const firstSample = model.end
  model.append(commitBatch('plain', 3))
  for (const [at, group] of ['kept', 'late', 'aborted', 'open'].entries()) {
    model.append(commitBatch(group, 4, inTransaction(at)))
  }
  model.append(commitBatch('unknown', null, inTransaction(0)))
  for (const word of ['0p0C', '0p1C', '0p2A']) model.append(batchesOf(word))

  const [log, commits] = [new SavedLog({ topic: '__consumer_offsets', partition: 0 }, null), new OffsetCommits()]
  commits.listenTo(log)
  for (const [slot, end] of [firstSample, model.end].entries()) log.setSample(slot, end)
  log.take(Buffer.concat(model.batches.map(({ bytes }) => bytes)), 0, 0)
  const asked = { id: 'plain', type: 'consumer', options: {}, offsets: [] }
  const groups = commits.appliedTo([asked], new Set([log.parts[1]!]))
  assert.deepEqual(
    groups.map(({ id, type, offsets }) => `${id} ${type} ${offsets.map(({ offset }) => offset)}`),
    ['plain consumer 2', 'deleted classic ', 'kept classic 4'],
  )
  assert.deepEqual([commits.isReadable, log.parts[0]!.consumed], [true, [{ partition: 't-0', offset: 4 }]])
})

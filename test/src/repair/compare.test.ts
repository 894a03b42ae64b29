import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ANSWER_TAG, type AnswerFields } from '#protocol/ottla/peer-tag.js'
import { compareRange } from '#src/repair/compare.js'
import type { SourceParts } from '#src/repair/sources.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { IntegrityRecord } from '#storage/log/integrity-checkpoint/record.js'

const same = { kind: 'intact', nextOffset: 8, digest: 1, offsetCount: 4 }

/**
 * Lets node 2 compare the offsets 4 to 7 with its peers, node 3 first. Returns the result and the peers that were
 * asked. A peer that is missing from `answers` runs Apache Kafka.
 */
async function compare(
  answers: Record<number, AnswerFields | null>,
  offsetCount = 4,
  changes: object = {},
  { cleanedOffset = 0, ...facts } = {},
) {
  const asked: number[] = []
  const call = async (id: number) => {
    asked.push(id)
    if (answers[id] === null) throw new Error('no answer')
    return ANSWER_TAG.write({ ...same, offsetCount, ...answers[id] })
  }
  const broker = (id: number) => ({ features: id in answers ? [{ name: 'ottla.integrity:a' }] : [] })
  const parts = { nodeId: 2, peers: { call }, image: () => ({ cluster: { broker } }) } as unknown as SourceParts
  const record = new IntegrityRecord({ cleanedOffset, environment: { lineage: null } } as never)
  const log = { localStartOffset: 4, integrity: Object.assign(record, facts) }
  const config = { cleanupPolicy: { compact: false } }
  const topic = { id: 'AAAAAAAAAAAAAAAAAAAAAQ' }
  const partition = { log, config, topic, index: 0, isr: [1, 2, 3], leaderEpoch: 0, highWatermark: 8, ...changes }
  const own = { fromOffset: 4, toOffset: 8, digest: 1, offsetCount }
  return `${await compareRange(parts, partition as unknown as Partition, own)} ${asked}`
}

test('a replica is wrong if two others agree against it', async () => {
  assert.equal(await compare({ 1: {}, 3: {} }), 'fine 3')
  assert.equal(await compare({ 1: {}, 3: { digest: 2 } }), 'fine 3,1')
  assert.equal(await compare({ 1: { digest: 2 }, 3: { digest: 2 } }), 'wrong 3,1')
  assert.equal(await compare({ 1: { digest: 3 }, 3: { digest: 2 } }), 'undecided 3,1')
  assert.equal(await compare({ 3: { digest: 2 } }), 'undecided 3')
  assert.equal(await compare({}), 'fine ')
  for (const silent of [{ kind: 'absent' }, { nextOffset: 7, offsetCount: 3 }, { offsetCount: 3 }]) {
    assert.equal(await compare({ 1: { digest: 2, ...silent }, 3: { digest: 2 } }), 'fine 3,1')
  }
})

test('a replica with a hole is wrong if one other has all the records', async () => {
  assert.equal(await compare({ 1: {}, 3: {} }, 2), 'fine 3,1')
  assert.equal(await compare({ 1: { digest: 2, offsetCount: 4 }, 3: {} }, 2), 'wrong 3,1')
  assert.equal(await compare({ 1: { digest: 2, offsetCount: 3 }, 3: {} }, 2), 'fine 3,1')
  assert.equal(await compare({ 3: { digest: 2, offsetCount: 3, nextOffset: 7 } }, 2), 'wrong 3')
})

test('only committed records of in-sync replicas that no compaction has touched are compared', async () => {
  const against = { 1: { digest: 2 }, 3: { digest: 2 } }
  for (const changes of [{ isr: [1, 3] }, { highWatermark: 7 }, { config: { cleanupPolicy: { compact: true } } }]) {
    assert.equal(await compare(against, 4, changes), 'fine ')
  }
  for (const state of [{ cleanedOffset: 5 }, { compactedBelow: 5 }, { thinnedBelow: 5 }]) {
    assert.equal(await compare(against, 4, {}, state), 'fine ')
  }
})

test('silence of all other replicas confirms nothing', async () => {
  assert.equal(await compare({ 1: null, 3: null }), 'unanswered 3,1')
  assert.equal(await compare({ 1: {}, 3: null }), 'fine 3,1')
  assert.equal(await compare({ 1: { kind: 'unavailable' }, 3: null }), 'fine 3,1')
})

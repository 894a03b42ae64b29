import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { LONG_MAX, LONG_MIN, withBigints } from '../../support/long-values.js'
import { startVirtualNode } from '../../support/virtual-node.js'

const HUGE = 2n ** 60n + 1n
const SAFE_MAX = 2n ** 53n - 1n

test('an offset of 64 bits reads back exactly, or is refused', async t => {
  const { ask, connect } = await startVirtualNode(t)
  const client = connect()
  await ask(client, Metadata, 1, { topics: ['t', '__consumer_offsets', '__share_group_state'].map(name => ({ name })) })

  for (const [committedOffset, expectedError, expectedOffset] of [
    [SAFE_MAX, 'NONE', SAFE_MAX],
    [SAFE_MAX + 1n, 'OFFSET_OUT_OF_RANGE', SAFE_MAX],
    [HUGE, 'OFFSET_OUT_OF_RANGE', SAFE_MAX],
    [LONG_MIN, 'OFFSET_OUT_OF_RANGE', SAFE_MAX],
    [LONG_MAX, 'NONE', LONG_MAX],
  ] as const) {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }]
    const request = { groupId: 'g', memberId: '', retentionTimeMs: LONG_MAX, topics }
    const committed = await ask(client, withBigints(OffsetCommit) as typeof OffsetCommit, 2, request as never)
    const fetched = await ask(client, withBigints(OffsetFetch) as typeof OffsetFetch, 7, { groupId: 'g', topics: null })
    assert.equal(errorName(committed.topics[0]!.partitions[0]!.errorCode), expectedError)
    assert.equal(fetched.topics[0]!.partitions[0]!.committedOffset, expectedOffset)
  }

  const altered = await ask(client, AlterShareGroupOffsets, 0, {
    groupId: 'workers',
    topics: [{ topicName: 't', partitions: [{ partitionIndex: 0, startOffset: HUGE }] }],
  })
  assert.equal(errorName(altered.responses[0]!.partitions[0]!.errorCode), 'OFFSET_OUT_OF_RANGE')

  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: Number(HUGE) }] }]
  const deleted = await ask(client, DeleteRecords, 2, { topics, timeoutMs: 1000 })
  assert.equal(errorName(deleted.topics[0]!.partitions[0]!.errorCode), 'OFFSET_OUT_OF_RANGE')
})

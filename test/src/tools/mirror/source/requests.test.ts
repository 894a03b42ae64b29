import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { type Api, ZERO_UUID } from '#protocol/schema.js'
import type { Client } from '#src/kafka-client/client.js'
import { LATEST } from '#src/kafka-client/leader-requests.js'
import { findEpochEnd, findIdleTimes, listAll, longPoll } from '#src/tools/mirror/source/requests.js'

const LED = { topic: 't', partition: 0, leader: 1 }

function answering(...partitions: object[]): Client {
  return { toLeader: async () => ({ topics: [{ name: 't', partitions }] }) } as unknown as Client
}

test('a list of offsets is refused unless each partition has one', async () => {
  const list = (errorCode: number, offset: number) =>
    listAll(answering({ partitionIndex: 0, errorCode, offset }), [LED], LATEST)
  assert.deepEqual(await list(0, 0), [0])
  await assert.rejects(list(0, -1), /OFFSET_NOT_AVAILABLE/)
  await assert.rejects(list(ErrorCode.FENCED_LEADER_EPOCH, 5), /FENCED_LEADER_EPOCH/)
})

test('ends of epochs and idle times are unknown if the source refuses them, but not during an outage', async () => {
  const activeProducers = [-1, 0].map((currentTxnStartOffset, producerId) => {
    return { producerId, currentTxnStartOffset, lastTimestamp: 9 }
  })
  const ask = async (client: Client) => [await findEpochEnd(client, LED, 0), ...(await findIdleTimes(client, LED))]
  const withCode = (errorCode: number) => answering({ errorCode, endOffset: 4, activeProducers })
  assert.deepEqual(await ask(withCode(0)), [4, [0, 9], [1, Infinity]])
  assert.deepEqual([await ask(answering()), await ask(withCode(ErrorCode.TOPIC_AUTHORIZATION_FAILED))], [[-1], [-1]])
  await assert.rejects(ask(withCode(ErrorCode.NOT_LEADER_OR_FOLLOWER)), /NOT_LEADER_OR_FOLLOWER/)
})

test('a long poll goes by name only if a topic has no id', async () => {
  const names: string[] = []
  const toLeader = async (_: unknown, { name }: Api) => names.push(name) && { responses: [] }
  const limits = { isCommitted: false, waitMs: 1, partitionBytes: 1 }
  for (const topicId of ['id', ZERO_UUID]) {
    await longPoll({ toLeader } as unknown as Client, [{ ...LED, topicId, offset: 0 }], limits)
  }
  assert.deepEqual(names, ['MirrorFetch', 'MirrorFetchByName'])
})

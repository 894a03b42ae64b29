import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { batchOf, produceTo, replicaSetting, settingWithTopic } from './replica-support.js'

test('the producers of a partition are described', async () => {
  const { broker, client } = await settingWithTopic(2)
  broker.createTopic('elsewhere', 1, { replicas: [2] })
  produceTo(client, batchOf(['a', 'b'], { producerId: 7, producerEpoch: 3, baseSequence: 0 }))
  const ask = (name: string, index: number) => {
    const request = { topics: [{ name, partitionIndexes: [index] }] }
    return client.ask(DescribeProducers, 0, request).topics[0]!.partitions[0]!
  }
  const { activeProducers, ...rest } = ask('t', 0)
  assert.deepEqual(rest, { partitionIndex: 0, errorCode: 0, errorMessage: null })
  assert.deepEqual(
    activeProducers.map(each => ({ ...each })),
    [
      {
        producerId: 7,
        producerEpoch: 3,
        lastSequence: 1,
        lastTimestamp: 1_700_000_000_000,
        coordinatorEpoch: -1,
        currentTxnStartOffset: -1,
      },
    ],
  )
  assert.deepEqual(ask('t', 1).activeProducers, [])
  const failures: [string, number, string, RegExp | null][] = [
    ['t', 9, 'UNKNOWN_TOPIC_OR_PARTITION', null],
    ['nope', 0, 'UNKNOWN_TOPIC_OR_PARTITION', /does not host this topic-partition/],
    ['elsewhere', 0, 'NOT_LEADER_OR_FOLLOWER', null],
    ['a/b', 0, 'INVALID_TOPIC_EXCEPTION', /^Topic name is invalid: 'a\/b' contains/],
  ]
  for (const [topic, partition, error, message] of failures) {
    const answer = ask(topic, partition)
    assert.equal(errorName(answer.errorCode), error)
    if (message === null) assert.equal(answer.errorMessage, null)
    else assert.match(answer.errorMessage!, message)
  }
})

test('a partition that is named twice is described twice', async () => {
  const { client } = await settingWithTopic(2)
  produceTo(client, batchOf(['a'], { producerId: 7, producerEpoch: 3, baseSequence: 0 }))
  const ask = (...mentions: number[][]) =>
    client
      .ask(DescribeProducers, 0, { topics: mentions.map(partitionIndexes => ({ name: 't', partitionIndexes })) })
      .topics.map(({ partitions }) => partitions.map(each => [each.errorCode, each.activeProducers.length]))
  const [one, none] = [
    [0, 1],
    [0, 0],
  ]
  assert.deepEqual(ask([0, 1, 0], [0]), [[one, none, one], [one]])
  const often = ask(Array<number>(100_000).fill(0))[0]!
  assert.deepEqual(often[0], [ErrorCode.INVALID_REQUEST, 0], 'a hundred thousand times is too often')
})

test('error messages contain only the beginning of a very long name', async () => {
  const { client } = await replicaSetting()
  const request = { topics: [{ name: 'x'.repeat(30_000), partitionIndexes: [0] }] }
  const { errorMessage } = client.ask(DescribeProducers, 0, request).topics[0]!.partitions[0]!
  assert.match(errorMessage!, /^Topic name is invalid: the length of 'x{300}\.\.\.' is longer than/)
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { AlterPartitionRequest, AlterPartitionResponse } from '#protocol/messages/alter-partition.js'
import type { ControllerChannel } from '#src/peers/controller-channel.js'
import { type IsrProposal, type IsrResponse, IsrState } from '#src/replication/partition/isr.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { IsrManager } from '#src/replication/reports/isr-manager.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

/** The parts of a partition that IsrManager uses. Broker 1 leads with ISR [1], and broker 2 can join. */
function ledPartition() {
  const isr = new IsrState([1], 3, 4)
  const partition = {
    name: 't-0',
    index: 0,
    topic: { id: 'topic', name: 't' },
    isr: isr.committed,
    highWatermark: 0,
    leaderEpochStartOffset: 0,
    leader: { isr, follower: () => ({ brokerEpoch: 20, logEndOffset: 0 }), expand: () => isr.propose([1, 2]) },
    settleIsr: (proposal: IsrProposal, answer: IsrResponse) => {
      const outcome = isr.settle(proposal, answer)
      partition.isr = isr.committed
      return outcome
    },
  }
  return { isr, partition: partition as unknown as Partition }
}

type Answer = number | ApiError | { readonly partition: number }

/**
 * An IsrManager with a controller that returns these responses: a code for the request, a code for the partition, or an
 * error.
 */
function begin(...answers: Answer[]) {
  const clock = new VirtualClock()
  const logger = keepingLogger()
  const sentAt: number[] = []
  const call = async (_: unknown, { topics }: AlterPartitionRequest): Promise<AlterPartitionResponse> => {
    sentAt.push(clock.now() - startedAt)
    const answer = answers.length > 1 ? answers.shift()! : answers[0]!
    if (answer instanceof ApiError) throw answer
    if (typeof answer === 'number') return { throttleTimeMs: 0, errorCode: answer, topics: [] }
    const { topicId, partitions } = topics[0]!
    const { partitionIndex, leaderEpoch, newIsr, partitionEpoch } = partitions[0]!
    const settled = { partitionIndex, leaderId: 1, leaderEpoch, isr: newIsr, leaderRecoveryState: 0 }
    const partition = { ...settled, errorCode: answer.partition, partitionEpoch: partitionEpoch + 1 }
    return { throttleTimeMs: 0, errorCode: 0, topics: [{ topicId, partitions: [partition] }] }
  }
  const manager = new IsrManager({
    nodeId: 1,
    brokerEpoch: () => 10,
    controller: { call } as unknown as ControllerChannel,
    clock,
    logger,
    onSettled: () => {},
  })
  const startedAt = clock.now()
  const { isr, partition } = ledPartition()
  manager.maybeExpand(partition, 2)
  /** Levels of the log lines after the proposal. */
  const levels = () => logger.lines.slice(1).map(({ level }) => level)
  return { clock, manager, isr, partition, sentAt, levels, logger }
}

test('an ISR change that the controller accepts is committed and reported', async () => {
  const { clock, isr, sentAt, levels } = begin({ partition: 0 })
  await clock.advance(5000)
  assert.deepEqual([isr.committed, isr.pending, sentAt, levels()], [[1, 2], null, [0], ['info']])
})

test('a rejected ISR change is rolled back and not retried', async () => {
  for (const code of [ErrorCode.INELIGIBLE_REPLICA, ErrorCode.OPERATION_NOT_ATTEMPTED]) {
    const { clock, isr, sentAt, levels } = begin({ partition: code })
    await clock.advance(5000)
    assert.deepEqual([isr.committed, isr.pending, isr.mayHave(2), sentAt, levels()], [[1], null, false, [0], ['info']])
  }
})

test('after an error about outdated metadata the ISR change stays pending until the metadata arrives', async () => {
  const codes = [
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.UNKNOWN_TOPIC_ID,
    ErrorCode.FENCED_LEADER_EPOCH,
    ErrorCode.INVALID_UPDATE_VERSION,
    ErrorCode.INVALID_REQUEST,
    ErrorCode.NEW_LEADER_ELECTED,
  ]
  for (const code of codes) {
    const { clock, isr, sentAt, levels } = begin({ partition: code })
    await clock.advance(5000)
    assert.notEqual(isr.pending, null)
    assert.deepEqual([isr.mayHave(2), sentAt, levels()], [true, [0], ['debug']])
    isr.learn([1], 3, 5)
    assert.deepEqual([isr.pending, isr.mayHave(2)], [null, false])
  }
})

test('any other error is logged as a warning and retried, with pauses of up to a second', async () => {
  const failed = { partition: ErrorCode.UNKNOWN_SERVER_ERROR }
  const { clock, isr, sentAt, levels, manager } = begin(failed, failed, failed, { partition: 0 })
  await clock.advance(5000)
  assert.deepEqual(
    [isr.committed, sentAt],
    [
      [1, 2],
      [0, 50, 150, 350],
    ],
  )
  assert.deepEqual(levels(), ['warn', 'warn', 'warn', 'info'])
  assert.equal(manager.failedUpdates, 3)
  const forEver = begin(failed)
  await forEver.clock.advance(10_000)
  assert.deepEqual(forEver.sentAt.slice(0, 8), [0, 50, 150, 350, 750, 1550, 2550, 3550])
  forEver.manager.close()
  assert.equal(forEver.clock.timerCount, 0)
})

test('a proposal that newer metadata replaced is not retried', async () => {
  const { clock, isr, sentAt } = begin({ partition: ErrorCode.UNKNOWN_SERVER_ERROR })
  await clock.settle()
  isr.learn([1], 4, 5)
  await clock.advance(5000)
  assert.deepEqual(sentAt, [0])
})

test('a rejected request or a missing partition is logged as a warning, a missing permission as an error', async () => {
  const denied = begin(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.STALE_BROKER_EPOCH, 0, { partition: 0 })
  await denied.clock.advance(5000)
  assert.deepEqual(denied.levels(), ['error', 'warn', 'warn', 'info'])
  assert.deepEqual(denied.sentAt, [0, 50, 150, 350])
  assert.deepEqual(denied.logger.lines[3]!.fields, { partition: 't-0' }, 'the log line contains the missing partition')
})

test('a controller without AlterPartition is logged as an error, and the request is retried', async () => {
  const { clock, sentAt, levels } = begin(new ApiError(ErrorCode.UNSUPPORTED_VERSION), { partition: 0 })
  await clock.advance(5000)
  assert.deepEqual(
    [sentAt, levels()],
    [
      [0, 50],
      ['error', 'info'],
    ],
  )
  const stopping = begin(new ApiError(ErrorCode.BROKER_NOT_AVAILABLE))
  await stopping.clock.settle()
  assert.deepEqual(stopping.levels(), [], 'stopping this node is not an error')
})

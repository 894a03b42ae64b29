import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { WriteShareGroupStateRequest } from '#protocol/messages/write-share-group-state.js'
import { DONE } from '#src/coordinator/share/share-state.js'
import { StateRouter, shareStateClient } from '#src/coordinator/share/state-router.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { change, keyOf } from './support.js'

/** Node 1. `answers` are those of other nodes, one for each request; `sent` lists the start offsets of each. */
function start(...answers: (ErrorCode | Error)[]) {
  const clock = new VirtualClock()
  const cluster = { coordinator: null as number | null }
  const sent: number[][] = []
  const call = async (_node: number, _api: unknown, _version: number, { topics }: WriteShareGroupStateRequest) => {
    sent.push(topics.flatMap(({ partitions }) => partitions.map(each => each.startOffset)))
    const errorCode = answers.shift() ?? 0
    if (errorCode instanceof Error) throw errorCode
    return {
      results: topics.map(each => ({
        ...each,
        partitions: each.partitions.map(({ partition }) => ({ partition, errorCode })),
      })),
    }
  }
  const router = new StateRouter({
    nodeId: 1,
    local: { run: async () => DONE },
    clients: { call: call as never },
    coordinatorOf: () => cluster.coordinator,
    createTopic: async () => {
      cluster.coordinator = 2
    },
    hasPartition: ({ partition }) => partition !== 9,
    timeoutMs: 30_000,
    clock,
  })
  const client = shareStateClient(operation => router.run(operation))
  const write = async (partition: number, offset: number, group?: string) =>
    (await client.write(keyOf(partition, group), change(offset))).errorCode
  return { clock, cluster, sent, router, write }
}

test('the calls of a group share requests of limited size', async () => {
  const { clock, sent, write } = start()
  const calls = Array.from({ length: 1500 }, (_, partition) => write(partition, 0))
  for (let group = 0; group < 40; group++) calls.push(write(0, 0, `group ${group}`))
  await clock.settle()
  assert.deepEqual(new Set(await Promise.all(calls)), new Set([0]))
  assert.deepEqual(
    sent.map(offsets => offsets.length),
    [1000, ...Array(40).fill(1), 500],
  )
})

test('a later call waits for the retries of an earlier one, and final errors are not retried', async () => {
  const { NOT_COORDINATOR, UNKNOWN_TOPIC_OR_PARTITION: UNKNOWN, FENCED_STATE_EPOCH: FENCED } = ErrorCode
  const { clock, sent, write } = start(NOT_COORDINATOR, new Error('closed'), UNKNOWN, 0, FENCED, UNKNOWN)
  const calls = [write(0, 1), write(0, 2)]
  await clock.advance(1000)
  calls.push(write(9, 3))
  await clock.advance(1000)
  assert.deepEqual(await Promise.all(calls), [0, FENCED, UNKNOWN])
  assert.deepEqual(sent.flat(), [1, 1, 1, 1, 2, 3])
})

test('without a coordinator, a call waits until there is one, the time is up, or the broker stops', async () => {
  const { clock, cluster, sent, router, write } = start()
  cluster.coordinator = -1
  const calls = [write(0, 1)]
  await clock.advance(20_000)
  calls.push(write(0, 2))
  await clock.advance(20_000)
  cluster.coordinator = 1
  await clock.advance(1000)
  cluster.coordinator = -1
  calls.push(write(0, 3))
  await clock.settle()
  router.close()
  const unavailable = ErrorCode.COORDINATOR_NOT_AVAILABLE
  assert.deepEqual([await Promise.all(calls), sent, clock.timerCount], [[unavailable, 0, unavailable], [], 0])
})

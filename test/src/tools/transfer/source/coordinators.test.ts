import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { refusal } from '#src/kafka-client/failure.js'
import { Coordinators } from '#src/tools/transfer/source/coordinators.js'
import { ModelCluster } from '../../backup/model-cluster.js'

test('a coordinator is idle unless it writes markers, and may be committing only if it says so', async () => {
  const { client, transactions } = new ModelCluster()
  for (const [id, state] of ['CompleteCommit', 'Ongoing', 'PrepareAbort', 'PrepareCommit'].entries()) {
    transactions.set(id, state)
  }
  const [coordinators, needless] = [new Coordinators(client, [0, 2, 3]), new Coordinators(client, [])]
  for (const one of [coordinators, needless]) await one.askBefore(5)
  const idle = new Set(coordinators.idleSamples.map(({ producerId, slot }) => `${producerId} in ${slot}`))
  assert.deepEqual([[...idle], needless.idleSamples], [['0 in 5', '1 in 5'], []])
  assert.equal([0, 1, 2, 3].filter(id => coordinators.mayBeCommitting(id)).join(), '3')
})

test('any producer may be committing while a coordinator is away, but a lasting refusal ends the questions', async () => {
  const after = async (respond: () => object) => {
    const { client, handlers } = new ModelCluster()
    let requests = 0
    handlers.ListTransactions = () => {
      requests++
      return respond()
    }
    const coordinators = new Coordinators(client, [1])
    for (const slot of [0, 1]) await coordinators.askBefore(slot)
    return `${coordinators.mayBeCommitting(1)} after ${requests / 4}`
  }
  const failing = (error: Error) => after(() => assert.fail(error))
  const loading = { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, unknownStateFilters: [], transactionStates: [] }
  assert.equal(await after(() => loading), 'true after 2')
  assert.equal(await failing(refusal(loading, 'broker')), 'true after 2')
  assert.equal(await failing(refusal({ errorCode: ErrorCode.UNSUPPORTED_VERSION }, 'broker')), 'false after 1')
  await assert.rejects(failing(new TypeError('a bug')), /a bug/)
})

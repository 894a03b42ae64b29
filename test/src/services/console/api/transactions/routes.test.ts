import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import type { HangingTransactions, OpenTransactions } from '#src/services/console/api/transactions/types.js'
import { hangTransaction, UNVERIFIED } from '../../../../../support/hanging-transaction.js'
import { startProducer } from '../../../../../support/transactional-producer.js'
import { callerOf, startGuarded } from '../callers.js'

test('open and hanging transactions are told apart', async () => {
  await using kafka = await startBroker({ console: true, topics: ['busy', 'stuck'], options: UNVERIFIED })
  await hangTransaction(kafka.bootstrapServers, 'late', 'stuck')
  const producer = await startProducer(() => kafka.brokers, 'working', 0)
  await producer.send('busy', 0, ['x'])

  const { ok } = callerOf(kafka.consoleUrl!)
  const open = await ok<OpenTransactions>('transactions')
  assert.deepEqual(
    open.transactions.map(({ transactionalId, state, partitions }) => [transactionalId, state, partitions]),
    [['working', 'Ongoing', [{ topic: 'busy', partition: 0 }]]],
  )
  const hanging = await ok<HangingTransactions>('transactions/hanging')
  assert.deepEqual(
    hanging.transactions?.map(({ transactionalId, abortCommand }) => [transactionalId, abortCommand]),
    [['late', 'ottla transactions abort --topic stuck --partition 0 --start-offset 2']],
  )
})

test('a user without permissions is not told that no transaction hangs', async () => {
  const { kafka, guest } = await startGuarded([{ allow: 'describe', topic: 'jobs' }])
  await kafka.createTopics({ jobs: 1 })
  const { transactions, gaps } = await guest.ok<HangingTransactions>('transactions/hanging')
  assert.equal(transactions, null)
  assert.match(gaps.join(), /needs Read/)
})

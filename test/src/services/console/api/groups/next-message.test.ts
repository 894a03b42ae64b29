import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import type { NextMessage } from '#src/services/console/api/groups/types.js'
import { startBrokerFor } from '../../../../../support/system/started-nodes.js'
import { startProducer } from '../../../../../support/transactional-producer.js'
import { until } from '../../../../../support/wait.js'
import { commandsFor } from '../../../../cli/admin/run.js'
import { callerOf } from '../callers.js'

const kafka = await startBrokerFor({ after }, { console: true, clock: 'virtual' })
const caller = callerOf(kafka.consoleUrl!)
const next = async (topic: string, offset: number) => {
  const found = await caller.ok<NextMessage>(`groups/next-message?topic=${topic}&partition=0&offset=${offset}`)
  return [found.outcome, found.offset, ...found.skipped].join(' ')
}

test('markers and aborted messages are skipped, and an open transaction holds the group', async () => {
  await kafka.createTopics(['ledger'])
  const producer = await startProducer(() => [kafka.bootstrapServers], 'ledger', 2)
  for (const isCommitted of [true, false]) {
    await producer.send('ledger', 0, ['a', 'b'])
    await producer.end(isCommitted)
  }
  await until(
    () => next('ledger', 2),
    text => text === 'end 6 marker aborted',
  )
  await kafka.produce('ledger', ['plain'])
  await producer.send('ledger', 0, ['open'])
  assert.deepEqual(await Promise.all([1, 2, 4, 7, 8, 99].map(offset => next('ledger', offset))), [
    'found 1',
    'found 6 marker aborted',
    'found 6 aborted marker',
    'held 7',
    'end 8',
    'end 8',
  ])
})

test('deleted offsets lead to the start of the partition', async () => {
  await kafka.produce('short', ['a', 'b', 'c'])
  await commandsFor(kafka).ok('topics truncate short --before 2 --yes')
  assert.deepEqual([await next('short', 0), await next('short', 2)], ['found 2 deleted', 'found 2'])
  await caller.fails(404, /no partition 1/, 'groups/next-message?topic=short&partition=1&offset=0')
})

test('offsets that compaction removed lead to the next message, within a batch and beyond it', async () => {
  const config = { 'cleanup.policy': 'compact', 'segment.ms': 1000, 'min.cleanable.dirty.ratio': 0 }
  await kafka.createTopics({ table: { config } })
  const write = (keys: string) =>
    kafka.produce(
      'table',
      [...keys].map(key => ({ key, value: 'v' })),
    )
  for (const keys of ['a', 'aba', 'a']) await write(keys)
  await kafka.clock.advance('1m')
  await write('z')
  await kafka.clock.advance('1m')
  await until(
    () => next('table', 0),
    text => text === 'found 2 compacted',
  )
  assert.deepEqual([await next('table', 1), await next('table', 3)], ['found 2 compacted', 'found 4 compacted'])
})

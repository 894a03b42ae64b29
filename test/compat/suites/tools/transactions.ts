import assert from 'node:assert/strict'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { buildBatch } from '#protocol/records/build.js'
import { check, closing, type SuiteContext } from '../../../harness/checks.js'
import { produceBatch } from '../../../support/clients/partition-requests.js'
import { connectTo } from '../../../support/cluster-client.js'
import { eventually } from '../../../support/wait.js'
import { rows, rowsOf, type Tools } from './tools.js'

/** Checks of the tools for transactions. */
export async function transactionChecks(context: SuiteContext, tools: Tools): Promise<void> {
  await check(context, 'producer-perf-test: transactions, read by console-consumer with read_committed', () =>
    performance(context, tools),
  )
  await check(context, 'transactions: lists, describes and terminates an open transaction', () => open(context, tools))
  await check(context, 'transactions: finds and aborts a hanging transaction', () => hanging(context, tools))
}

async function performance(context: SuiteContext, tools: Tools): Promise<void> {
  const topic = await tools.createTopic('txn-performance', 3)
  const id = `${context.prefix}performance`
  const size = ['--num-records', '5000', '--record-size', '100', '--throughput', '-1']
  const transactional = ['--transactional-id', id, '--transaction-duration-ms', '50']
  const output = await tools.succeed('producer-perf-test', ['--topic', topic, ...size, ...transactional])
  assert.match(output, /^5000 records sent, .* ms max latency/m)
  assert.equal((await readCommitted(tools, topic, 5000)).length, 5000)
  await eventually(async () => {
    const [row] = rowsOf(await tools.succeed('transactions', ['list']), id)
    assert.equal(row?.[3], 'CompleteCommit')
  })
}

/** Reads this many committed values. */
async function readCommitted(tools: Tools, topic: string, count: number): Promise<string[]> {
  const how = ['--from-beginning', '--isolation-level', 'read_committed']
  const end = ['--max-messages', String(count), '--timeout-ms', '20000']
  return (await tools.succeed('console-consumer', ['--topic', topic, ...how, ...end])).trim().split('\n')
}

/** A producer that stops in the middle of a transaction. Returns its producer id. */
async function leaveOpen(
  context: SuiteContext,
  topic: string,
  transactionalId: string,
  value: string,
  produceVersion: number,
): Promise<number> {
  using peer = closing(await connectTo(context.bootstrap.split(',')[0]!, { clientId: 'open' }))
  const producer = await eventually(async () => {
    const response = await peer.send(InitProducerId, 4, { transactionalId, transactionTimeoutMs: 600_000 })
    assert.equal(response.errorCode, 0)
    return response
  })
  const { producerId, producerEpoch } = producer
  const records = buildBatch({
    records: [{ timestamp: Date.now(), key: null, value: Buffer.from(value) }],
    producerId,
    producerEpoch,
    baseSequence: 0,
    isTransactional: true,
  })
  await eventually(async () => {
    const choices = { version: produceVersion, transactionalId, timeoutMs: 10_000 }
    assert.equal((await produceBatch(peer, [topic, 0], records, choices)).errorCode, 0)
  })
  return producerId
}

async function open(context: SuiteContext, tools: Tools): Promise<void> {
  const topic = await tools.createTopic('txn-open')
  const id = `${context.prefix}open`
  const write = (line: string) => tools.succeed('console-producer', ['--topic', topic], `${line}\n`)
  await write('before')
  const producerId = String(await leaveOpen(context, topic, id, 'open', 12))
  await write('after')
  const state = async () => rowsOf(await tools.succeed('transactions', ['list']), id)[0]?.slice(2)
  assert.deepEqual(await state(), [producerId, 'Ongoing'])
  const [, described = []] = rows(await tools.succeed('transactions', ['describe', '--transactional-id', id]))
  assert.deepEqual(described.slice(1, 6), [id, producerId, '0', 'Ongoing', '600000'])
  assert.equal(described[8], `${topic}-0`)
  const place = ['--topic', topic, '--partition', '0']
  const producers = await tools.succeed('transactions', ['describe-producers', ...place])
  assert.equal(rowsOf(producers, producerId)[0]?.[5], '1', 'the offset at which the transaction began')
  const found = await tools.succeed('transactions', ['find-hanging', ...place, '--max-transaction-timeout', '0'])
  assert.equal(rows(found).length, 1, 'the coordinator knows the transaction')
  assert.deepEqual(await readCommitted(tools, topic, 1), ['before'])
  await tools.succeed('transactions', ['forceTerminateTransaction', '--transactionalId', id])
  assert.deepEqual(await readCommitted(tools, topic, 2), ['before', 'after'])
  assert.notEqual((await state())?.[1], 'Ongoing')
  await tools.fail('transactions', ['describe', '--transactional-id', `${id}-unknown`], /not.*found|could not be/i)
}

/** Without verification, a producer can write to a partition that is not part of its transaction. */
async function hanging(context: SuiteContext, tools: Tools): Promise<void> {
  const topic = await tools.createTopic('txn-hanging')
  const id = `${context.prefix}hanging`
  const verification = 'transaction.partition.verification.enable'
  const brokers = ['--alter', '--entity-type', 'brokers', '--entity-default']
  await tools.succeed('configs', [...brokers, '--add-config', `${verification}=false`])
  let producerId: number
  try {
    // Version 11 only verifies. Later versions add the partition.
    producerId = await leaveOpen(context, topic, id, 'hanging', 11)
  } finally {
    await tools.succeed('configs', [...brokers, '--delete-config', verification])
  }
  await tools.succeed('console-producer', ['--topic', topic], 'after\n')
  const place = ['--topic', topic, '--partition', '0']
  const find = async () => {
    const output = await tools.succeed('transactions', ['find-hanging', ...place, '--max-transaction-timeout', '0'])
    return rowsOf(output, topic).map(row => [row[1], row[2], row[5]])
  }
  assert.deepEqual(await find(), [['0', String(producerId), '0']])
  await tools.fail('transactions', ['abort', ...place, '--start-offset', '5'], /Could not find any open transactions/)
  await tools.succeed('transactions', ['abort', ...place, '--start-offset', '0'])
  assert.deepEqual(await find(), [])
  assert.deepEqual(await readCommitted(tools, topic, 1), ['after'])
}

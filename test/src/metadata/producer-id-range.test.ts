import assert from 'node:assert/strict'
import { test } from 'node:test'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { buildBatch } from '#protocol/records/build.js'
import { startBroker } from '#src/index.js'
import type { Client } from '#src/kafka-client/client.js'
import { produceToLeader } from '#src/kafka-client/leader-requests.js'
import { ownRangeStart } from '#src/metadata/producer-id-range.js'
import { clientOf } from '../../support/clients/kafka-client.js'
import { readRecords, startPair } from '../tools/mirror/mirroring.js'

async function newProducerId(client: Client): Promise<number> {
  const request = { transactionalId: null, transactionTimeoutMs: 1000, producerId: -1, producerEpoch: -1 }
  return (await client.toAny(InitProducerId, request)).producerId
}

async function send(client: Client, producerId: number, baseSequence: number, value: string): Promise<void> {
  const [{ id, partitions }] = (await client.topics(['t'])) as [Awaited<ReturnType<Client['topics']>>[number]]
  const record = { timestamp: Date.now(), key: null, value: Buffer.from(value) }
  const records = buildBatch({ producerId, producerEpoch: 0, baseSequence, records: [record] })
  const batch = { topic: 't', topicId: id, partition: 0, leader: partitions[0]!.leader, records }
  assert.equal((await produceToLeader(client, [batch], 30_000))[0]!.errorCode, 0)
}

test('the record of a producer that is not restarted at the switch is stored', async t => {
  const { source, target, connect, start, promote } = await startPair(t, { topics: { t: { partitions: 1 } } })
  const [old, fresh] = [await connect(source.bootstrapServers), await connect(target.bootstrapServers)]
  // If both clusters counted from 0, the target's next id would equal `moving`, the id that the source assigns below.
  for (const client of [old, fresh]) await newProducerId(client)
  const moving = await newProducerId(old)
  await send(old, moving, 0, 'before')
  await (await start()).settled()
  await promote()
  const restarted = await newProducerId(fresh)
  for (const sequence of [0, 1]) await send(fresh, restarted, sequence, 'new')
  await send(fresh, moving, 1, 'moved')
  assert.deepEqual(await readRecords(target, 't'), ['0:before', '1:new', '2:new', '3:moved'])
})

test('the record of a producer that survives a wiped cluster is stored', async t => {
  const start = async () => {
    const kafka = await startBroker({ topics: ['t'] })
    const client = await clientOf(kafka.bootstrapServers)
    t.after(() => Promise.all([client.close(), kafka.close()]))
    return { kafka, client }
  }
  const survivor = await newProducerId((await start()).client)
  const { kafka, client } = await start()
  await send(client, await newProducerId(client), 0, 'new')
  await send(client, survivor, 0, 'survivor')
  assert.deepEqual(await readRecords(kafka, 't'), ['0:new', '1:survivor'])
})

test('ranges begin far apart, between 2^40 and 2^43', () => {
  const starts = Array.from({ length: 100 }, (_, seed) => ownRangeStart(String(seed))).sort((a, b) => a - b)
  assert.ok(starts[0]! >= 2 ** 40 && starts.at(-1)! < 2 ** 43)
  assert.ok(starts.every((start, at) => start - (starts[at - 1] ?? 0) > 1e7))
})

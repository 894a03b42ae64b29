/** snapshot.test.ts has the rare orders of events. This checks that real brokers behave as its model does. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBroker, startCluster } from '#src/index.js'
import { backUp } from '#src/tools/backup/back-up.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { setTransactionVersion } from '../../../support/transaction-version.js'
import { startProducer } from '../../../support/transactional-producer.js'
import { commandsFor } from '../../cli/admin/run.js'
import { DEFAULTS } from './model-cluster.js'
import { savedRecords } from './saved-records.js'

const PARTITIONS = [0, 1, 2]

for (const version of [0, 2] as const) {
  test(`backups under load have whole transactions of version ${version}, with their offsets`, async context => {
    const options = { 'offsets.topic.num.partitions': 2, 'transaction.state.log.num.partitions': 2 }
    await using cluster = await startCluster({ topics: { out: 3, in: 1 }, options })
    if (version === 0) await setTransactionVersion(cluster.brokers[0]!, 0)
    await cluster.produce('in', Array(5000).fill('x'))
    const client = await clientFor(context, cluster.bootstrapServers)
    const committed = [0, 0, 0]
    let isRunning = true
    const producers = committed.map(async (_, id) => {
      const producer = await startProducer(() => cluster.brokers, `p${id}`, version)
      while (isRunning) {
        await Promise.all(PARTITIONS.map(partition => producer.send('out', partition, [`p${id}`])))
        await producer.sendOffset(`p${id}`, 'in', 0, committed[id]! + 1)
        await producer.end(true)
        committed[id]!++
      }
    })
    const store = new MemoryStore()
    try {
      for (let rounds = 0; rounds < 8 || Math.min(...committed) < 8; rounds++) {
        const before = [...committed]
        const manifest = await backUp(client, store, DEFAULTS)
        const records = await savedRecords(store, manifest)
        assert.deepEqual(manifest.problems, [])
        for (const id of committed.keys()) {
          const counts = PARTITIONS.map(at => records[`out-${at}`]!.filter(text => text.endsWith(`p${id}`)).length)
          const offset = manifest.groups.find(group => group.id === `p${id}`)?.offsets[0]?.offset ?? 0
          assert.deepEqual(counts, [counts[0], counts[0], counts[0]])
          // The markers of the last transaction are written after its producer has got the response.
          assert.ok(counts[0]! >= before[id]! - 1 && offset <= counts[0]!)
          if (before[id]! > 0) assert.deepEqual([manifest.hasExactOffsets, offset], [true, counts[0]])
        }
      }
    } finally {
      isRunning = false
      await Promise.all(producers)
    }
  })
}

test('without Read on __consumer_offsets, a backup has a problem only while offsets are being committed', async context => {
  const options = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': true }
  await using kafka = await startBroker({ topics: ['in', 'out'], options })
  await kafka.produce('in', ['a', 'b'])
  const producer = await startProducer(() => kafka.brokers, 'step', 2)
  const process = async (offset: number) => {
    await producer.send('out', 0, ['result'])
    await producer.sendOffset('step', 'in', 0, offset)
  }
  await process(1)
  await producer.end(true)
  await process(2)
  await commandsFor(kafka).ok('acls create --principal other --operation read --topic __consumer_offsets')
  const client = await clientFor(context, kafka.bootstrapServers)
  const kinds = async () => (await backUp(client, new MemoryStore(), DEFAULTS)).problems.map(({ kind }) => kind)

  assert.ok((await kinds()).includes('unproven-offsets'))
  await producer.end(true)
  await kafka.consumed('step', { timeout: '30s' })
  assert.ok(!(await kinds()).includes('unproven-offsets'))
})

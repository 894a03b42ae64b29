import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { startBroker, startCluster } from '#src/index.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { scramClient } from '#src/security/sasl/scram/client.js'
import { creatableTopics } from '../../../../support/clients/creatable-topics.js'
import { askAddress, peerFor } from '../../../../support/cluster-client.js'
import { kafkaTimingProfile } from '../../../../support/kafka-timing.js'
import { joinAndCommit, metadataOf, newProducerId, sendNumbered, valuesOf } from '../../../../support/plain-requests.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { scratchFolder } from '../../../../support/system/scratch-folder.js'
import { committedOffset } from '../../../../support/transactional-producer.js'

const seed = { topics: { orders: 3 }, records: { orders: ['seed'] } }

test('reset returns to the state after the start, without a warning', async () => {
  const lines: string[] = []
  const note = (line: string): void => void lines.push(line)
  await using kafka = await startBroker({ ...seed, logger: { info: () => {}, warn: note, error: note } })
  for (let round = 0; round < 3; round++) {
    await kafka.createTopics(['other'])
    await kafka.produce('orders', 'later')
    await joinAndCommit(kafka.bootstrapServers, 'jobs', 'orders')
    kafka.fault({ api: 'Metadata', disconnect: true })
    await kafka.reset()
    assert.deepEqual(kafka.trace().requests, [])
    const { topics, clusterId } = await metadataOf(kafka.bootstrapServers)
    assert.deepEqual([clusterId, topics.map(({ name }) => name)], [kafka.clusterId, ['orders']])
    assert.deepEqual(await valuesOf(kafka, 'orders'), ['seed'])
  }
  assert.deepEqual(lines, [])
})

test('a snapshot brings back records, deletions and offsets, but no members', async () => {
  await using kafka = await startBroker({ ...seed, options: kafkaTimingProfile })
  await kafka.produce('orders', 'saved')
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 1 }] }]
  await askAddress(kafka.bootstrapServers, DeleteRecords, { topics, timeoutMs: 60_000 })
  await joinAndCommit(kafka.bootstrapServers, 'jobs', 'orders')
  const snapshot = await kafka.snapshot()
  for (const change of [() => kafka.produce('orders', 'later'), kafka.reset]) {
    await change()
    await kafka.restore(snapshot)
    assert.deepEqual(kafka.trace().rebalances, [])
    assert.deepEqual(await valuesOf(kafka, 'orders'), ['saved'])
    assert.equal(await committedOffset(() => kafka.brokers, 'jobs', 'orders', 0), 1)
    await kafka.groupStable('jobs', { members: 0, timeout: '60s' })
  }
  await assert.rejects(kafka.restore({ ...snapshot }), /restore: allowed is the result of/)
})

test('producers continue after a restore, and producer ids and leader epochs never go back', async () => {
  await using kafka = await startBroker({ topics: ['orders'] })
  const address = kafka.bootstrapServers
  const epoch = async () => (await metadataOf(address)).topics[0]!.partitions[0]!.leaderEpoch
  const producerId = await newProducerId(address)
  await sendNumbered(address, 'orders', producerId, 0)
  const snapshot = await kafka.snapshot()
  await sendNumbered(address, 'orders', producerId, 1)
  await kafka.restore(snapshot)
  await sendNumbered(address, 'orders', producerId, 2)
  assert.deepEqual(await valuesOf(kafka, 'orders'), ['0', '2'])
  const before = await epoch()
  await kafka.reset()
  assert.ok((await epoch()) > before)
  await sendNumbered(address, 'orders', producerId, 3)
  assert.ok((await newProducerId(address)) > producerId)
})

test('an idle connection outlasts resets, and one that waits for a response is closed', async t => {
  await using kafka = await startBroker()
  const peer = await peerFor(t, kafka.port)
  for (let round = 0; round < 3; round++) {
    assert.equal((await peer.send(ApiVersions, 0, {})).errorCode, 0)
    await kafka.reset()
  }
  const fault = kafka.fault({ api: 'ApiVersions', noResponse: true, times: 1 })
  const closed = assert.rejects(peer.send(ApiVersions, 0, {}), /closed/)
  while (fault.hits === 0) await new Promise(resolve => setImmediate(resolve))
  await kafka.reset()
  await closed
})

test('calls that overlap a reset happen before or after it', async () => {
  await using kafka = await startBroker(seed)
  const waiting = assert.rejects(kafka.records('orders', { count: 9, timeout: '60s' }), /records: the broker was reset/)
  const early = kafka.produce('orders', 'early').catch(error => assert.match(error.message, /was reset/))
  await Promise.all([waiting, early, kafka.reset(), kafka.reset(), kafka.produce('orders', 'late')])
  assert.deepEqual(await valuesOf(kafka, 'orders'), ['seed', 'late'])
  await Promise.all([kafka.reset(), kafka.close()])
  await assert.rejects(kafka.reset(), /reset: the broker is closed/)
  await assert.rejects(kafka.records('orders'), /records: the broker is closed/)
})

for (const start of [startBroker, startCluster]) {
  test(`${start.name}: the data of an earlier run is never reset`, async t => {
    const path = scratchFolder(t)
    await using first = await start({ ...seed, dataDirectory: path })
    await first.produce('orders', 'dropped')
    await first.reset()
    await first.produce('orders', 'kept')
    await first.close()
    await using second = await start({ dataDirectory: path })
    await assert.rejects(second.reset(), /reset: .* has data of an earlier run/)
    await assert.rejects(second.snapshot(), /snapshot: .* has data of an earlier run/)
    assert.deepEqual(await valuesOf(second, 'orders'), ['seed', 'kept'])
  })

  test(`${start.name}: certificates, users and ACLs outlast a reset`, async t => {
    const acls = [{ user: 'alice', allow: 'create', topic: 'own' }] as const
    await using kafka = await start({ ...seed, tls: true, users: { alice: 'secret' }, acls })
    await kafka.reset()
    const login = { ca: kafka.ca, mechanism: scramClient(SCRAM_MECHANISMS[0]!, 'alice', 'secret') }
    assert.deepEqual(await creatableTopics(t, kafka.brokers[0]!, login, ['own', 'other']), ['own'])
    assert.deepEqual(await valuesOf(kafka, 'orders'), ['seed'])
  })

  test(`${start.name}: random writes, advances, snapshots and restores agree with a model`, async () => {
    const random = new SeededRandom(testSeed())
    await using kafka = await start({ topics: ['orders'], clock: 'virtual' })
    let model: readonly { value: string; days: number }[] = []
    const saved = [{ model, snapshot: await kafka.snapshot() }]
    for (let step = 0; step < (start === startBroker ? 100 : 15); step++) {
      const choice = random.below(6)
      if (choice === 0) saved.push({ model, snapshot: await kafka.snapshot() })
      else if (choice === 1) {
        const picked = random.pick(saved)
        await kafka.restore(picked.snapshot)
        model = picked.model
      } else if (choice === 2) {
        await kafka.clock.advance('3d')
        model = model.map(({ value, days }) => ({ value, days: days + 3 })).filter(({ days }) => days < 7)
      } else {
        await kafka.produce('orders', { value: `${step}`, timestamp: random.pick([Date.now(), kafka.clock.now()]) })
        model = [...model, { value: `${step}`, days: 0 }]
      }
      assert.deepEqual(
        await valuesOf(kafka, 'orders'),
        model.map(({ value }) => value),
        `SEED=${random.seed}`,
      )
    }
  })
}

test('a cluster gets back its nodes, leaders and in-sync replicas', async () => {
  await using kafka = await startCluster(seed)
  const layout = async () => {
    const { brokers, topics } = await metadataOf(kafka.brokers[0]!)
    const partitions = topics[0]!.partitions.map(({ leaderId, isrNodes }) => [leaderId, isrNodes])
    return [kafka.brokers, brokers.map(({ port }) => port).sort(), partitions]
  }
  const ofThree = await layout()
  const added = await kafka.addNode()
  const snapshot = await kafka.snapshot()
  await kafka.nodes[0]!.stop()
  kafka.nodes[1]!.kill()
  kafka.partition([1], [2, 3])
  await kafka.reset()
  assert.deepEqual(await layout(), ofThree)
  await assert.rejects(added.start(), /node 4 was removed/)
  assert.equal((await kafka.addNode()).nodeId, 4)
  await kafka.restore(snapshot)
  assert.ok(added.isRunning)
  await kafka.produce('orders', 'later')
  assert.deepEqual(await valuesOf(kafka, 'orders'), ['seed', 'later'])
})

test('invalid arguments of the controls fail the start', async () => {
  for (const start of [startBroker, startCluster]) {
    await assert.rejects(start({ clock: 'fake' as 'real' }), /clock: allowed are 'real' and 'virtual'/)
    await assert.rejects(start({ http: 70_000 }), /http: allowed are/)
  }
})

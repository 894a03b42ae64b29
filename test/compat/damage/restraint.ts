/** Scenarios in which a node must leave its files alone. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { untilRetentionCheck } from './client.js'
import { type Cluster, HEALTHY, IDS, VICTIM } from './cluster.js'
import { filesOf, setAsideEntries } from './disk.js'
import { flipBitNear } from './faults.js'
import { SMALL_SEGMENTS, TopicLedger } from './ledger.js'
import { Table } from './table.js'

const RECORDS = 2000
const ADDED = 3

/** The added replica copies the leader's gaps, while the victim still has every record. All three are right. */
export async function addReplicaAfterCompaction(cluster: Cluster): Promise<void> {
  const { site } = cluster
  const table = new Table(cluster, 'once-compacted')
  const { topic } = table
  await cluster.createTopics([topic], HEALTHY, { ...SMALL_SEGMENTS, 'min.cleanable.dirty.ratio': 0 })
  await cluster.assign(topic, [HEALTHY, VICTIM])
  await table.churn(RECORDS)
  await cluster.whileStopped([VICTIM], async () => {
    await cluster.configure(topic, { 'cleanup.policy': 'compact' })
    await cluster.eventually(() => assert(table.storedValues(HEALTHY, 'busy').length < RECORDS / 8, 'no compaction'))
    await cluster.configure(topic, { 'cleanup.policy': 'delete' })
  })
  await cluster.assign(topic, [HEALTHY, VICTIM, ADDED])
  await table.untilIntact()
  assert.equal(table.storedValues(VICTIM, 'busy').length, RECORDS / 2, 'the follower has compacted too')

  for (let count = 0; count < 2; count++) {
    assert.doesNotMatch(await site.ottla(`cluster scrub --topic ${topic}`), /repaired/)
  }
  for (const id of IDS) assert.deepEqual(setAsideEntries(site.node(id).data, topic), [])
  await table.untilIntact()
}

export async function reportOnly(cluster: Cluster): Promise<void> {
  const { site } = cluster
  const { properties, data } = site.node(VICTIM)
  const ledger = new TopicLedger(cluster, 'reported')
  const readFiles = () => Buffer.concat(filesOf(ledger.folder, '.log').map(file => readFileSync(file)))
  await cluster.createTopics([ledger.topic], HEALTHY, SMALL_SEGMENTS)
  await ledger.write(RECORDS)

  await cluster.whileStopped([VICTIM], () => Object.assign(properties, { 'log.repair.enable': 'false' }))
  try {
    flipBitNear(filesOf(ledger.folder, '.log')[2]!, '001050', 0, 0x08)
    const damaged = readFiles()
    const { code, stdout, stderr } = await site.attempt(`cluster scrub --topic ${ledger.topic} --timeout 10s`)
    await untilRetentionCheck(cluster)
    assert(readFiles().equals(damaged), 'the node has changed its segments')
    assert.deepEqual(setAsideEntries(data, ledger.topic), [])
    assert.match(stdout + stderr, /reported-0/)
    assert.notEqual(code, 0)
    await ledger.write(20)
  } finally {
    await cluster.whileStopped([VICTIM], () => Object.assign(properties, { 'log.repair.enable': undefined }))
  }
  await site.ottla(`cluster scrub --topic ${ledger.topic}`)
  await ledger.untilIntact()
}

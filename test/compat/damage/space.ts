/** Scenarios in which the victim's disk has no room for a second copy of a log, or for the segments that it lacks. */
import assert from 'node:assert/strict'
import { QUICK_COMPACTION } from './away.js'
import { consume, leaderAddress, untilRetentionCheck } from './client.js'
import { type Cluster, HEALTHY, IDS, OTHERS, VICTIM } from './cluster.js'
import { filesContaining, filesOf } from './disk.js'
import { deleteOldestSegments, flipBitNear } from './faults.js'
import { TopicLedger } from './ledger.js'
import { Table } from './table.js'

/** Each log has about 2.4 MB, in 6 segments. */
const RECORDS = 240
const VALUE_BYTES = 10_000
const SEGMENTS = { 'internal.segment.bytes': 500_000 }
/** Room for two segments, but not for three. */
const FREED_BYTES = 1_100_000
const DELETED_KEY = 'deleted'

/** A follower is away for longer than `delete.retention.ms`. The others keep the tombstone until it is back. */
export async function returnToHeldTombstone(cluster: Cluster): Promise<string> {
  const table = await createTable(cluster, 'held')
  return atSixtyPercent(table, async () => {
    await cluster.whileStopped([VICTIM], async () => {
      await table.write([[DELETED_KEY, null]])
      await table.compactUntil(() => {
        for (const id of OTHERS) assert(!table.storedValues(id, DELETED_KEY).includes(secretOf(table)))
      })
      // Without the hold, the first compaction after `delete.retention.ms` would remove the tombstone.
      for (const key of ['first round', 'second round']) await untilCompaction(table, key)
      await cluster.eventually(() => {
        for (const id of OTHERS) assert.deepEqual(table.storedValues(id, DELETED_KEY), [null], 'the tombstone is gone')
      })
    })
    await untilPurged(table, IDS)
    await expectErased(table)
  })
}

/** The same without a hold, so the follower never gets the tombstone. */
export async function returnToPurgedTombstone(cluster: Cluster): Promise<string> {
  const table = await createTable(cluster, 'purged')
  return atSixtyPercent(table, async () => {
    await cluster.whileStopped([VICTIM], async () => {
      await table.write([[DELETED_KEY, null]])
      await untilPurged(table, OTHERS)
    })
    await expectErased(table)
  })
}

export async function flipAfterPurge(cluster: Cluster, leader: number): Promise<string> {
  const table = await createTable(cluster, `flipped-under-${leader}`, leader)
  await table.write([[DELETED_KEY, null]])
  await untilPurged(table, IDS)
  return atSixtyPercent(table, async () => {
    await cluster.eventually(() => flipBitNear(filesOf(cluster.folder(table.topic), '.log')[2]!, 'amount', 0, 0x01))
    await cluster.site.attempt(`cluster scrub --topic ${table.topic} --timeout 10s`)
    await table.untilIntact()
  })
}

/** The victim's disk is full, and its operator makes room by deleting segments that the other replicas still have. */
export async function deleteOnOneNode(cluster: Cluster): Promise<string> {
  const ledger = await createLedger(cluster, 'full-on-one')
  const remark = await deleteFromFullDisk(ledger, { [VICTIM]: 4 })
  await ledger.untilIntact()
  return remark
}

/** The same on all nodes. Node 2 keeps the most records, and all of these must survive. */
export async function deleteOnAllNodes(cluster: Cluster): Promise<string> {
  const ledger = await createLedger(cluster, 'full-on-all')
  const remark = await deleteFromFullDisk(ledger, { 1: 5, 2: 1, 3: 4 })
  await ledger.untilIntact()
  return remark
}

/** Deletes the given number of segments on each node. Clients must be served while these nodes are short of space. */
async function deleteFromFullDisk(ledger: TopicLedger, counts: Readonly<Record<number, number>>): Promise<string> {
  const { cluster, topic } = ledger
  const ids = Object.keys(counts).map(Number)
  await cluster.site.stop(...ids)
  ledger.deletedCount = Math.min(...IDS.map(id => deleteOldestSegments(cluster.folder(topic, id), counts[id] ?? 0)))

  // New records have taken some of the freed space, so not all deleted segments fit again.
  return cluster.withFreeSpace(ids, FREED_BYTES, async () => {
    await cluster.site.start(...ids)
    await cluster.site.attempt(`cluster scrub --topic ${topic} --timeout 10s`)
    const servesAll = async () => ledger.compare(await consume(await leaderAddress(cluster, topic), topic))
    // A damaged leader hands over first. The producer is not idempotent, so a retry during that could write twice.
    await cluster.eventually(servesAll)
    await ledger.write(20)
    await cluster.eventually(servesAll)
    // The victim still has room to lead a new topic.
    await untilRetentionCheck(cluster)
  })
}

async function createLedger(cluster: Cluster, topic: string): Promise<TopicLedger> {
  const ledger = new TopicLedger(cluster, topic)
  await cluster.createTopics([topic], VICTIM, SEGMENTS)
  await ledger.write(RECORDS, VALUE_BYTES)
  return ledger
}

/** The value of the key that gets deleted. */
function secretOf({ topic }: Table): string {
  return `the secret of ${topic}`
}

async function createTable(cluster: Cluster, topic: string, leader = HEALTHY): Promise<Table> {
  const table = new Table(cluster, topic)
  await cluster.createTopics([topic], leader, { ...QUICK_COMPACTION, ...SEGMENTS })
  await table.write([[DELETED_KEY, secretOf(table)]])
  await table.fill(RECORDS, VALUE_BYTES)
  return table
}

/** Runs `body` while the log takes 60 % of the space that the victim's other files leave. */
function atSixtyPercent({ cluster }: Table, body: () => Promise<void>): Promise<string> {
  return cluster.withFreeSpace([VICTIM], (RECORDS * VALUE_BYTES * 40) / 60, body)
}

/** Waits until the other nodes have compacted once more. */
async function untilCompaction(table: Table, key: string): Promise<void> {
  await table.write(['old', 'new'].map(value => [key, value]))
  await table.compactUntil(() => {
    for (const id of OTHERS) assert.deepEqual(table.storedValues(id, key), ['new'])
  })
}

function untilPurged(table: Table, ids: readonly number[]): Promise<void> {
  return table.compactUntil(() => {
    for (const id of ids) assert.deepEqual(table.storedValues(id, DELETED_KEY), [], `node ${id} keeps the deleted key`)
  })
}

/** Waits until the replicas are intact, and no file of the victim has the deleted value. */
async function expectErased(table: Table): Promise<void> {
  const { cluster } = table
  await table.untilIntact()
  await cluster.eventually(() => assert.deepEqual(filesContaining(cluster.site.node(VICTIM).data, secretOf(table)), []))
}

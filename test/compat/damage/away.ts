/**
 * Tests a replica of compacted topics that stays offline until the others have removed the
 * tombstones and transaction markers that it missed.
 */
import assert from 'node:assert/strict'
import { DeleteGroups } from '#protocol/messages/delete-groups.js'
import { askAddress } from '../../support/cluster-client.js'
import { committedOffset } from '../../support/transactional-producer.js'
import { type Entry, entriesOf, markerOf, replayTransactions } from './batches.js'
import { commitOffset, leaderAddress, newRecord, OFFSETS, produce } from './client.js'
import { type Cluster, HEALTHY, IDS, VICTIM } from './cluster.js'
import { checkBatches, readSegments } from './disk.js'
import { checkEachReplica, newProducer, onEachNode, SMALL_SEGMENTS, untilAllPass } from './ledger.js'

const TOPIC = 'accounts'
const GROUP = 'retired'

/** Topic configs that make compaction remove tombstones almost at once, instead of after a day. */
export const QUICK_COMPACTION = {
  ...SMALL_SEGMENTS,
  'cleanup.policy': 'compact',
  'min.cleanable.dirty.ratio': 0,
  'delete.retention.ms': 100,
  'segment.ms': 200,
}
export const QUICK_EXPIRY = {
  'log.cleaner.backoff.ms': '100',
  'producer.id.expiration.ms': '300',
  'producer.id.expiration.check.interval.ms': '100',
  'offsets.retention.check.interval.ms': '250',
}

export async function returnLate(cluster: Cluster): Promise<void> {
  const expected = new Map(Array.from({ length: 2000 }, (_, index) => [`account-${index}`, `amount=${index}`]))
  const records = [...expected, ['deleted', 'stale'] as const].map(([key, value]) => newRecord(key, value))
  const batches = Array.from({ length: 21 }, (_, index) => records.slice(index * 100, index * 100 + 100))
  await cluster.createTopics([TOPIC], HEALTHY, QUICK_COMPACTION)
  await produce(cluster, TOPIC, batches)
  await commitOffset(cluster, GROUP, TOPIC, 1234)
  const [aborting, committing] = [await begin(cluster, 'aborted'), await begin(cluster, 'replaced')]
  await cluster.eventually(() => assert.equal(replayTransactions(batchesOf(cluster, TOPIC, VICTIM)).openCount, 2))

  await cluster.site.stop(VICTIM)
  try {
    await Promise.all([aborting.end(false), committing.end(true)])
    await produce(cluster, TOPIC, [[newRecord('deleted', null), newRecord('replaced', 'new')]])
    expected.set('replaced', 'new').set('filler', '')
    await cluster.eventually(async () => {
      const response = await askAddress(
        await leaderAddress(cluster, OFFSETS),
        DeleteGroups,
        { groupsNames: [GROUP] },
        2,
      )
      assert.equal(response.results[0]!.errorCode, 0)
    })
    await untilForgotten(cluster)
  } finally {
    await cluster.site.start(VICTIM)
  }

  await cluster.lead([TOPIC, OFFSETS], VICTIM)
  await untilAllPass(cluster, [
    () => onEachNode('disk', id => checkDisk(cluster, id, expected)),
    () => checkEachReplica(cluster, TOPIC, entries => compare(entries, expected)),
    async () => {
      const offset = await committedOffset(cluster.addresses, GROUP, TOPIC, 0)
      assert(offset === -1, `the deleted group has the offset ${offset}`)
    },
    () => cluster.assertInSync([TOPIC, OFFSETS]),
  ])
}

/** Begins a transaction with one record. */
async function begin(cluster: Cluster, key: string) {
  const producer = await newProducer(cluster, key)
  producer.recordKey = Buffer.from(key)
  await producer.send(TOPIC, 0, ['stale'])
  return producer
}

function batchesOf(cluster: Cluster, topic: string, id: number) {
  return checkBatches(readSegments(cluster.folder(topic, id)), true)
}

/** Rolls segments until compaction has removed all tombstones, markers and old records from the running nodes. */
function untilForgotten(cluster: Cluster): Promise<void> {
  return cluster.eventually(async () => {
    await produce(cluster, TOPIC, [[newRecord('filler', '')]])
    await commitOffset(cluster, 'filler', TOPIC, 1)
    for (const id of IDS.filter(other => other !== VICTIM)) {
      const batches = [...batchesOf(cluster, TOPIC, id), ...batchesOf(cluster, OFFSETS, id)]
      assert(!batches.some(batch => markerOf(batch) !== null), `node ${id} keeps a marker`)
      const isTrace = ({ key, value }: Entry) => value === null || value.includes('stale') || key?.includes(GROUP)
      assert(!batches.flatMap(entriesOf).some(isTrace), `node ${id} keeps a tombstone or an old record`)
    }
  }, 60_000)
}

function checkDisk(cluster: Cluster, id: number, expected: ReadonlyMap<string, string>): void {
  const { committed, openCount } = replayTransactions(batchesOf(cluster, TOPIC, id))
  assert(openCount === 0, `has ${openCount} open transactions`)
  compare(committed, expected)
  const groups = latestValues(replayTransactions(batchesOf(cluster, OFFSETS, id)).committed)
  assert(![...groups.keys()].some(key => key.includes(GROUP)), 'has the deleted group')
}

function latestValues(entries: readonly Entry[]): Map<string, string> {
  const latest = new Map<string, string>()
  for (const { key, value } of entries) {
    if (value === null) latest.delete(`${key}`)
    else latest.set(`${key}`, `${value}`)
  }
  return latest
}

function compare(entries: readonly Entry[], expected: ReadonlyMap<string, string>): void {
  const latest = latestValues(entries)
  const wrong = [...new Set([...latest.keys(), ...expected.keys()])].filter(
    key => latest.get(key) !== expected.get(key),
  )
  assert(wrong.length === 0, `has ${wrong.length} wrong keys: ${wrong.slice(0, 5)}`)
}

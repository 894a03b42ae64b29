/**
 * Tests a replica of compacted topics that stays offline until the others have removed the
 * tombstones and transaction markers that it missed.
 */
import assert from 'node:assert/strict'
import { DeleteGroups } from '#protocol/messages/delete-groups.js'
import { askAddress } from '../../support/cluster-client.js'
import { committedOffset } from '../../support/transactional-producer.js'
import { type Entry, entriesOf, markerOf, replayTransactions } from './batches.js'
import { commitOffset, leaderAddress, OFFSETS } from './client.js'
import { type Cluster, HEALTHY, OTHERS, VICTIM } from './cluster.js'
import { checkBatches, readSegments, setAsideEntries } from './disk.js'
import { newProducer, onEachNode, SMALL_SEGMENTS, untilAllPass } from './ledger.js'
import { latestValues, Table } from './table.js'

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
export const QUICK_CLEANER = { 'log.cleaner.backoff.ms': '250', 'log.segment.delete.delay.ms': '0' }
export const QUICK_EXPIRY = {
  ...QUICK_CLEANER,
  'producer.id.expiration.ms': '300',
  'producer.id.expiration.check.interval.ms': '100',
  'offsets.retention.check.interval.ms': '250',
}

export async function returnLate(cluster: Cluster): Promise<void> {
  const table = new Table(cluster, TOPIC)
  await cluster.createTopics([TOPIC], HEALTHY, QUICK_COMPACTION)
  await table.fill(2000)
  await table.write([['deleted', 'stale']])
  await commitOffset(cluster, GROUP, TOPIC, 1234)
  const [aborting, committing] = [await begin(cluster, 'aborted'), await begin(cluster, 'replaced')]
  await cluster.eventually(() => assert.equal(replayTransactions(batchesOf(cluster, TOPIC, VICTIM)).openCount, 2))

  await cluster.whileStopped([VICTIM], async () => {
    await Promise.all([aborting.end(false), committing.end(true)])
    await table.write([
      ['deleted', null],
      ['replaced', 'new'],
    ])
    await cluster.eventually(async () => {
      const response = await askAddress(
        await leaderAddress(cluster, OFFSETS),
        DeleteGroups,
        { groupsNames: [GROUP] },
        2,
      )
      assert.equal(response.results[0]!.errorCode, 0)
    })
    await untilForgotten(table)
  })

  await cluster.lead([TOPIC, OFFSETS], VICTIM)
  await table.untilIntact()
  const { data } = cluster.site.node(VICTIM)
  await untilAllPass(cluster, [
    () => onEachNode('disk', id => checkGroups(cluster, id)),
    () =>
      assert.deepEqual(
        [TOPIC, OFFSETS].flatMap(topic => setAsideEntries(data, topic)),
        [],
      ),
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
function untilForgotten(table: Table): Promise<void> {
  const { cluster } = table
  return table.compactUntil(async () => {
    await commitOffset(cluster, 'filler', TOPIC, 1)
    for (const id of OTHERS) {
      const batches = [...batchesOf(cluster, TOPIC, id), ...batchesOf(cluster, OFFSETS, id)]
      assert(!batches.some(batch => markerOf(batch) !== null), `node ${id} keeps a marker`)
      const isTrace = ({ key, value }: Entry) => value === null || value.includes('stale') || key?.includes(GROUP)
      assert(!batches.flatMap(entriesOf).some(isTrace), `node ${id} keeps a tombstone or an old record`)
    }
  })
}

function checkGroups(cluster: Cluster, id: number): void {
  const groups = latestValues(replayTransactions(batchesOf(cluster, OFFSETS, id)).committed)
  assert(![...groups.keys()].some(key => key.includes(GROUP)), 'has the deleted group')
}

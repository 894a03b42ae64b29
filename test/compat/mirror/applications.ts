/**
 * The applications that move from the source to the target: the ledger, which has transactions of both versions, and the
 * Streams application that counts words. A transaction in the topic `stuck` stays open all the time.
 */

import assert from 'node:assert/strict'
import { closing } from '../../harness/checks.js'
import { committedOffset, readCommitted, TransactionalProducer } from '../../support/transactional-producer.js'
import { eventually } from '../../support/wait.js'
import {
  type Counts,
  compileCounter,
  PARTITIONS,
  REPARTITION,
  readCounts,
  total,
  underLoad,
  writeEvents,
} from '../backup/counter.js'
import { GROUP, INPUT, Ledger, OUTPUT } from '../backup/ledger.js'
import { PartitionClient, SETTLE_MS } from '../backup/partition-client.js'
import type { ClusterPair } from './cluster-pair.js'

/** The topics from which nothing is purged. */
export const WHOLE_TOPICS = [INPUT, OUTPUT, 'stuck', 'events', 'counts', 'counter-totals-changelog']
const POLL_MS = 500
/** The longest transaction that Kafka allows by default. */
const STUCK_MS = 900_000

/** The offsets of the ledger's group, and the number of counted words. */
export interface Progress {
  readonly booked: readonly number[]
  readonly counted: number
}

/** Runs the applications on the source during `body`, which may kill the source. */
export async function runOnSource(pair: ClusterPair, body: (ledger: Ledger) => Promise<void>): Promise<void> {
  const { allAddresses, folder } = pair.source
  await pair.createTopics(`${INPUT} ${OUTPUT} stuck events counts --partitions ${PARTITIONS.length}`)
  using _counter = (await compileCounter(folder))(allAddresses)
  using client = new PartitionClient(allAddresses)
  const stuck = new TransactionalProducer(() => allAddresses.split(','), 'stuck', 2)
  await stuck.init(STUCK_MS)
  await stuck.send('stuck', 0, ['never'])
  using ledger = closing(new Ledger(allAddresses.split(',')))
  await ledger.start()
  const done = ledger.untilProgress().then(() => body(ledger))
  const load = underLoad(client, () => done)
  await Promise.race([done, load])
  if (pair.source.bootstrap !== '') await load
}

/** Waits until both applications have committed more in the source, and the target shows it. */
export async function untilProgressArrives(pair: ClusterPair, ledger: Ledger): Promise<Progress> {
  const { source, target } = pair
  const counted = total(await eventually(() => readCounts(source.bootstrap), SETTLE_MS)) + 1
  await ledger.untilProgress()
  const booked = [...ledger.committed]
  await pair.untilMirrored(async () => {
    for (const [partition, offset] of booked.entries()) {
      const found = await committedOffset(() => target.bootstrap.split(','), GROUP, INPUT, partition)
      assert.ok(found >= offset, `the group is at ${found}, and was at ${offset} in the source`)
    }
    assert.ok(total(await readCounts(target.bootstrap)) >= counted, 'no new counts have arrived')
  })
  return { booked, counted }
}

export async function untilPurgeArrives(pair: ClusterPair): Promise<void> {
  using client = new PartitionClient(pair.target.allAddresses)
  await pair.untilMirrored(async () => assert.ok((await client.offset(REPARTITION, 0, 'start')) > 0))
}

/** Checks the promoted target, which must have at least the progress `before`, and runs the applications on it. */
export async function continueOnTarget(pair: ClusterPair, before: Progress): Promise<void> {
  const { allAddresses, folder } = pair.target
  const addresses = allAddresses.split(',')
  using client = new PartitionClient(allAddresses)
  using ledger = closing(new Ledger(addresses))
  await pair.step('on each replica, transactions are whole, and match the offsets of their group', async () => {
    for (const [partition, offset] of (await ledger.expectExact()).entries()) {
      assert.ok(offset >= before.booked[partition]!, 'a commit was taken back')
      assert.ok(offset <= (await client.offset(INPUT, partition, 'end')), 'the group is beyond the records')
    }
    for (const replica of addresses) await eventually(() => ledger.expectExact(replica), SETTLE_MS)
    assert.ok(total(await readCounts(allAddresses)) >= before.counted, 'a count was taken back')
  })
  using _counter = (await compileCounter(folder))(allAddresses)
  await pair.check('the old transactional ids continue, and process each record once', async () => {
    await ledger.start()
    await ledger.untilProgress()
    await ledger.stop()
    await eventually(async () => assert.deepEqual(await ledger.expectExact(), ledger.committed), SETTLE_MS)
  })
  await pair.check('a transaction that was open does not hold back later records', async () => {
    assert.equal(await ledger.produce('stuck', 0, [{ key: null, value: Buffer.from('later') }]), 2)
    assert.deepEqual(await ledger.values('stuck', 0), ['later'])
  })
  await pair.check('Kafka Streams continues without local state, and counts each event that arrived once', () =>
    expectExactCounts(client, allAddresses),
  )
}

/** The new events come after all old ones, and have every word, so they reveal each wrong total in the changelog. */
async function expectExactCounts(client: PartitionClient, bootstrap: string): Promise<void> {
  const expected: Counts = {}
  for (const partition of PARTITIONS) {
    const end = await client.offset('events', partition, 'end')
    await writeEvents(client, partition, end, end + 200)
    for (const event of await readCommitted(() => bootstrap.split(','), 'events', partition)) {
      expected[event.trim()] = (expected[event.trim()] ?? 0) + 1
    }
  }
  await eventually(async () => assert.deepEqual(await readCounts(bootstrap), expected), SETTLE_MS, POLL_MS)
}

/** A topic is deleted while librdkafka writes transactions, and is restored into the three running nodes. */

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { baseOffset, isControl, recordsCount } from '#protocol/records/batch.js'
import { DATA } from '#src/tools/backup/format/keys.js'
import { findBackup, readManifest } from '#src/tools/backup/format/manifest.js'
import type { SavedPartition } from '#src/tools/transfer/saved.js'
import { Program } from '../../harness/program.js'
import { committedOffset, readCommitted } from '../../support/transactional-producer.js'
import { eventually } from '../../support/wait.js'
import { compatDirectory } from '../broker.js'
import { confluentPython } from '../suites/confluent.js'
import type { Drill } from './drill.js'
import { PartitionClient, SETTLE_MS } from './partition-client.js'

const PARTITIONS = [0, 1, 2]
const START_OFFSET = 3
const GROUP_OFFSET = 7

type Log = ReadonlyMap<number, Buffer>

/** The long form adds clients that create the topic again, a killed restore, and a killed node. */
export async function deletedTopic(drill: Drill, isLong: boolean): Promise<void> {
  const { cluster, proxy } = drill
  const python = await confluentPython()
  const url = drill.url('backups')
  const addresses = () => cluster.allAddresses.split(',')
  const options = {
    'log.cleaner.backoff.ms': '100',
    'auto.create.topics.enable': String(isLong),
    'num.partitions': '3',
    'offsets.topic.num.partitions': '3',
    'transaction.state.log.num.partitions': '3',
  }
  for (const node of cluster.nodes) node.configure(options)
  await cluster.startAll()
  await drill.createTopics('orders -c cleanup.policy=compact,delete -c segment.ms=300 -c min.cleanable.dirty.ratio=0')
  await drill.createTopics('others')
  using client = new PartitionClient(cluster.allAddresses)
  using orders = startLoad(python, drill, 'orders')
  using others = startLoad(python, drill, 'others')
  let original: Log[] = []
  await drill.step('a compacted topic with transactions, a start offset and a group is saved under load', async () => {
    await Promise.all([orders.untilProgress(), others.untilProgress()])
    original = await saveOrders(drill, client, url)
  })
  await drill.step('it is deleted, and restored while the producers run', async () => {
    await drill.ottla('topics delete orders --yes')
    // The check of retention would read records before the topic exists, but the proxy holds them back until then.
    const flags = '--topics orders --allow-expiry --yes'
    const command = `restore ${drill.url('backups', proxy.port)} -b ${cluster.allAddresses} ${flags}`
    if (isLong) return restoreWithMishaps(drill, url, command, orders.untilRefused)
    const refused = orders.untilRefused()
    proxy.holds = path => (path.includes(DATA) ? refused : null)
    await Promise.all([refused, drill.ottla(command)])
  })
  await drill.step('the old producer commits again, without a restart', async () => {
    await orders.untilProgress()
    await Promise.all([orders.stop(), others.stop()])
  })
  const store = drill.server.open(url)
  const first = await findBackup(store, ({ id }) => id.startsWith('1-'))
  const { topics } = await readManifest(store, first!).finally(() => store.close())
  const { partitions } = topics.find(({ name }) => name === 'orders')!
  await drill.check('offsets, timestamps and bytes equal the original, and the group has its offsets', async () => {
    for (const [at, restored] of (await readLogs(client)).entries()) {
      expectSameBatches(restored, original[at]!, partitions[at]!)
      assert.equal(await client.offset('orders', at, 'start'), START_OFFSET)
      assert.equal(await committedOffset(addresses, 'billing', 'orders', at), GROUP_OFFSET)
    }
  })
  await drill.check('each replica has whole transactions, and the other topic has all of its own', async () => {
    const read = (topic: string, replica: string, from: number) =>
      Promise.all(PARTITIONS.map(async at => (await readCommitted(addresses, topic, at, replica, from)).map(Number)))
    for (const replica of addresses()) {
      await eventually(async () => {
        assert.deepEqual(
          await read('others', replica, 0),
          PARTITIONS.map(() => others.committed),
        )
        expectWholeTransactions(await read('orders', replica, START_OFFSET), orders.committed)
      }, SETTLE_MS)
    }
    if (!isLong) assert.deepEqual(others.errors, [])
  })
  await drill.check('verify --against finds only added records', async () => {
    const { comparison } = JSON.parse(await drill.ottla(`backup verify ${url} --backup 1 --against --json`))
    const unexpected = comparison.changed.filter((text: string) => !/: the cluster has added|and restored/.test(text))
    assert.deepEqual([unexpected, comparison.unchecked], [[], []])
  })
  if (!isLong) return
  await drill.check('the next backup matches the cluster', async () => {
    await drill.ottla(`backup ${url}`)
    await drill.ottla(`backup verify ${url} --against --strict`)
  })
}

function startLoad(python: string, { cluster }: Drill, topic: string) {
  const committed: number[] = []
  const errors: string[] = []
  const refusingPartitions = new Set<number>()
  const script = join(compatDirectory, 'clients', 'confluent', 'keyed_transactions.py')
  const program = new Program(`backup-${topic}`, [python, '-B', script, cluster.allAddresses, topic], {
    onLine: line => {
      const event: { committed: number } | { error: string } | { refusedBy: number } = JSON.parse(line)
      if ('error' in event) errors.push(event.error)
      else if ('refusedBy' in event) refusingPartitions.add(event.refusedBy)
      else committed.push(event.committed)
    },
  })
  return {
    committed,
    errors,
    async untilProgress() {
      const wanted = committed.length + 8
      await eventually(
        async () => assert.ok(committed.length >= wanted || !program.isRunning, errors.at(-1)),
        SETTLE_MS,
      )
      program.assertRunning()
    },
    /**
     * The restore must not end before this. If a marker is a producer's first batch in a new topic, the log expects
     * sequence 0 next, as Kafka's does. librdkafka survives that only in partitions where one of its writes has failed.
     */
    untilRefused: () => eventually(async () => assert.deepEqual(refusingPartitions, new Set(PARTITIONS)), SETTLE_MS),
    async stop() {
      program.endInput()
      assert.equal(await program.ended(SETTLE_MS), 0, `see ${program.logFile}`)
    },
    [Symbol.dispose]: () => program.kill(),
  }
}

/** Makes the backup, and resolves with the topic's batches after it. */
async function saveOrders(drill: Drill, client: PartitionClient, url: string): Promise<Log[]> {
  await drill.ottla(`topics truncate orders --before ${START_OFFSET} --yes`)
  const hasGap = (log: Log) => Math.max(...log.keys()) - START_OFFSET >= log.size
  await eventually(async () => assert.ok((await readLogs(client)).every(hasGap), 'nothing is compacted'), SETTLE_MS)
  // Stop the compaction, so that the original and the restored batches can be compared one by one.
  await drill.ottla('configs set --topic orders min.compaction.lag.ms=1d segment.ms=1d --yes')
  await drill.ottla(`groups reset-offsets billing --topic orders --to ${GROUP_OFFSET} --yes`)
  await drill.ottla(`backup ${url}`)
  return readLogs(client)
}

async function restoreWithMishaps(
  drill: Drill,
  url: string,
  command: string,
  untilRefused: () => Promise<void>,
): Promise<void> {
  await eventually(() => drill.ottla('topics describe orders'), SETTLE_MS)
  await drill.ottla(`backup ${url}`)
  assert.match((await drill.attempt(command)).stderr, /created again.*--backup 1-.*--wait-for-delete/)
  const deletions: Promise<unknown>[] = []
  let kill = () => {}
  const killed = drill.attempt(`${command} --backup 1 --wait-for-delete --throttle 1KiB`, {
    onStart: child => (kill = () => child.kill('SIGKILL')),
    onErrorLine: line => line.startsWith('Waiting') && deletions.push(drill.attempt('topics delete orders --yes')),
  })
  await eventually(
    async () => assert.ok((await drill.options('--topic orders'))['ottla.copy.writer']),
    SETTLE_MS,
  ).finally(() => kill())
  await Promise.all([killed, ...deletions, untilRefused()])
  drill.note(`deletions until the restore had the name: ${deletions.length}`)
  const { stdout, stderr, code } = await drill.attempt(`backup ${url}`)
  assert.match(`${code} ${stdout}${stderr}`, /^0 .*its restore has not finished/s)
  const node = drill.cluster.node(2)
  let crash: Promise<void> | undefined
  const onLine = () => (crash ??= node.kill())
  assert.match(await drill.ottla(`${command} --throttle 4KiB`, { onLine }), /^Backup 1-/)
  await crash
  await node.start()
}

/** Reads the batches that have records, by their offsets. */
function readLogs(client: PartitionClient): Promise<Log[]> {
  return Promise.all(
    PARTITIONS.map(async partition => {
      const log = new Map<number, Buffer>()
      const end = await client.offset('orders', partition, 'end')
      for await (const batch of client.batches('orders', partition, START_OFFSET)) {
        if (baseOffset(batch, 0) >= end) break
        if (recordsCount(batch, 0) > 0) log.set(baseOffset(batch, 0), batch)
      }
      return log
    }),
  )
}

function expectSameBatches(restored: Log, original: Log, { endOffset, lateCommits }: SavedPartition): void {
  // A copy has its own leader epoch and checksum, and other high bits in the producer id.
  const mask = (batch: Buffer) => Buffer.from(batch).fill(0, 12, 16).fill(0, 17, 21).fill(0, 43, 46).toString('hex')
  // A new leader may put a marker into a gap.
  const isCompared = ([offset, batch]: [number, Buffer]) =>
    offset < endOffset && !lateCommits.includes(offset) && (original.has(offset) || !isControl(batch, 0))
  const list = (log: Log) => [...log].filter(isCompared).map(([, batch]) => mask(batch))
  assert.ok(list(original).length > 10)
  assert.deepEqual(list(restored), list(original))
}

function expectWholeTransactions(partitions: readonly (readonly number[])[], committed: readonly number[]): void {
  assert.deepEqual(
    partitions.flat().filter(number => !committed.includes(number)),
    [],
  )
  // The compacted part of a partition has one record for each of the five keys. After it, the partitions must agree.
  const from = Math.max(...partitions.map(numbers => numbers[4]!))
  const tails = partitions.map(numbers => numbers.filter(number => number >= from))
  assert.deepEqual(
    tails,
    PARTITIONS.map(() => tails[0]),
  )
  assert.equal(tails[0]!.at(-1), committed.at(-1))
}

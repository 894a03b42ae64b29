/** A single node has no replica to repair from. It must serve all valid batches, whatever its other files say. */
import assert from 'node:assert/strict'
import { cpSync, readFileSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { check, type SuiteContext } from '../../harness/checks.js'
import { committedOffset } from '../../support/transactional-producer.js'
import { commitOffset, consume, OFFSETS } from './client.js'
import { Cluster, type Target, VICTIM } from './cluster.js'
import { filesContaining, logBytes, readSegments } from './disk.js'
import { deleteOldestSegments, flipBit, overwrite } from './faults.js'
import { SMALL_SEGMENTS, TopicLedger, untilAllPass } from './ledger.js'
import { Table } from './table.js'

const MANIFEST = 'integrity-checkpoint'
const GROUP = 'billing'
const COMMITTED_OFFSET = 123
const DAY_MS = 86_400_000
const POSTPONED = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0, 'min.compaction.lag.ms': DAY_MS }

/** A slow copy of a running node, during which a compaction has ended. */
interface Copy {
  readonly name: string
  readonly isLong?: boolean
  /** Chooses the files of a partition that were copied before the compaction. */
  readonly oldFiles: (folder: string) => string[]
}

const COPIES: readonly Copy[] = [
  { name: 'a copy has a manifest that is older than its segments', oldFiles: folder => [join(folder, MANIFEST)] },
  { name: 'a copy has a manifest that is newer than its segments', oldFiles: folder => segmentFiles(folder, Infinity) },
  {
    name: 'a copy has segments from before and after a compaction',
    oldFiles: folder => segmentFiles(folder, 2),
    isLong: true,
  },
]
const SCENARIOS = [
  { name: 'the oldest segments of a single node are deleted', run: deleteOldest },
  { name: 'a sector of the active segment of a stopped single node becomes zeros', run: zeroSector },
  { name: 'a replaced offset commit of a single node has two wrong bits', run: damageOldCommit },
  { name: 'a copy has a merged segment, and the segments that it has replaced', run: restoreReplaced, isLong: true },
]

export async function damageSingleNode(context: SuiteContext, target: Target, isLong: boolean): Promise<void> {
  const isChosen = (one: Pick<Copy, 'name' | 'isLong'>) => one.name.includes(context.match) && (isLong || !one.isLong)
  const [copies, scenarios] = [COPIES.filter(isChosen), SCENARIOS.filter(isChosen)]
  if (copies.length + scenarios.length === 0) return
  const options = { 'log.cleaner.backoff.ms': '100', 'log.flush.offset.checkpoint.interval.ms': '250' }
  const cluster = await Cluster.start(context, 'single', target, { options, nodeCount: 1 })
  if (copies.length > 0) {
    const table = await copyAroundCompaction(cluster)
    for (const copy of copies) await check(context, copy.name, () => startFromCopy(table, copy))
  }
  for (const { name, run } of scenarios) await check(context, name, () => run(cluster))
}

/** Returns the logs and indexes of the first `count` segments. */
function segmentFiles(folder: string, count: number): string[] {
  const segments = readSegments(folder).slice(0, count)
  return segments.flatMap(({ stem }) => ['.log', '.index', '.timeindex'].map(extension => stem + extension))
}

/** Copies two partitions into the folder `before`, compacts them, and copies the whole node into `after`. */
async function copyAroundCompaction(cluster: Cluster): Promise<Table> {
  const { site } = cluster
  const table = new Table(cluster, 'accounts')
  await cluster.createTopics([table.topic], VICTIM, { ...POSTPONED, ...SMALL_SEGMENTS })
  await cluster.createTopics([OFFSETS], VICTIM, { ...POSTPONED, 'internal.segment.bytes': 1024 })
  await table.churn(2000)
  await commitOffset(cluster, GROUP, table.topic, COMMITTED_OFFSET)
  for (let offset = 0; offset < 40; offset++) {
    await commitOffset(cluster, offset % 2 === 0 ? 'busy' : `idle-${offset}`, table.topic, offset)
  }

  for (const topic of [table.topic, OFFSETS]) {
    const folder = cluster.folder(topic)
    const lastClosedBytes = () => readSegments(folder).at(-2)!.size
    const bytesBefore = lastClosedBytes()
    await untilListed(cluster, folder)
    await cluster.eventually(() => cpSync(folder, join(site.folder, 'before', topic), { recursive: true }))
    await cluster.configure(topic, { 'min.compaction.lag.ms': 0 })
    await cluster.eventually(() => assert(lastClosedBytes() < bytesBefore, `${topic} is not compacted`))
    await untilListed(cluster, folder)
  }
  await site.kill()
  cpSync(site.node(VICTIM).data, join(site.folder, 'after'), { recursive: true })
  return table
}

/** Waits until the manifest has the current sizes of all closed segments. */
async function untilListed(cluster: Cluster, folder: string): Promise<void> {
  if (cluster.target.kafka !== null) return
  await cluster.eventually(() => {
    const manifest = readFileSync(join(folder, MANIFEST), 'utf8')
    for (const { baseOffset, size } of readSegments(folder).slice(0, -1)) {
      assert(manifest.includes(`[${baseOffset},${size},`), `the manifest lacks segment ${baseOffset}: ${manifest}`)
    }
  })
}

async function startFromCopy(table: Table, { oldFiles }: Copy): Promise<void> {
  const { cluster } = table
  const { site } = cluster
  const { data, address } = site.node(VICTIM)
  await site.kill()
  rmSync(data, { recursive: true })
  cpSync(join(site.folder, 'after'), data, { recursive: true })
  for (const topic of [table.topic, OFFSETS]) {
    const files = oldFiles(join(site.folder, 'before', topic))
    for (const file of files) cpSync(file, join(cluster.folder(topic), basename(file)))
  }
  await site.start()

  const checks = [
    async () => table.compare(await consume(address, table.topic)),
    async () => assert.equal(await committedOffset(cluster.addresses, GROUP, table.topic, 0), COMMITTED_OFFSET),
  ]
  await untilAllPass(cluster, checks)
  // Neither a scrub nor giving up may drop a valid batch.
  await site.ottla('cluster scrub')
  await site.attempt(`cluster give-up-damaged --topic ${OFFSETS} --partition 0 --yes`)
  await untilAllPass(cluster, checks)
  assert.notDeepEqual(filesContaining(cluster.folder(OFFSETS), GROUP), [], 'the committed offset is not on the disk')
  await commitOffset(cluster, GROUP, table.topic, COMMITTED_OFFSET + 1)
}

/** A second run of rsync without `--delete` leaves such a copy. */
async function restoreReplaced(cluster: Cluster): Promise<void> {
  const { site } = cluster
  const table = new Table(cluster, 'merged')
  const { topic } = table
  const [folder, before] = [cluster.folder(topic), join(site.folder, 'before', topic)]
  await cluster.createTopics([topic], VICTIM, { ...POSTPONED, ...SMALL_SEGMENTS })
  await table.churn(2000)
  await cluster.eventually(() => cpSync(folder, before, { recursive: true }))
  await cluster.configure(topic, { 'min.compaction.lag.ms': 0, 'internal.segment.bytes': 1_000_000 })
  await cluster.eventually(() => assert.equal(readSegments(folder).length, 2))
  await untilListed(cluster, folder)
  await cluster.whileStopped([VICTIM], () => cpSync(before, folder, { recursive: true, force: false }))

  const read = async () => table.compare(await consume(site.node(VICTIM).address, topic))
  await cluster.eventually(read)
  await site.ottla(`cluster scrub --topic ${topic}`)
  await cluster.eventually(read)
}

async function zeroSector(cluster: Cluster): Promise<void> {
  const ledger = new TopicLedger(cluster, 'sectors')
  const { topic, folder } = ledger
  await cluster.createTopics([topic], VICTIM, SMALL_SEGMENTS)
  await ledger.write(200, undefined, Date.now() - 2 * DAY_MS)
  await cluster.whileStopped([VICTIM], () => overwrite(`${readSegments(folder)[0]!.stem}.log`, 4096, Buffer.alloc(512)))
  await cluster.site.attempt(`cluster scrub --topic ${topic}`)
  await ledger.write(1000, undefined, Date.now() - 2 * DAY_MS)

  await cluster.configure(topic, { 'retention.ms': DAY_MS })
  await cluster.eventually(() => assert.equal(logBytes(folder), 0, 'the expired records are still on the disk'))
}

/** Nothing tells which group a damaged commit belongs to, so an operator must decide. */
async function damageOldCommit(cluster: Cluster): Promise<void> {
  const { site } = cluster
  const [topic, group] = ['commits', 'damaged-commit']
  await cluster.createTopics([topic], VICTIM, {})
  await cluster.describe([OFFSETS]).catch(() => cluster.createTopics([OFFSETS], VICTIM, POSTPONED))
  await cluster.configure(OFFSETS, POSTPONED)
  for (const offset of [1, 2]) await commitOffset(cluster, group, topic, offset)
  await site.stop(VICTIM)
  const file = join(cluster.folder(OFFSETS), filesContaining(cluster.folder(OFFSETS), group)[0]!)
  flipBit(file, readFileSync(file).indexOf(group), 3)
  await site.start(VICTIM)

  const command = `ottla cluster give-up-damaged --topic ${OFFSETS} --partition 0`
  await cluster.eventually(() => assert(site.node(VICTIM).output.includes(command), 'the log names no command'))
  assert((await site.attempt('doctor')).stdout.includes(command), 'the doctor names no command')
  await site.ottla(`${command.replace('ottla ', '')} --yes`)
  await cluster.eventually(async () => assert.equal(await committedOffset(cluster.addresses, group, topic, 0), 2))
}

async function deleteOldest(cluster: Cluster): Promise<void> {
  const ledger = new TopicLedger(cluster, 'clicks')
  const { topic, folder } = ledger
  await cluster.createTopics([topic], VICTIM, SMALL_SEGMENTS)
  await ledger.write(1960, undefined, Date.now() - 2 * DAY_MS)
  await cluster.whileStopped([VICTIM], () => {
    ledger.deletedCount = deleteOldestSegments(folder, 2)
  })
  await ledger.expectCommandOutput()

  // An empty segment with today's date in place of the deleted ones would keep these records from expiring.
  await cluster.configure(topic, { 'retention.ms': DAY_MS })
  await cluster.eventually(() => assert.equal(logBytes(folder), 0, 'the expired records are still on the disk'))
}

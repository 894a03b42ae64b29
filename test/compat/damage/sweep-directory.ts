/** Applies each kind of damage to each file of the log directory and the metadata log. Each case restarts the node. */

import assert from 'node:assert/strict'
import { existsSync, readFileSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { check, inParallel, part, type SuiteContext } from '../../harness/checks.js'
import { askAddress } from '../../support/cluster-client.js'
import { until } from '../../support/wait.js'
import { exited } from '../mistakes/site.js'
import { QUICK_COMPACTION } from './away.js'
import { leaderAddress, newRecord, produce, untilRetentionCheck } from './client.js'
import { Cluster, IDS, METADATA, type Target, VICTIM } from './cluster.js'
import { filesOf } from './disk.js'
import { SMALL_SEGMENTS, TopicLedger, untilAllPass } from './ledger.js'
import { checkMetadataLogs } from './metadata.js'
import {
  applyDamage,
  DAMAGES,
  type Damage,
  type DamagedFile,
  NAME_DAMAGES,
  OutcomeTable,
  outcomeOf,
  WITHOUT_SIBLING,
} from './sweep.js'

type Situation = 'stopped' | 'running' | 'running leader' | 'running follower'

interface FileKind {
  readonly name: string
  /** Finds the files of this kind in the log directory `data`. All of them are damaged at once. */
  readonly find: (data: string) => DamagedFile[]
  readonly situations?: readonly Situation[]
  readonly damages?: readonly Damage[]
  /**
   * If true, the node may refuse to start, provided that its error names the file.
   * An operator then replaces the disk.
   */
  readonly mayNeedPerson?: boolean
  /** If true, a running node may exit with an error, provided that its next start repairs the damage. */
  readonly mayStop?: boolean
}

/**
 * The situations in which metadata files are damaged. "Leader" means the active controller. There is no stopped leader,
 * because a controller resigns when it stops.
 */
const QUORUM_SITUATIONS: readonly Situation[] = ['stopped', 'running leader', 'running follower']
const OPTIONS = {
  'log.cleaner.backoff.ms': '100',
  'log.flush.offset.checkpoint.interval.ms': '200',
  'log.flush.start.offset.checkpoint.interval.ms': '200',
  'replica.high.watermark.checkpoint.interval.ms': '200',
  'internal.metadata.log.segment.bytes': '4096',
  'metadata.log.max.record.bytes.between.snapshots': '3000',
  'metadata.max.idle.interval.ms': '100',
}

const PLAN = { options: OPTIONS, scrubIntervals: Object.fromEntries(IDS.map(id => [id, 1000])) }

/**
 * Describes a checkpoint file.
 * The bit flip hits the offset of topic `led`, or the last line if `led` is not listed.
 */
function checkpoint(name: string, siblingName: string): FileKind {
  const find = (data: string): DamagedFile[] => {
    const path = join(data, name)
    const line = readFileSync(path, 'latin1').indexOf('\nled 0 ')
    return [{ path, sibling: join(data, siblingName), ...(line < 0 ? {} : { position: line + '\nled 0 '.length }) }]
  }
  return { name: `\`${name}\``, find }
}

/** Finds a letter of `directory.id` that is still a letter after the bit flip, so that the id remains valid. */
function findDirectoryId(data: string): DamagedFile[] {
  const path = join(data, 'meta.properties')
  return [{ path, position: readFileSync(path, 'latin1').search(/(?<=directory\.id=.*)[h-wH-W]/) }]
}

function uniqueFile(name: string, more: Partial<FileKind> = {}): FileKind {
  return { name: `\`${name}\``, find: data => [{ path: join(data, name) }], damages: WITHOUT_SIBLING, ...more }
}

/**
 * Describes a file of the metadata log.
 * `index` selects among the files with this ending; omit it if there is only one.
 */
function metadataFile(name: string, ending: string, index?: number): FileKind {
  const find = (data: string) => {
    const files = filesOf(join(data, `${METADATA}-0`), ending)
    return [{ path: files.at(index ?? 0)!, sibling: files.at((index ?? 0) - 1) }]
  }
  const damages = index === undefined ? WITHOUT_SIBLING : DAMAGES
  return { name: `metadata log: ${name}`, find, situations: QUORUM_SITUATIONS, damages }
}

const FILES: readonly FileKind[] = [
  checkpoint('recovery-point-offset-checkpoint', 'cleaner-offset-checkpoint'),
  checkpoint('replication-offset-checkpoint', 'cleaner-offset-checkpoint'),
  checkpoint('log-start-offset-checkpoint', 'replication-offset-checkpoint'),
  checkpoint('cleaner-offset-checkpoint', 'replication-offset-checkpoint'),
  { name: 'their `.crc`', find: data => filesOf(data, '.crc').map(path => ({ path })), damages: NAME_DAMAGES },
  uniqueFile('.kafka_cleanshutdown', { situations: ['stopped'] }),
  uniqueFile('meta.properties', { mayNeedPerson: true }),
  { name: 'its `directory.id`', find: findDirectoryId, damages: ['flipped bit'], mayNeedPerson: true },
  metadataFile('closed `.log`', '.log', -2),
  { ...metadataFile('active `.log`', '.log', -1), mayStop: true },
  metadataFile('`.timeindex`', '.timeindex', -2),
  metadataFile('newest snapshot', '.checkpoint', -1),
  metadataFile('`leader-epoch-checkpoint`', 'leader-epoch-checkpoint'),
  metadataFile('`quorum-state`', 'quorum-state'),
  metadataFile('`quorum-synced`', 'quorum-synced'),
]

interface Case {
  readonly name: string
  readonly file: FileKind
  readonly damage: Damage
  readonly situation: Situation
}

export async function sweepDirectory(context: SuiteContext, target: Target): Promise<void> {
  const table = new OutcomeTable(FILES.map(({ name }) => name))
  await inParallel(FILES, 3, async file => {
    const waiting = (file.situations ?? ['stopped', 'running'])
      .flatMap(situation =>
        (file.damages ?? DAMAGES).map(damage => ({
          name: `${file.name}, ${damage}, ${situation}`,
          file,
          damage,
          situation,
        })),
      )
      .filter(({ name }) => name.includes(context.match))
    while (waiting.length > 0) await part(context, '', own => sweepUntilFailure(own, target, waiting, table))
  })
  table.print()
}

/** Runs the cases in `waiting` on one cluster. Stops at the first failure, which may have left the cluster broken. */
async function sweepUntilFailure(context: SuiteContext, target: Target, waiting: Case[], table: OutcomeTable) {
  let next = waiting.shift()
  const cluster = await Cluster.start(context, `directory ${next!.name}`.replace(/[^a-z]+/g, '-'), target, PLAN)
  const ledgers = await prepare(cluster)
  while (next !== undefined) {
    const one = next
    next = undefined
    await check(context, one.name, async () => {
      const outcome = await table.record(one.file.name, one.damage, one.situation, () => survive(cluster, ledgers, one))
      next = waiting.shift()
      return outcome
    })
  }
}

/** Writes data until each checkpoint file has an entry, and the metadata log has several segments and snapshots. */
async function prepare(cluster: Cluster): Promise<TopicLedger[]> {
  const ledgers = [new TopicLedger(cluster, 'led'), new TopicLedger(cluster, 'followed')]
  for (const ledger of ledgers) {
    await cluster.createTopics([ledger.topic], VICTIM, SMALL_SEGMENTS)
    await ledger.write(2000)
    ledger.deletedCount = 30
    const topics = [{ name: ledger.topic, partitions: [{ partitionIndex: 0, offset: ledger.deletedCount }] }]
    await askAddress(await leaderAddress(cluster, ledger.topic), DeleteRecords, { topics, timeoutMs: 30_000 })
  }
  await cluster.createTopics(['compacted'], VICTIM, QUICK_COMPACTION)
  await cluster.eventually(async () => {
    await produce(cluster, 'compacted', [[newRecord('key', 'value')]])
    assert.match(readFileSync(join(cluster.site.node(VICTIM).data, 'cleaner-offset-checkpoint'), 'utf8'), /compacted/)
  })
  return ledgers
}

async function survive(cluster: Cluster, ledgers: readonly TopicLedger[], one: Case): Promise<string> {
  const { site } = cluster
  const node = site.node(await chooseNode(cluster, one.situation))
  await cluster.lead(['led'], node.id)
  await cluster.lead(['followed'], IDS.find(id => id !== node.id)!)
  await cluster.eventually(() => assertHasMetadataFiles(cluster, node.id), 60_000)
  await Promise.all(ledgers.map(ledger => ledger.write(20)))

  if (one.situation === 'stopped') await site.stop(node.id)
  const known = node.output.length
  // A running node may have just begun a segment, which has no bytes to damage yet.
  const isWritten = ({ path }: DamagedFile) => !path.endsWith('.log') || statSync(path).size > 0
  const files = await until(
    () => one.file.find(node.data),
    found => found.every(isWritten),
  )
  assert(files.length > 0, 'there is no such file')
  for (const file of files) applyDamage(one.damage, file)
  if (one.situation !== 'stopped') {
    // A node exits if it finds damage in a metadata batch that it has not applied yet.
    const hasGivenUp = () => !node.isRunning && one.file.mayStop === true
    await untilAllPass(cluster, [() => hasGivenUp() || checkMetadataLogs(cluster), () => cluster.assertInSync(null)])
    await site.stop(node.id)
  }
  const hasFailed = (await exited(node)) !== 0
  assert(!hasFailed || one.file.mayStop, 'the node has failed')

  const refusal = await site.start(node.id).catch((error: Error) => error)
  if (refusal !== undefined) {
    if (!one.file.mayNeedPerson) throw refusal
    assert(node.output.includes(basename(files[0]!.path), known), `the refusal names no file: ${refusal.message}`)
    node.wipe()
    await site.start(node.id)
  }

  await cluster.lead(['led', 'followed'], node.id)
  await untilRetentionCheck(cluster, node.id)
  await Promise.all(ledgers.map(ledger => ledger.untilIntact()))
  await untilAllPass(cluster, [() => checkMetadataLogs(cluster), () => cluster.assertInSync(null)])
  // The next case may damage another voter. If this one still abstained then, the quorum would have no majority.
  const abstains = join(cluster.folder(METADATA, node.id), 'quorum-abstains')
  await cluster.eventually(() => assert(!existsSync(abstains), 'the node still abstains from voting'))
  if (refusal !== undefined) return 'needs a person'
  return `${hasFailed ? 'stops, then ' : ''}${outcomeOf(cluster.warnings(node.id, known))}`
}

async function chooseNode(cluster: Cluster, situation: Situation): Promise<number> {
  if (situation === 'stopped' || situation === 'running') return VICTIM
  const controller = await cluster.activeController()
  return situation === 'running leader' ? controller : IDS.find(id => id !== controller)!
}

/**
 * Throws unless the metadata log has several segments and snapshots. If the previous case has replaced the log, no-op
 * records need some time to fill it again.
 */
function assertHasMetadataFiles(cluster: Cluster, id: number): void {
  const folder = cluster.folder(METADATA, id)
  assert(filesOf(folder, '.log').length >= 3 && filesOf(folder, '.checkpoint').length >= 2, 'the metadata log is short')
}

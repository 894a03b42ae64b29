/**
 * Applies each kind of damage to each file of a partition.
 * Each case has its own topic, so many can share a restart.
 */
import { statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { check, inParallel, part, type SuiteContext } from '../../harness/checks.js'
import { TRANSACTIONS, untilRetentionCheck } from './client.js'
import { Cluster, HEALTHY, type Target, VICTIM } from './cluster.js'
import { filesOf } from './disk.js'
import { newProducer, TopicLedger } from './ledger.js'
import { applyDamage, DAMAGES, type Damage, NAME_DAMAGES, OutcomeTable, outcomeOf } from './sweep.js'

interface FileKind {
  readonly name: string
  readonly ending: string
  /**
   * Selects among the files with this ending. It is absent if a partition has only one such file. The damage 'swapped'
   * then uses the same file of another partition.
   */
  readonly index?: number
  readonly damages?: readonly Damage[]
}

const SEGMENTS = { first: 0, middle: 2, active: -1 }
const FILES: readonly FileKind[] = [
  ...['.log', '.index', '.timeindex', '.txnindex'].flatMap(ending =>
    Object.entries(SEGMENTS).map(([place, index]) => ({ name: `${place} \`${ending}\``, ending, index })),
  ),
  { name: 'older `.snapshot`', ending: '.snapshot', index: 0 },
  { name: 'newest `.snapshot`', ending: '.snapshot', index: -1 },
  { name: '`leader-epoch-checkpoint`', ending: 'leader-epoch-checkpoint' },
  { name: 'its `.crc`', ending: '.crc', damages: NAME_DAMAGES },
  { name: '`integrity-checkpoint`', ending: 'integrity-checkpoint' },
  { name: '`partition.metadata`', ending: 'partition.metadata' },
]

/** With these topic configs, each segment holds five batches and an aborted transaction. */
const CONFIGS = { 'internal.segment.bytes': 12_000, 'index.interval.bytes': 1000 }
const SEGMENT_RECORDS = 100
const SEGMENT_COUNT = 5

interface Case {
  readonly name: string
  readonly file: FileKind
  readonly damage: Damage
  readonly role: 'leader' | 'follower'
  readonly state: 'running' | 'stopped'
}

interface PreparedCase extends Case {
  readonly ledger: TopicLedger
  /** The other partition for the damage 'swapped', if each partition has only one file of this kind. */
  readonly twin: TopicLedger | null
}

export async function sweepPartitions(context: SuiteContext, target: Target): Promise<void> {
  const table = new OutcomeTable(FILES.map(({ name }) => name))
  for (const state of ['stopped', 'running'] as const) {
    const cases = FILES.flatMap(file =>
      damagesOf(file, state).flatMap(damage =>
        (['leader', 'follower'] as const).map(role => {
          return { name: `${file.name}, ${damage}, ${state} ${role}`, file, damage, role, state }
        }),
      ),
    ).filter(({ name }) => name.includes(context.match))
    if (cases.length > 0) await part(context, '', own => sweep(own, target, cases, table))
  }
  table.print()
}

function damagesOf({ ending, index, damages = DAMAGES }: FileKind, state: Case['state']): readonly Damage[] {
  // A running node keeps the indexes of the active segment in memory. Their files are empty, with no bytes to damage.
  const isEmpty = state === 'running' && index === SEGMENTS.active && ['.index', '.timeindex'].includes(ending)
  return isEmpty ? ['deleted', 'swapped'] : damages
}

async function sweep(context: SuiteContext, target: Target, cases: readonly Case[], table: OutcomeTable) {
  const { state } = cases[0]!
  const cluster = await Cluster.start(context, `partitions-${state}`, target, { scrubIntervals: { [VICTIM]: 10_000 } })
  const { site } = cluster
  const prepared = await prepare(cluster, cases)
  const problems = new Map<Case, string>()
  const forEachCase = (phase: string, work: (one: PreparedCase) => unknown) =>
    inParallel(prepared, 16, async one => {
      if (problems.has(one)) return
      await (async () => work(one))().catch(error => problems.set(one, `${phase}: ${error.message ?? error}`))
    })
  const forEachLedger = (phase: string, work: (ledger: TopicLedger) => unknown) =>
    forEachCase(phase, async one => {
      for (const ledger of ledgersOf(one)) await work(ledger)
    })

  if (state === 'stopped') await site.stop(VICTIM)
  const known = site.node(VICTIM).output.length
  await forEachCase('the damage', damageFile)
  if (state === 'running') {
    await forEachLedger('before a restart', ledger => ledger.untilIntact())
    await site.stop(VICTIM)
  }
  await site.start(VICTIM)

  const topics = prepared.flatMap(ledgersOf).map(({ topic }) => topic)
  await cluster.lead(topics, VICTIM).catch(() => {})
  await forEachLedger('the election', ({ topic }) => cluster.lead([topic], VICTIM))
  await untilRetentionCheck(cluster)
  await forEachLedger('after a restart', ledger => ledger.untilIntact())
  await forEachLedger('after more records', ledger => ledger.write(20).then(() => ledger.untilIntact()))
  if (target.kafka === null)
    await check(context, `a scrub passes (${state})`, async () => void (await site.ottla('cluster scrub')))
  await site.stop()
  await forEachLedger('after the last stop', ledger => ledger.checkDisks())

  const warnings = cluster.warnings(VICTIM, known)
  for (const one of prepared) {
    const own = warnings.filter(line => JSON.stringify(line).includes(one.ledger.topic))
    const judge = async () => (problems.has(one) ? Promise.reject(problems.get(one)) : outcomeOf(own))
    await check(context, one.name, () => table.record(one.file.name, one.damage, `${state} ${one.role}`, judge))
  }
}

function ledgersOf({ ledger, twin }: PreparedCase): TopicLedger[] {
  return twin === null ? [ledger] : [ledger, twin]
}

/** Gives each topic five segments, two leader epochs, and an aborted transaction in each segment. */
async function prepare(cluster: Cluster, cases: readonly Case[]): Promise<PreparedCase[]> {
  const prepared = cases.map(one => {
    const topic = one.name.replace(/[^a-z]+/g, '-').replace(/^-/, '')
    const hasTwin = one.damage === 'swapped' && one.file.index === undefined
    return {
      ...one,
      ledger: new TopicLedger(cluster, topic),
      twin: hasTwin ? new TopicLedger(cluster, `twin-${topic}`) : null,
    }
  })
  const ledgers = prepared.flatMap(ledgersOf)
  const topicsOf = (role: Case['role']) =>
    prepared.flatMap(one => (one.role === role ? ledgersOf(one) : [])).map(({ topic }) => topic)
  await cluster.createTopics([TRANSACTIONS], HEALTHY, { 'cleanup.policy': 'compact' })
  await cluster.createTopics([...topicsOf('leader'), ...topicsOf('follower')], 3, CONFIGS)
  // Give each twin an extra record, so that swapping its files with the other partition's changes something.
  for (const { twin } of prepared) await twin?.write(1)

  const producer = await newProducer(cluster, 'aborting')
  for (let segment = 0; segment < SEGMENT_COUNT; segment++) {
    // Alternate the position of the transaction, so that the indexes of neighbouring segments differ.
    const earlierCount = segment % 2 === 0 ? 20 : 60
    await inParallel(ledgers, 16, async ledger => {
      await ledger.write(earlierCount)
      await producer.send(ledger.topic, 0, ['aborted'])
    })
    await producer.end(false)
    await producer.init()
    await inParallel(ledgers, 16, ledger => ledger.write(SEGMENT_RECORDS - earlierCount))
    if (segment !== 1) continue
    await cluster.lead(topicsOf('leader'), VICTIM)
    await cluster.lead(topicsOf('follower'), HEALTHY)
  }
  for (const ledger of ledgers) await cluster.eventually(() => ledger.checkDisks())
  return prepared
}

function damageFile({ file: { ending, index }, damage, ledger, twin }: PreparedCase): void {
  const files = filesOf(ledger.folder, ending)
  const path = files.at(index ?? 0)
  if (path === undefined) throw new Error(`${ledger.folder} has no such file`)
  const sibling = twin === null ? files.at(index === -1 ? -2 : index! + 1) : join(twin.folder, basename(path))
  // In an offset index, damage the last entry, so that it points into the middle of a batch.
  applyDamage(damage, { path, sibling, ...(ending === '.index' ? { position: statSync(path).size - 2 } : {}) })
}

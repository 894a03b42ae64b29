/**
 * The mirror and MirrorMaker 2 each follow their own topic, and keep running, so neither pays for its start. They take
 * turns: a producer writes a round at full speed, and the copier's CPU time counts until the target has all of it.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { kafkaClasspath } from '../../compat/java.js'
import type { Version } from '../../releases/builds.js'
import { turns } from '../alternate.js'
import { OTTLA_NODE, readPeakMib } from '../brokers.js'
import { describeRounds, publish } from '../page.js'
import { Figures, formatTable, printRows, type Row, row } from '../table.js'
import { runLoad } from '../works.js'
import { type Child, Setup } from './setup.js'

const [OURS, THEIRS] = ['Ottla', 'MirrorMaker 2']
const PER_CPU = { name: 'per CPU second', unit: 'MiB' }
const MEMORY = { name: 'peak memory', unit: 'MiB' }
const TRANSACTIONS = ['transactions', '--producers', '4', '--batches', '32']
/** The load generator fits 15 records into a batch. */
const TRANSACTION_RECORDS = 32 * 15

interface CopyPlan {
  readonly load: string
  readonly mib: number
  readonly rounds: number
  readonly warmSeconds: number
  /** Another version of Ottla, whose mirror takes the place of MirrorMaker. */
  readonly other: Version | null
}

interface CopyWork {
  readonly name: string
  readonly isTransactional?: boolean
}

interface Copier {
  readonly name: string
  readonly topic: string
  readonly copy: string
  readonly child: Child
}

const WORKS: readonly CopyWork[] = [
  { name: 'records of 1 KiB' },
  { name: 'records of 1 KiB in transactions', isTransactional: true },
]

export async function measureCopies(plan: CopyPlan): Promise<void> {
  const rows: Row[] = []
  const theirs = plan.other?.name ?? THEIRS
  for (const work of WORKS) rows.push(...printRows(await compare(plan, work), OURS, theirs))
  const method = `${describeRounds(plan.rounds)} of ${plan.mib} MiB, after ${plan.warmSeconds} s of warm-up for each`
  publish(null, formatTable(rows, OURS, theirs), method)
}

async function compare(plan: CopyPlan, work: CopyWork): Promise<Row[]> {
  await using setup = await Setup.start(plan.load, 1, ['ours', 'theirs'])
  const copiers: Copier[] = [
    { name: OURS, topic: 'ours', copy: 'ours', child: setup.startMirror('ours') },
    await startOther(setup, plan.other),
  ]
  for (const copier of copiers) {
    await copyRound(setup, plan, work, copier)
    const warmAt = performance.now() + plan.warmSeconds * 1000
    while (performance.now() < warmAt) await copyRound(setup, plan, work, copier)
  }
  const figures = new Figures()
  for (const copier of turns(copiers, plan.rounds)) {
    figures.add(PER_CPU.name, copier.name, plan.mib / (await copyRound(setup, plan, work, copier)))
  }
  for (const { name, child } of copiers) figures.add(MEMORY.name, name, readPeakMib(child))
  return [PER_CPU, MEMORY].map(figure => row(work.name, figure, figures.of(figure.name)))
}

async function startOther(setup: Setup, other: Version | null): Promise<Copier> {
  const topic = 'theirs'
  if (other === null) return { name: THEIRS, topic, copy: 'source.theirs', child: await startMirrorMaker(setup, topic) }
  const { source, target } = setup.addresses
  const args = [other.main, 'mirror', source, '-b', target, '--topics', topic, '--name', topic]
  return { name: other.name, topic, copy: topic, child: setup.spawn(OTTLA_NODE, args) }
}

/** Returns the CPU seconds of the copier. */
async function copyRound(setup: Setup, { load, mib }: CopyPlan, work: CopyWork, copier: Copier): Promise<number> {
  const { topic, copy, child } = copier
  const copied = await setup.countOffsets('target', copy)
  const cpuBefore = child.cpuSeconds()
  const args = work.isTransactional ? TRANSACTIONS : ['produce']
  const { req_s, seconds } = await runLoad(load, setup.source, topic, [...args, '--mib', `${mib}`], 600)
  // MirrorMaker does not copy markers.
  const end =
    work.isTransactional && copier.name === THEIRS
      ? copied + Math.round(req_s * seconds) * TRANSACTION_RECORDS
      : await setup.countOffsets('source', topic)
  await setup.untilOffsets('target', copy, end, child)
  return child.cpuSeconds() - cpuBefore
}

/** Has the heap of Kafka's script. Large batches and the lack of exactly-once delivery save CPU time. */
async function startMirrorMaker(setup: Setup, topic: string): Promise<Child> {
  const internal = [
    'checkpoints.topic',
    'heartbeats.topic',
    'offset-syncs.topic',
    'offset.storage',
    'status.storage',
    'config.storage',
  ]
  const lines = [
    'clusters=source,target',
    ...Object.entries(setup.addresses).map(([side, address]) => `${side}.bootstrap.servers=${address}`),
    'source->target.enabled=true',
    `topics=${topic}`,
    'sync.topic.acls.enabled=false',
    'source.consumer.isolation.level=read_committed',
    'target.producer.batch.size=262144',
    'target.producer.linger.ms=20',
    ...['', 'source.', 'target.'].map(prefix => `${prefix}plugin.discovery=service_load`),
    'replication.factor=1',
    ...internal.map(name => `${name}.replication.factor=1`),
  ]
  const file = join(setup.folder, 'mm2.properties')
  writeFileSync(file, lines.join('\n'))
  const main = ['org.apache.kafka.connect.mirror.MirrorMaker', file, '--clusters', 'target']
  return setup.spawn('java', ['-Xms256M', '-Xmx2G', '-cp', await kafkaClasspath(), ...main])
}

/** Eight producers send large batches at full speed, so that validation keeps the event loop of one node busy. */
import { randomInt, randomUUID } from 'node:crypto'
import { existsSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { buildBatch } from '#protocol/records/build.js'
import { writeCertificates } from '#src/cli/certificates.js'
import { choices } from '../harness/flags.js'
import { findOrBuild } from '../releases/builds.js'
import { alternate, byName, describeTiming, type Timing, warmUp } from './alternate.js'
import { type Discardable, discardAtEnd, type Kind, kafka, ottla, ottlaOf, start } from './brokers.js'
import { prepareTopics } from './cluster/main.js'
import { NODES, portsOf, startNodes } from './cluster/nodes.js'
import { untilAll } from './cluster/partition-probe.js'
import { createTopic } from './cluster/producer.js'
import { createWideTopic, recordsPerCpuSecond, writeBatches } from './events.js'
import { BESIDE, RUN_IN, readFlags, turnFlags } from './flags.js'
import { describeRounds, publish } from './page.js'
import { createTopics } from './partitions.js'
import { PORT_OFFSET, secureOptions } from './security.js'
import { compileLoad, compileSecureLoad, formatTable, Measurements, publishRows, temporaryFolder } from './table.js'
import { type Figure, isSelected, type Measurable, runLoad, type Work } from './works.js'

const ABOUT = `Eight producers, each with its own partition and two requests in flight, send batches of 1,000 JSON
events. Each setup gets new brokers, and its codecs share --warm.`

const SETUP_NAMES = ['plain', 'tls', 'replicas'] as const

const FLAGS = {
  ...turnFlags(5, 40),
  beside: BESIDE,
  'run-in': RUN_IN,
  setups: choices(SETUP_NAMES, 'only these setups'),
}

const PRODUCERS = 8
const TOPIC = 'busy'
const CODECS = ['none', 'lz4', 'zstd', 'gzip']
const ARGS = `produce --conns ${PRODUCERS} --depth 2`.split(' ')
const LEADER = NODES[0]

const FIGURES: readonly Figure[] = [
  { name: 'throughput', unit: '1,000 records/s', of: m => m.rec_s / 1000 },
  recordsPerCpuSecond,
  { name: 'in use', unit: 'cores', of: m => m.cpuSeconds / m.seconds, isNeutral: true },
  { name: 'CPU time in the event loop', unit: '%', of: m => (100 * m.loopSeconds!) / m.cpuSeconds, isNeutral: true },
  {
    ...recordsPerCpuSecond,
    name: 'per CPU second of the event loop',
    of: m => recordsPerCpuSecond.of({ ...m, cpuSeconds: m.loopSeconds! }),
  },
]

interface Setting extends Timing {
  readonly kinds: readonly Kind[]
  readonly folder: string
  /** The script that starts the version of `--beside`. */
  readonly earlierMain: string | undefined
  readonly only: string
  /** The brokers and clusters that have to be discarded. */
  readonly started: Discardable[]
}

/** The process that is measured, with the port that the load connects to. */
interface Target extends Measurable {
  /** Throws if the process no longer gets all of the load. */
  verify?(): Promise<unknown>
}

interface Setup {
  /** null if RESULTS.md has no table for the setup. */
  readonly marker: string | null
  /** Ends the name of each row. */
  readonly suffix: string
  readonly args: readonly string[]
  start(kind: Kind, setting: Setting): Promise<Target>
}

const SETUPS: Readonly<Record<(typeof SETUP_NAMES)[number], Setup>> = {
  plain: { marker: 'busy', suffix: '', args: [], start: (kind, setting) => startBroker(kind, setting) },
  tls: { marker: null, suffix: ', TLS', args: ['--tls', '1'], start: startSecureBroker },
  replicas: { marker: null, suffix: ', RF 3', args: ['--acks', '-1'], start: startCluster },
}

export async function busyBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('busy', ABOUT, FLAGS, args)
  const setups = values.setups ?? SETUP_NAMES
  const folder = temporaryFolder()
  const earlierMain = values.beside && (await findOrBuild(values.beside)).main
  const earlier = earlierMain === undefined ? [] : [ottlaOf('Earlier', earlierMain, ottla.port + 50)]
  const setting = {
    ...values,
    warmSeconds: values.warm,
    runInSeconds: values['run-in'],
    kinds: [ottla, ...(values['skip-kafka'] ? [] : [kafka]), ...earlier],
    folder,
    earlierMain,
    load: setups.includes('tls') ? compileSecureLoad(folder) : compileLoad(folder),
  }
  if (setups.includes('tls')) writeCertificates({ out: folder, node: ['localhost'] }, Date.now())
  for (const name of setups) {
    await using started = discardAtEnd<Discardable[]>([])
    await measureSetup(SETUPS[name], { ...setting, started })
  }
}

async function measureSetup(setup: Setup, setting: Setting): Promise<void> {
  const works = CODECS.map(codec => workOf(codec, setup)).filter(({ name }) => isSelected(name, setting))
  if (works.length === 0) return
  const targets: Target[] = []
  for (const kind of setting.kinds) targets.push(await setup.start(kind, setting))
  for (const target of targets) await warmUp(setting, target, works)
  const rows = await alternate(setting, byName(targets), works, new Measurements({ listsRounds: true }))
  for (const target of targets) await target.verify?.()

  const isComplete = works.length === CODECS.length
  if (setting.kinds.includes(kafka)) return publishRows(setup.marker, rows, describeTiming(setting), isComplete)
  // Without Kafka, the table compares with the earlier commit, and is only printed.
  const method = `${describeRounds(setting.rounds)} of ${setting.seconds} s`
  publish(null, formatTable(rows, 'Ottla', 'Earlier'), method)
}

function workOf(codec: string, { suffix, args }: Setup): Work {
  const batches = `${codec}-1000`
  return {
    name: `${PRODUCERS} producers, ${codec === 'none' ? 'uncompressed' : codec}${suffix}`,
    topic: TOPIC,
    args: [...ARGS, '--file', batches, ...args],
    figures: FIGURES,
    measuresLoop: true,
    prepare: async load => writeBatches(load, batches),
  }
}

async function startBroker(kind: Kind, setting: Setting, options?: Record<string, string>): Promise<Target> {
  const broker = await start(kind, join(setting.folder, kind.name), options)
  setting.started.push(broker)
  await createTopics(kind.port, [TOPIC], PRODUCERS)
  await runLoad(setting.load, broker, TOPIC, ['ready'], 60)
  return broker
}

async function startSecureBroker(kind: Kind, setting: Setting): Promise<Target> {
  const broker = await startBroker(kind, setting, secureOptions(kind.port, setting.folder))
  return { ...broker, kind: { name: kind.name, port: kind.port + PORT_OFFSET.tls } }
}

/** One node leads all partitions, so that one event loop validates all batches. Returns that node. */
async function startCluster({ name }: Kind, { folder, load, earlierMain, started }: Setting): Promise<Target> {
  const cluster = startNodes(name, join(folder, name), {}, name === 'Earlier' ? earlierMain : undefined)
  started.push(cluster)
  // A node that is still fenced would not become the leader, so another topic first shows that all are in sync.
  await prepareTopics(name, [{ topic: 'probe' }])
  await createTopic(portsOf(name), TOPIC, NODES, PRODUCERS)

  const { kind, pid, cpuSeconds } = cluster.processes.get(LEADER)!
  const limit = { what: `in sync and led by node ${LEADER}`, limitMs: 30_000 }
  const verify = () =>
    untilAll(kind.port, [TOPIC], ({ leaderId, isr }) => leaderId === LEADER && isr.length === NODES.length, limit)
  await verify()
  await runLoad(load, cluster, TOPIC, ['ready'], 60)
  return { kind, pid, cpuSeconds, verify }
}

const GENERATED_BATCHES = 'generated-zstd'

/** The zstd row with similar events that are generated here, so that it needs no Java. */
export const GENERATED_BUSY_WORK: Work = {
  name: `${PRODUCERS} producers, zstd`,
  topic: 'wide',
  args: [...ARGS, '--file', GENERATED_BATCHES],
  figures: FIGURES.slice(0, 2),
  async prepare(load, broker) {
    await createWideTopic(load, broker, this.topic)
    const file = join(dirname(load), GENERATED_BATCHES)
    if (existsSync(file)) return
    const generateBatch = () =>
      buildBatch({ records: Array.from({ length: 1000 }, generateEvent), compression: 'zstd' })
    writeFileSync(file, Buffer.concat(Array.from({ length: 2 * PRODUCERS }, generateBatch)))
  },
}

function generateEvent() {
  const userId = `user-${randomInt(100_000)}`
  const page = `/products/books/${randomInt(50_000)}`
  const order = { price: randomInt(20_000) / 100, currency: 'USD', quantity: randomInt(1, 6), returning: true }
  const event = { eventId: randomUUID(), type: 'click', time: new Date(), userId, page, country: 'US', device: 'ios' }
  return { timestamp: Date.now(), key: Buffer.from(userId), value: Buffer.from(JSON.stringify({ ...event, ...order })) }
}

import { join } from 'node:path'
import { choices, text, texts } from '../../harness/flags.js'
import { propertiesOf } from '../../harness/node.js'
import { runOrThrow } from '../../harness/process.js'
import { findOrBuild } from '../../releases/builds.js'
import { CLOUD_VOLUME, SlowDisk } from '../../support/slow/disk.js'
import { eventually } from '../../support/wait.js'
import { rotate } from '../alternate.js'
import {
  DEFAULT_SYNCS,
  type Discardable,
  FLUSH_MESSAGES,
  kafka,
  NEVER,
  OTTLA_MAIN,
  ottla,
  ottlaOf,
  start,
} from '../brokers.js'
import { formatCells } from '../cells.js'
import { type Name, NODES, startNodesWith } from '../cluster/nodes.js'
import { BESIDE, EXCEPT, readFlags, turnFlags } from '../flags.js'
import { describeRounds } from '../page.js'
import { createTopics } from '../partitions.js'
import { compileLoad, Figures, printRows, publishRows, type Row, row, temporaryFolder } from '../table.js'
import { isSelected, type Measurable, median, runLoad } from '../works.js'
import {
  CLIENT_WORKS,
  LARGE,
  MANY_MEDIUM,
  MANY_SMALL,
  ONE_SMALL,
  PARTITIONS,
  PIPELINED,
  type SyncedWork,
  TOPIC,
} from './works.js'

const ABOUT = `Compares Ottla, which syncs by default, with a Kafka that syncs on a cloud volume, and with one that does not sync on
the disk of TMPDIR. Kafka's measurements take half of --seconds. The cloud volumes need root and 10 GiB of memory,
and the local disk needs 30 GiB. Words for --only: "1 x 1 KiB", "100 x", "1 MB", kafkajs and so on.`

const FLAGS = {
  tables: choices(['cloud', 'clients', 'local', 'replicas'], 'only measure these tables'),
  ...turnFlags(5, 20),
  except: EXCEPT,
  build: text('REV', 'measure this commit, or a folder that is already built, instead of the working directory'),
  beside: BESIDE,
  set: texts('NAME=VALUE', 'a broker config for Ottla'),
}

const VOLUME = { ...CLOUD_VOLUME, latencyMs: 1 }
const VOLUME_MIB = 32 * 1024
/** A topic that is never synced. It warms a broker up faster, because no request waits for the disk. */
const WARM_TOPIC = 'warm'

interface Table {
  readonly name: string
  readonly label: string
  /** `target` is the lowest acceptable ratio to Kafka. `stretch` lengthens the measurements of Ottla. */
  readonly works: readonly { readonly work: SyncedWork; readonly target?: number; readonly stretch?: number }[]
}

/** The tables of a setup share their brokers. */
interface Setup {
  readonly nodes: 1 | 3
  /** On cloud volumes, Kafka syncs each write. On the local disk, it has its defaults. */
  readonly isCloud: boolean
  readonly tables: readonly Table[]
}

const SETUPS: readonly Setup[] = [
  {
    nodes: 1,
    isCloud: true,
    tables: [
      {
        name: 'cloud',
        label: 'cloud volume',
        works: [
          // This work needs about 15 seconds to reach a checkpoint of the journal.
          { work: ONE_SMALL, target: 2.5, stretch: 3 },
          { work: MANY_SMALL, target: 10 },
          { work: PIPELINED, target: 6 },
          { work: MANY_MEDIUM, target: 3 },
          { work: LARGE, target: 0.9 },
        ],
      },
      { name: 'clients', label: 'cloud volume', works: CLIENT_WORKS.map(work => ({ work, target: 2 })) },
    ],
  },
  {
    nodes: 1,
    isCloud: false,
    tables: [
      {
        name: 'local',
        label: 'local disk',
        works: [
          { work: ONE_SMALL, target: 0.42 },
          { work: MANY_SMALL, target: 1.15 },
          { work: PIPELINED, target: 0.95 },
          { work: MANY_MEDIUM, target: 0.62 },
          { work: LARGE, target: 0.9 },
        ],
      },
    ],
  },
  {
    nodes: 3,
    isCloud: true,
    tables: [
      {
        name: 'replicas',
        label: 'three replicas',
        works: [ONE_SMALL, MANY_SMALL, MANY_MEDIUM].map(work => ({ work, target: 2 })),
      },
    ],
  },
]

interface Setting {
  readonly folder: string
  readonly load: string
  readonly rounds: number
  readonly seconds: number
  readonly warm: number
  /** The script that starts each Ottla. */
  readonly mains: ReadonlyMap<Name, string>
  readonly ottlaOptions: Readonly<Record<string, string>>
}

type Broker = Measurable & Discardable

export async function syncedBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('synced', ABOUT, FLAGS, args)
  const folder = temporaryFolder()
  const mainOf = async (source?: string) => (source === undefined ? OTTLA_MAIN : (await findOrBuild(source)).main)
  const mains = new Map<Name, string>([['Ottla', await mainOf(values.build)]])
  if (values.beside !== undefined) mains.set('Earlier', await mainOf(values.beside))
  const names: Name[] = values['skip-kafka'] ? [...mains.keys()] : [...mains.keys(), 'Kafka']
  const ottlaOptions = { ...DEFAULT_SYNCS, ...(propertiesOf(values.set) as Record<string, string>) }
  const setting: Setting = { ...values, folder, load: compileLoad(folder), mains, ottlaOptions }
  const method = `${describeRounds(values.rounds)} of ${values.seconds} s (Kafka: half), after ${values.warm} s of warm-up for Kafka`
  const selectWorks = ({ name, works }: Table) =>
    works.filter(({ work }) => (values.tables?.some(one => one === name) ?? true) && isSelected(work.name, values))

  const verdicts: string[][] = []
  for (const setup of SETUPS) {
    const tables = setup.tables.filter(table => selectWorks(table).length > 0)
    if (tables.length === 0) continue
    await withBrokers(setting, setup, names, async brokers => {
      for (const table of tables) {
        const works = selectWorks(table)
        const rows: Row[] = []
        for (const { work, target, stretch = 1 } of works) {
          const [rate, p99] = await measureWork(setting, setup, brokers, work, stretch, `${table.label}: ${work.name}`)
          rows.push(...printRows([rate, p99]))
          verdicts.push(compareWithTarget(rate, p99, target))
        }
        publishRows(`synced-${table.name}`, rows, method, works.length === table.works.length)
      }
    })
  }
  if (verdicts.length === 0) throw new Error('--tables, --only and --except select no work')
  const header = ['Work', 'Ottla, /s', 'Kafka, /s', 'Ottla, p99 ms', 'Kafka, p99 ms', 'Ratio', 'Target', '']
  console.log(formatCells(header, verdicts))
}

/** Calls `use` with brokers that are warmed up. Each node gets its own cloud volume, so that none disturbs another. */
async function withBrokers(
  setting: Setting,
  setup: Setup,
  names: readonly Name[],
  use: (brokers: readonly Broker[]) => Promise<void>,
): Promise<void> {
  const disks: SlowDisk[] = []
  const brokers: Broker[] = []
  try {
    for (const name of names) {
      for (let node = 0; setup.isCloud && node < setup.nodes; node++) disks.push(await SlowDisk.create(VOLUME_MIB))
      const places = setup.isCloud ? disks.slice(-setup.nodes).map(({ path }) => path) : [setting.folder]
      const broker = await startBroker(setting, setup, name, places)
      brokers.push(broker)
      await warmUp(setting, setup, broker)
      for (const place of setup.isCloud ? places : [broker.directory]) await syncFiles(place)
    }
    for (const disk of disks) await disk.throttle(VOLUME)
    await use(brokers)
  } finally {
    for (const broker of brokers) await broker.stop('SIGKILL')
    for (const disk of disks) await disk.close()
  }
}

/** `places` has the folder for the data of each node. */
async function startBroker(setting: Setting, setup: Setup, name: Name, places: readonly string[]): Promise<Broker> {
  const options = name === 'Kafka' ? { [FLUSH_MESSAGES]: setup.isCloud ? '1' : NEVER } : setting.ottlaOptions
  const main = setting.mains.get(name)
  if (setup.nodes === 1) {
    const kind = main === undefined ? kafka : ottlaOf(name, main, ottla.port + (name === 'Earlier' ? 50 : 0))
    return start(kind, join(places[0]!, name), options)
  }
  const optionsOf = (node: number) => ({ ...options, 'log.dirs': join(places[node - 1]!, name) })
  const cluster = startNodesWith(name, join(setting.folder, `cluster-${name}`), optionsOf, main)
  await Promise.all(NODES.map(node => cluster.processes.get(node)!.firstResponse()))
  return cluster
}

async function warmUp({ load, warm }: Setting, { nodes }: Setup, broker: Broker): Promise<void> {
  const { name, port } = broker.kind
  // This fails until all nodes have registered.
  await eventually(() => createTopics(port, [TOPIC], PARTITIONS, nodes), 120_000, 100)
  await createTopics(port, [WARM_TOPIC], 6, nodes, undefined, { 'flush.messages': NEVER })
  for (const topic of [TOPIC, WARM_TOPIC]) await runLoad(load, broker, topic, ['ready'], 60)

  // Each connection writes to its own partition, so every log has its files before the first measurement.
  const args = `produce --acks -1 --conns ${PARTITIONS} --depth 1 --batch 200 --record 100`.split(' ')
  await runLoad(load, broker, WARM_TOPIC, args, (name === 'Kafka' ? 0.75 : 0.1) * warm)
  await runLoad(load, broker, TOPIC, args, (name === 'Kafka' ? 0.25 : 0.15) * warm + 0.1)
}

/** Writes the dirty pages of a broker now, so that they do not delay the syncs of a later measurement. */
async function syncFiles(folder: string): Promise<void> {
  await runOrThrow('find', [folder, '-name', '*.log', '-size', '+0', '-exec', 'sync', '{}', '+'], {
    timeoutMs: 600_000,
  })
}

/** Returns the rows of the throughput and of the p99. */
async function measureWork(
  { load, rounds, seconds }: Setting,
  { isCloud }: Setup,
  brokers: readonly Broker[],
  work: SyncedWork,
  stretch: number,
  label: string,
): Promise<[Row, Row]> {
  const figures = new Figures()
  for (const broker of rotate(brokers, rounds)) {
    const { name } = broker.kind
    // The measurements of Ottla are longer, because they must include checkpoints of its journal.
    const { perSecond, p99Ms } = await work.run(load, broker, seconds * (name === 'Kafka' ? 0.5 : stretch))
    figures.add(`${label}, throughput`, name, perSecond)
    figures.add(`${label}, p99`, name, p99Ms)
    if (name === 'Kafka' && !isCloud) await syncFiles(broker.directory)
  }
  const rowOf = (name: string, unit: string): Row => {
    const byRound = figures.of(`${label}, ${name}`)
    return { ...row(label, { name, unit }, byRound), rounds: byRound }
  }
  return [rowOf('throughput', work.unit), rowOf('p99', 'ms')]
}

function compareWithTarget(rate: Row, p99: Row, target: number | undefined): string[] {
  const both = ({ values }: Row, digits: number) =>
    ['Ottla', 'Kafka'].map(name => values.get(name)?.toFixed(digits) ?? '')
  const ours = rate.rounds!.get('Ottla')!
  const ratios = rate.rounds!.get('Kafka')?.map((theirs, round) => ours[round]! / theirs)
  const ratio = ratios && median(ratios)
  const verdict = ratio === undefined || target === undefined ? '' : ratio >= target ? 'met' : 'MISSED'
  return [rate.work, ...both(rate, 0), ...both(p99, 1), ratio?.toFixed(2) ?? '', `${target ?? ''}`, verdict]
}

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { toggle } from '../harness/flags.js'
import { alternate, byName, describeTiming, type Timing, turns, warmUp } from './alternate.js'
import { kindsBeside } from './beside.js'
import { DEFAULT_SYNCS, discardAtEnd, floorOf, type Kind, kafka, ottla, type Running, start } from './brokers.js'
import { CATCH_UP_WORKS } from './catch-up.js'
import { EVENT_WORKS } from './events.js'
import { BESIDE, EXCEPT, RUN_IN, readFlags, turnFlags } from './flags.js'
import { MANY_PRODUCER_WORKS } from './many-producers.js'
import { describeRounds } from './page.js'
import { createPartitions, untilServed } from './partitions.js'
import {
  compileFloor,
  compileLoad,
  Figures,
  formatTable,
  Measurements,
  publishRows,
  row,
  temporaryFolder,
} from './table.js'
import { isSelected, WORKS, type Work } from './works.js'

const ABOUT = `Compares a broker of Ottla with one of Apache Kafka. Both are warm, and each work runs on one after
the other. All works share --warm. The rows are the works of TABLES, "start" and "10,000 partitions".`

const FLAGS = {
  ...turnFlags(6, 60),
  beside: BESIDE,
  'run-in': RUN_IN,
  except: EXCEPT,
  floor: toggle('also measure the C program in floor.c, which can only produce and fetch'),
  alone: toggle('run one broker at a time: each round starts it, warms it up and stops it'),
}

const TABLES = { 'one-broker': WORKS, events: EVENT_WORKS, 'catch-up': CATCH_UP_WORKS, producers: MANY_PRODUCER_WORKS }
const SETTLE_MS = 3000
const TOPICS = 1000
const PARTITIONS_OF_A_TOPIC = 10

interface Setting extends Timing {
  readonly kinds: readonly Kind[]
  readonly folder: string
  readonly isAlone: boolean
  readonly isWanted: (name: string) => boolean
}

export async function brokerBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('', ABOUT, FLAGS, args)
  const folder = temporaryFolder()
  const floor = values.floor ? [floorOf(compileFloor(folder))] : []
  const setting: Setting = {
    ...values,
    warmSeconds: values.warm,
    runInSeconds: values['run-in'],
    kinds: [ottla, ...(values['skip-kafka'] ? [] : [kafka]), ...floor, ...(await kindsBeside(values.beside))],
    folder,
    load: compileLoad(folder),
    isAlone: values.alone,
    isWanted: name => isSelected(name, values) && !(values.floor && !isOfFloor(name)),
  }
  await measureLoad(setting)
  if (setting.isWanted('start')) await measureStart(setting)
  if (setting.isWanted('10,000 partitions')) await measurePartitions(setting)
}

/** Whether the program of --floor can do this work. */
function isOfFloor(name: string): boolean {
  return WORKS.some(work => work.name === name && work.args[0] !== 'latency')
}

async function measureLoad(setting: Setting): Promise<void> {
  const isWanted = (work: Work) => setting.isWanted(work.name)
  const works = Object.values(TABLES).flat().filter(isWanted)
  if (works.length === 0) return
  const measured = new Measurements()
  const report = (marker: string, all: readonly Work[]) => {
    const rows = measured.rows().filter(({ work }) => all.some(({ name }) => name === work))
    publishRows(marker, rows, describeTiming(setting), all.every(isWanted))
    if (rows.some(({ values }) => values.has('C'))) console.log(formatTable(rows, 'Ottla', 'C'))
  }
  if (setting.isAlone) {
    const once = { ...setting, rounds: 1 }
    for (const kind of turns(setting.kinds, setting.rounds)) {
      await withBrokers({ ...once, kinds: [kind] }, works, brokers => alternate(once, byName(brokers), works, measured))
    }
    for (const [marker, all] of Object.entries(TABLES)) report(marker, all)
    return
  }
  await withBrokers(setting, works, async brokers => {
    for (const [marker, all] of Object.entries(TABLES)) {
      await alternate(setting, byName(brokers), all.filter(isWanted), measured)
      report(marker, all)
    }
  })
}

/** Calls `use` with new brokers that are warmed up for the works. */
async function withBrokers(
  setting: Setting,
  works: readonly Work[],
  use: (brokers: readonly Running[]) => Promise<unknown>,
): Promise<void> {
  await using brokers = discardAtEnd<Running[]>([])
  for (const kind of setting.kinds) brokers.push(await start(kind, join(setting.folder, `load-${kind.name}`)))
  for (const broker of brokers) await warmUp(setting, broker, works)
  await use(brokers)
}

async function measureStart({ rounds, kinds, folder }: Setting): Promise<void> {
  const figures = new Figures()
  for (const kind of turns(kinds, rounds)) {
    const broker = await start(kind, join(folder, `start-${kind.name}`), DEFAULT_SYNCS)
    figures.add('start', kind.name, broker.startMs)
    await sleep(SETTLE_MS)
    figures.add('memory', kind.name, broker.residentMib())
    await broker.stop()
  }
  const rows = [
    row('an empty broker', { name: 'process start to first response', unit: 'ms' }, figures.of('start')),
    row('an empty broker', { name: 'idle resident memory', unit: 'MiB' }, figures.of('memory')),
  ]
  publishRows('start', rows, describeRounds(rounds))
}

async function measurePartitions({ rounds, kinds, folder }: Setting): Promise<void> {
  const figures = new Figures()
  for (const kind of kinds) {
    const startBroker = () => start(kind, join(folder, `partitions-${kind.name}`), {})
    let broker = await startBroker()
    await createPartitions(kind.port, TOPICS, PARTITIONS_OF_A_TOPIC)
    await untilServed(kind.port, TOPICS, PARTITIONS_OF_A_TOPIC)
    for (let round = 0; round < rounds; round++) {
      await broker.stop()
      broker = await startBroker()
      figures.add('stopped', kind.name, broker.startMs)
      await sleep(SETTLE_MS)
      figures.add('memory', kind.name, broker.residentMib())
      await broker.stop('SIGKILL')
      broker = await startBroker()
      figures.add('killed', kind.name, broker.startMs)
    }
    // The files stay until the end, because deleting so many would slow down the next broker.
    await broker.stop('SIGKILL')
  }
  const name = '10,000 partitions of 1,000 topics'
  const rows = [
    row(name, { name: 'restart after a stop', unit: 'ms' }, figures.of('stopped')),
    row(name, { name: 'restart after kill -9', unit: 'ms' }, figures.of('killed')),
    row(name, { name: 'idle resident memory', unit: 'MiB' }, figures.of('memory')),
  ]
  publishRows(null, rows, describeRounds(rounds))
}

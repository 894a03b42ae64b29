import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { floorOf, type Kind, kafka, LOG_OPTIONS, ottla, type Running, removeDirectory, start } from './brokers.js'
import { CATCH_UP_WORKS } from './catch-up.js'
import { EVENT_WORKS } from './events.js'
import { createPartitions } from './partitions.js'
import { compileFloor, compileLoad, Measurements, printTable, type Row, row, temporaryFolder } from './table.js'
import { fill, isSelected, measure, RUN_IN_SECONDS, WORKS, type Work } from './works.js'

/*
 * npm run bench -- [--rounds 3] [--seconds 6] [--warm 60] [--run-in 3] [--only NAME,...] [--except NAME,...]
 *                  [--skip-kafka] [--floor] [--alone]
 *
 * Compares a broker of Ottla with one of Apache Kafka. Both are warm, and each work runs on one after the other.
 *
 * --warm    seconds of load before the rounds, shared by all works
 * --run-in  seconds of the same work before each measurement and warm-up; see works.ts
 * --only    rows whose name contains one of the words: the works of works.ts and events.ts, `start` and `partitions`
 * --except  leaves out the rows whose name contains one of the words
 * --floor   also measures the C program in floor.c, which can only produce and fetch
 * --alone   runs one broker at a time: each round starts it, warms it up and stops it
 */
const SETTLE_MS = 3000
const TOPICS = 1000
const PARTITIONS_OF_A_TOPIC = 10

const settle = () => new Promise(resolve => setTimeout(resolve, SETTLE_MS))

interface Setting {
  readonly rounds: number
  readonly seconds: number
  readonly warmSeconds: number
  readonly runInSeconds: number
  readonly kinds: readonly Kind[]
  readonly folder: string
  readonly load: string
  readonly isAlone: boolean
  readonly isWanted: (name: string) => boolean
}

export async function brokerBench(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      rounds: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '6' },
      warm: { type: 'string', default: '60' },
      'run-in': { type: 'string', default: String(RUN_IN_SECONDS) },
      except: { type: 'string', default: '' },
      only: { type: 'string', default: '' },
      'skip-kafka': { type: 'boolean', default: false },
      floor: { type: 'boolean', default: false },
      alone: { type: 'boolean', default: false },
    },
  })
  const folder = temporaryFolder()
  try {
    const floor = values.floor ? [floorOf(compileFloor(folder))] : []
    const setting: Setting = {
      rounds: Number(values.rounds),
      seconds: Number(values.seconds),
      warmSeconds: Number(values.warm),
      runInSeconds: Number(values['run-in']),
      kinds: [ottla, ...(values['skip-kafka'] ? [] : [kafka]), ...floor],
      folder,
      load: compileLoad(folder),
      isAlone: values.alone,
      isWanted: name => isSelected(name, values) && !(values.floor && !isOfFloor(name)),
    }
    console.log(`medians of ${values.rounds} rounds of ${values.seconds} s, after ${values.warm} s of warm-up\n`)
    printTable([...(await loadRows(setting)), ...(await startRows(setting)), ...(await partitionRows(setting))])
  } finally {
    removeDirectory(folder)
  }
}

/** Whether the program of --floor can do this work. */
function isOfFloor(name: string): boolean {
  return WORKS.some(work => work.name === name && work.args[0] !== 'latency')
}

async function loadRows(setting: Setting): Promise<Row[]> {
  const works = [...WORKS, ...EVENT_WORKS, ...CATCH_UP_WORKS].filter(work => setting.isWanted(work.name))
  if (works.length === 0) return []
  const measured = new Measurements()
  if (setting.isAlone) await measureAlone(setting, works, measured)
  else await measureTogether(setting, works, measured)
  return measured.rows()
}

async function measureTogether(setting: Setting, works: readonly Work[], measured: Measurements): Promise<void> {
  const { rounds, seconds, runInSeconds, kinds, folder, load } = setting
  const brokers: Running[] = []
  try {
    for (const kind of kinds) brokers.push(await start(kind, join(folder, `load-${kind.name}`)))
    for (const broker of brokers) await warmUp(setting, broker, works)
    for (let round = 0; round < rounds; round++) {
      for (const work of works) {
        for (const broker of round % 2 === 0 ? brokers : [...brokers].reverse()) {
          if (work.fillMib !== undefined && round === 0) await fill(load, broker, work.topic, work.fillMib)
          measured.add(work, broker.kind.name, await measure(load, broker, work, seconds, runInSeconds))
        }
      }
    }
  } finally {
    for (const broker of brokers) await broker.stop()
  }
}

/** Runs one broker at a time, so that the idle one takes no CPU time. */
async function measureAlone(setting: Setting, works: readonly Work[], measured: Measurements): Promise<void> {
  const { rounds, seconds, runInSeconds, kinds, folder, load } = setting
  for (let round = 0; round < rounds; round++) {
    for (const kind of kinds) {
      const directory = join(folder, `alone-${kind.name}`)
      const broker = await start(kind, directory)
      try {
        await warmUp(setting, broker, works)
        for (const work of works) {
          if (work.fillMib !== undefined) await fill(load, broker, work.topic, work.fillMib)
          measured.add(work, kind.name, await measure(load, broker, work, seconds, runInSeconds))
        }
      } finally {
        await broker.stop()
      }
      removeDirectory(directory)
    }
  }
}

/** Kafka's just-in-time compiler needs about half a minute of load. */
async function warmUp(setting: Setting, broker: Running, works: readonly Work[]): Promise<void> {
  const { load, warmSeconds, runInSeconds } = setting
  for (const work of works) {
    await work.prepare?.(load, broker)
    if (work.fillMib !== undefined) await fill(load, broker, work.topic, 64)
    await measure(load, broker, work, warmSeconds / works.length, runInSeconds)
  }
}

async function startRows({ rounds, kinds, folder, isWanted }: Setting): Promise<Row[]> {
  if (!isWanted('start')) return []
  const startMs = new Map<string, number[]>()
  const residentMib = new Map<string, number[]>()
  for (let round = 0; round < rounds; round++) {
    for (const kind of kinds) {
      const directory = join(folder, `start-${kind.name}`)
      const broker = await start(kind, directory)
      await settle()
      startMs.set(kind.name, [...(startMs.get(kind.name) ?? []), broker.startMs])
      residentMib.set(kind.name, [...(residentMib.get(kind.name) ?? []), broker.residentMib()])
      await broker.stop()
    }
  }
  return [
    row('start', { name: 'process start to first response', unit: 'ms' }, startMs),
    row('start', { name: 'idle resident memory', unit: 'MiB' }, residentMib),
  ]
}

async function partitionRows({ rounds, kinds, folder, isWanted }: Setting): Promise<Row[]> {
  if (!isWanted('partitions')) return []
  const stopped = new Map<string, number[]>()
  const killed = new Map<string, number[]>()
  const residentMib = new Map<string, number[]>()
  const add = (map: Map<string, number[]>, kind: Kind, value: number) =>
    map.set(kind.name, [...(map.get(kind.name) ?? []), value])
  for (const kind of kinds) {
    const directory = join(folder, `partitions-${kind.name}`)
    let broker = await start(kind, directory, LOG_OPTIONS)
    await createPartitions(kind.port, TOPICS, PARTITIONS_OF_A_TOPIC)
    for (let round = 0; round < rounds; round++) {
      await broker.stop()
      broker = await start(kind, directory, LOG_OPTIONS)
      add(stopped, kind, broker.startMs)
      await settle()
      add(residentMib, kind, broker.residentMib())
      await broker.stop('SIGKILL')
      broker = await start(kind, directory, LOG_OPTIONS)
      add(killed, kind, broker.startMs)
    }
    await broker.stop()
    removeDirectory(directory)
  }
  const name = '10,000 partitions of 1,000 topics'
  return [
    row(name, { name: 'restart after a stop', unit: 'ms' }, stopped),
    row(name, { name: 'restart after kill -9', unit: 'ms' }, killed),
    row(name, { name: 'idle resident memory', unit: 'MiB' }, residentMib),
  ]
}

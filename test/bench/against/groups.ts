import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { runOrThrow } from '../../harness/process.js'
import { turns } from '../alternate.js'
import {
  DEFAULT_SYNCS,
  type Discardable,
  discard,
  discardAtEnd,
  type Kind,
  LOG_OPTIONS,
  OTTLA_MAIN,
  OTTLA_NODE,
  ottla,
  ottlaOf,
  start,
} from '../brokers.js'
import { CLUSTER_WORKS, prepareTopics } from '../cluster/main.js'
import { startNodes } from '../cluster/nodes.js'
import { isCost } from '../table.js'
import { type Measurable, type Measured, measure, median, type Work } from '../works.js'
import type { Pair } from './ratios.js'
import type { Row } from './results.js'

/** Rows that are measured on the same processes. */
export interface Group {
  readonly rows: readonly string[]
  /** Measures the named rows with new processes. `rounds` is called for each row, and yields the rounds to measure. */
  measure(rows: readonly string[], rounds: () => Iterable<number>): Promise<void>
}

export interface Setting {
  readonly folder: string
  /** The load generator. */
  readonly load: string
  /** The script that starts the older version. */
  readonly earlierMain: string
  /** The length of one measurement. */
  readonly seconds: number
  /** Per work and version, so that V8 has compiled the code that the work needs. */
  readonly warmSeconds: number
  /** Each measurement starts after this much of the same work: see works.ts. */
  readonly runInSeconds: number
  /** Values of `log.dir.io.mode` that a single broker of this version is measured with, besides its default. */
  readonly modes: readonly string[]
  readonly syncs: boolean
  report(row: Row, pair: Pair): void
}

/** A version with its options. The first side of a list is the older version, with which the others are compared. */
interface Side {
  readonly kind: Kind
  readonly main: string
  readonly directory: string
  readonly mode: string | null
}

type Started = Measurable & Discardable

const START_ROW: Row = { name: 'process start', figure: 'ms', better: 'lower' }
const MEMORY_ROW: Row = { name: 'idle memory', figure: 'MiB', better: 'lower' }
const EMBEDDED_ROW: Row = { name: 'import and startBroker()', figure: 'ms', better: 'lower' }
const EMBEDDED_SCRIPT = `const startedAt = performance.now()
const broker = await (await import('ottla')).startBroker()
console.log(performance.now() - startedAt)
await broker.stop()`
const STARTS = 6
const IDLE_MS = 3000

function optionsOf({ syncs }: Setting): Record<string, string> {
  // Only Kafka needs the long delay. Without it the log reuses its memory at once, and the run-in can be short.
  return { ...LOG_OPTIONS, 'log.segment.delete.delay.ms': '100', ...(syncs ? DEFAULT_SYNCS : {}) }
}

function listSides({ folder, earlierMain }: Setting, modes: readonly string[] = []): Side[] {
  return [null, null, ...modes].map((mode, index) => {
    const main = index === 0 ? earlierMain : OTTLA_MAIN
    const kind = ottlaOf(index === 0 ? 'Earlier' : 'Ottla', main, ottla.port + 10 * index)
    return { kind, main, directory: join(folder, `side-${index}`), mode }
  })
}

/** Measures each item `count` times, in the order A B B A, or B A A B in odd rounds. Returns the results per item. */
async function takeTurns<T, R>(
  items: readonly T[],
  round: number,
  count: number,
  run: (item: T) => Promise<R>,
): Promise<R[][]> {
  const all = items.map(item => ({ item, results: [] as R[] }))
  for (const { item, results } of turns(round % 2 === 0 ? all : all.toReversed(), count)) results.push(await run(item))
  return all.map(({ results }) => results)
}

export function startGroup(setting: Setting): Group {
  const sides = listSides(setting)
  const startOne = ({ kind, directory }: Side) => start(kind, directory, DEFAULT_SYNCS)
  const timeProcess = async (side: Side) => {
    const broker = await startOne(side)
    await discard(broker)
    return broker.startMs
  }
  const timers = new Map([
    [START_ROW, timeProcess],
    [EMBEDDED_ROW, timeEmbedded],
  ])
  return {
    rows: [START_ROW.name, EMBEDDED_ROW.name, MEMORY_ROW.name],
    async measure(rows, rounds) {
      for (const [row, time] of timers) {
        for (const round of rows.includes(row.name) ? rounds() : []) {
          const [before, now] = await takeTurns(sides, round, STARTS, time)
          // The median ignores a start that something else delayed.
          setting.report(row, { now: [median(now!)], before: [median(before!)] })
        }
      }
      for (const round of rows.includes(MEMORY_ROW.name) ? rounds() : []) {
        const brokers = (await takeTurns(sides, round, 1, startOne)).flat()
        await sleep(IDLE_MS)
        const [before, now] = brokers.map(broker => broker.residentMib())
        setting.report(MEMORY_ROW, { now: [now!], before: [before!] })
        for (const broker of brokers) await discard(broker)
      }
    },
  }
}

/** The script runs inside the package of its version, so that the name "ottla" refers to that package. */
async function timeEmbedded({ main }: Side): Promise<number> {
  const args = ['--input-type=module', '--eval', EMBEDDED_SCRIPT]
  return Number((await runOrThrow(OTTLA_NODE, args, { cwd: dirname(main) })).stdout)
}

/** One broker, acks=1. */
export function brokerGroup(setting: Setting, works: readonly Work[]): Group {
  return loadGroup(setting, listSides(setting, setting.modes), works, ({ kind, directory, mode }) =>
    start(kind, directory, { ...optionsOf(setting), ...(mode === null ? {} : { 'log.dir.io.mode': mode }) }),
  )
}

/** Three nodes, acks=all. */
export function clusterGroup(setting: Setting): Group {
  const works = CLUSTER_WORKS.filter(work => work.args[0] !== 'latency' && !work.args.includes('--mib-rate'))
  return loadGroup(setting, listSides(setting), works, async ({ kind, directory, main }) => {
    const cluster = startNodes(kind.name, directory, optionsOf(setting), main)
    await prepareTopics(kind.name, works)
    return cluster
  })
}

function loadGroup(
  setting: Setting,
  sides: readonly Side[],
  works: readonly Work[],
  startOne: (side: Side) => Promise<Started>,
): Group {
  const { load, seconds, warmSeconds, runInSeconds } = setting
  return {
    rows: works.map(work => work.name),
    async measure(rows, rounds) {
      await using brokers = discardAtEnd<Started[]>([])
      for (const side of sides) brokers.push(await startOne(side))
      for (const work of works.filter(({ name }) => rows.includes(name))) {
        for (const broker of brokers) {
          await work.prepare?.(load, broker)
          await measure(load, broker, work, warmSeconds, 0)
        }
        const run = (broker: Started) => measure(load, broker, work, seconds, runInSeconds)
        for (const round of rounds()) reportWork(setting, sides, work, await takeTurns(brokers, round, 2, run))
      }
    },
  }
}

function reportWork(setting: Setting, sides: readonly Side[], work: Work, [before, ...others]: Measured[][]): void {
  for (const figure of work.figures.slice(0, 2)) {
    for (const [index, now] of others.entries()) {
      const label = [sides[index + 1]!.mode ?? [], figure.name, figure.unit].flat().join(', ')
      const row: Row = { name: work.name, figure: label, better: isCost(figure) ? 'lower' : 'higher' }
      setting.report(row, { now: now.map(figure.of), before: before!.map(figure.of) })
    }
  }
}

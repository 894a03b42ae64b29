import { join } from 'node:path'
import {
  earlierOttla,
  type Kind,
  LOG_OPTIONS,
  OTTLA_MAIN,
  ottla,
  type Running,
  removeDirectory,
  start,
} from '../brokers.js'
import { CATCH_UP_WORKS } from '../catch-up.js'
import { CLUSTER_WORKS } from '../cluster/main.js'
import { type Name, portsOf, startNodes } from '../cluster/nodes.js'
import { untilAll } from '../cluster/partition-probe.js'
import { createTopic } from '../cluster/producer.js'
import { EVENT_WORKS } from '../events.js'
import { type Figure, fill, type Measurable, type Measured, measure, median, WORKS, type Work } from '../works.js'
import type { Results, Row } from './results.js'

/** Rows that are measured on the same processes. */
export interface Group {
  readonly rows: readonly string[]
  /** Measures the named rows once, with new processes. Reversed: the older version has the first turn. */
  round(rows: readonly string[], isReversed: boolean, results: Results): Promise<void>
}

export interface Setting {
  readonly folder: string
  /** The load generator. */
  readonly load: string
  /** The script that starts the older version. */
  readonly earlierMain: string
  /** The length of one measurement. */
  readonly seconds: number
}

type Side = 'now' | 'before'
type Sides<T> = Readonly<Record<Side, T>>

const START_ROW: Row = { name: 'process start', unit: 'ms', better: 'lower' }
const MEMORY_ROW: Row = { name: 'idle memory', unit: 'MiB', better: 'lower' }
const STARTS = 3
const IDLE_MS = 3000
/** Each measurement starts after this much of the same work: see works.ts. */
const RUN_IN_SECONDS = 0.7
/** Per work and version, so that V8 has compiled the code that the work needs. */
const WARM_SECONDS = 2
const FILL_MIB = 128
/** Only Kafka needs the long delay. Without it the log reuses its memory at once, and the run-in can be short. */
const OPTIONS = { ...LOG_OPTIONS, 'log.segment.delete.delay.ms': '100' }
const IN_SYNC_MS_MAX = 60_000

/** In the order A B B A, a machine that steadily speeds up or slows down favours neither version. */
function turns(isReversed: boolean): readonly Side[] {
  return isReversed ? ['before', 'now', 'now', 'before'] : ['now', 'before', 'before', 'now']
}

const isLatency = (work: Work) => work.args[0] === 'latency'

export function startGroup({ folder, earlierMain }: Setting): Group {
  const kinds: Sides<Kind> = { now: ottla, before: earlierOttla(earlierMain) }
  const startOne = (side: Side) => start(kinds[side], join(folder, `start-${side}`))
  const end = async (side: Side, broker: Running) => {
    await broker.stop()
    removeDirectory(join(folder, `start-${side}`))
  }
  return {
    rows: [START_ROW.name, MEMORY_ROW.name],
    async round(rows, isReversed, results) {
      if (rows.includes(START_ROW.name)) {
        const startMs = { now: [] as number[], before: [] as number[] }
        for (let index = 0; index < STARTS; index++) {
          for (const side of turns(isReversed)) {
            const broker = await startOne(side)
            startMs[side].push(broker.startMs)
            await end(side, broker)
          }
        }
        // The median ignores a start that something else delayed.
        results.add(START_ROW, { now: [median(startMs.now)], before: [median(startMs.before)] })
      }
      if (rows.includes(MEMORY_ROW.name)) {
        const brokers = { now: await startOne('now'), before: await startOne('before') }
        await new Promise(resolve => setTimeout(resolve, IDLE_MS))
        results.add(MEMORY_ROW, { now: [brokers.now.residentMib()], before: [brokers.before.residentMib()] })
        for (const side of ['now', 'before'] as const) await end(side, brokers[side])
      }
    },
  }
}

/** One broker, acks=1. */
export function brokerGroup(setting: Setting, works: readonly Work[] = [...WORKS, ...CATCH_UP_WORKS]): Group {
  const kinds: Sides<Kind> = { now: ottla, before: earlierOttla(setting.earlierMain) }
  return loadGroup(setting, works, async (side, directory) => start(kinds[side], directory, OPTIONS))
}

/** One broker with JSON events. Java must be installed, because its client builds the batches. */
export function eventGroup(setting: Setting): Group {
  return brokerGroup(setting, EVENT_WORKS)
}

/** Three nodes, acks=all. */
export function clusterGroup(setting: Setting): Group {
  const names: Sides<Name> = { now: 'Ottla', before: 'Earlier' }
  const mains: Sides<string> = { now: OTTLA_MAIN, before: setting.earlierMain }
  const works = CLUSTER_WORKS.filter(work => !isLatency(work))
  return loadGroup(setting, works, async (side, directory) => {
    const cluster = startNodes(names[side], directory, OPTIONS, mains[side])
    const ports = portsOf(names[side])
    const topics = [...new Set(works.map(work => work.topic))]
    for (const topic of topics) await createTopic(ports, topic)
    const limit = { what: 'in sync', limitMs: IN_SYNC_MS_MAX }
    await Promise.all(ports.map(port => untilAll(port, topics, ({ isr }) => isr.length === ports.length, limit)))
    return cluster
  })
}

function loadGroup(
  { folder, load, seconds }: Setting,
  works: readonly Work[],
  startOne: (side: Side, directory: string) => Promise<Measurable & Pick<Running, 'stop'>>,
): Group {
  const measureOnce = (broker: Measurable, work: Work) =>
    // The load generator waits before it measures latency, so a run-in would only take time.
    measure(load, broker, work, isLatency(work) ? 2 * seconds : seconds, isLatency(work) ? 0 : RUN_IN_SECONDS)
  return {
    rows: works.map(work => work.name),
    async round(rows, isReversed, results) {
      const chosen = works.filter(work => rows.includes(work.name))
      const order = turns(isReversed)
      const brokers = new Map<Side, Awaited<ReturnType<typeof startOne>>>()
      try {
        for (const side of new Set(order)) brokers.set(side, await startOne(side, join(folder, `load-${side}`)))
        for (const work of chosen) {
          for (const broker of brokers.values()) {
            await work.prepare?.(load, broker)
            if (work.fillMib !== undefined) await fill(load, broker, work.topic, FILL_MIB)
            await measure(load, broker, work, WARM_SECONDS, 0)
          }
          const measured = { now: [] as Measured[], before: [] as Measured[] }
          for (const side of order) measured[side].push(await measureOnce(brokers.get(side)!, work))
          addTo(results, work, measured)
        }
      } finally {
        for (const broker of brokers.values()) await broker.stop()
      }
      for (const side of brokers.keys()) removeDirectory(join(folder, `load-${side}`))
    },
  }
}

/** The figure in which the versions are compared. */
function comparedOf(work: Work): Omit<Row, 'name'> & Pick<Figure, 'of'> {
  if (isLatency(work)) return { unit: 'ms (p50)', better: 'lower', of: m => m.p50_ms }
  if (!EVENT_WORKS.includes(work)) return { unit: 'MiB/s', better: 'higher', of: m => m.mib_s }
  const { name, unit, of } = work.figures[0]!
  return { unit: `${unit} ${name}`, better: 'higher', of }
}

function addTo(results: Results, work: Work, measured: Sides<readonly Measured[]>): void {
  const { of, ...row } = comparedOf(work)
  const pairOf = (of: (m: Measured) => number) => ({ now: measured.now.map(of), before: measured.before.map(of) })
  results.add(
    { name: work.name, ...row },
    pairOf(of),
    pairOf(m => (m.rec_s * m.seconds) / m.cpuSeconds),
  )
}

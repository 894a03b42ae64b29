import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { ascending } from '#src/base/lists.js'
import { FRESH_MS } from '#storage/log/reading/fresh-ranges.js'
import type { Running } from './brokers.js'

const run = promisify(execFile)

/** Ottla does not check records again while they are fresh. So a pass over the same records waits this long. */
export const untilStale = () => sleep(FRESH_MS + 50)

/** The output of the load generator. */
export interface LoadResult {
  readonly seconds: number
  readonly mib_s: number
  readonly req_s: number
  readonly rec_s: number
  readonly p50_ms: number
  readonly p99_ms: number
  readonly p999_ms: number
  /** The CPU time of the process `--pid`. */
  readonly cpu_s: number
}

/** The broker that a load runs against. */
export type Measurable = Pick<Running, 'kind' | 'cpuSeconds'> & Partial<Pick<Running, 'pid' | 'directory'>>

export interface Measured extends LoadResult {
  readonly cpuSeconds: number
  /** The part of the CPU time that the event loop used, if the work has `measuresLoop`. */
  readonly loopSeconds?: number
}

/** A figure in which the brokers are compared. */
export interface Figure {
  readonly name: string
  readonly unit: string
  readonly of: (measured: Measured) => number
  /** True if neither a higher nor a lower value is better, so that the figure gets no ratio. */
  readonly isNeutral?: boolean
}

export interface Work {
  readonly name: string
  readonly topic: string
  readonly args: readonly string[]
  /** A comparison with an older commit uses the first two. */
  readonly figures: readonly Figure[]
  /** Whether the system first writes back all dirty pages, so that no broker pays for those of the one before it. */
  readonly startsClean?: boolean
  readonly measuresLoop?: boolean
  /** Creates the files and topics of the work. It is called once per broker, before the warm-up. */
  prepare?(load: string, broker: Measurable): Promise<void>
  /** Replaces the usual measurement, which is a run-in and then one run of the load generator. */
  measure?(load: string, broker: Measurable, seconds: number): Promise<Measured>
}

const mibPerCpuSecond = (m: Measured) => (m.mib_s * m.seconds) / m.cpuSeconds
export const requestsPerCpuSecond = (m: Measured) => (m.req_s * m.seconds) / m.cpuSeconds

export const rate: Figure = { name: 'throughput', unit: 'MiB/s', of: m => m.mib_s }
export const perCpu: Figure = { name: 'per CPU second', unit: 'MiB', of: mibPerCpuSecond }
export const p50: Figure = { name: 'p50', unit: 'ms', of: m => m.p50_ms }
export const p99: Figure = { name: 'p99', unit: 'ms', of: m => m.p99_ms }
const requestsPerCpu: Figure = { name: 'per CPU second', unit: 'requests', of: requestsPerCpuSecond }

function fetch(name: string, bytes: number): Work {
  const topic = 'fill'
  const args = ['fetch', '--fetch-max', String(bytes)]
  return { name, topic, args, figures: [perCpu, rate, p99], prepare: (load, broker) => fill(load, broker, topic, 512) }
}

function produce(name: string, batchBytes: number): Work {
  return {
    name,
    topic: 'bench',
    args: ['produce', '--conns', '1', '--depth', '4', '--batch', String(batchBytes), '--record', '1024'],
    figures: [perCpu, rate, p99],
  }
}

/** One broker, acks=1. */
export const WORKS: readonly Work[] = [
  produce('produce 16 KiB batches', 16384),
  produce('produce 64 KiB batches', 65536),
  produce('produce 1 MiB batches', 1 << 20),
  {
    name: 'produce 1 KiB batches, pipelined',
    topic: 'bench',
    args: ['produce', '--conns', '8', '--depth', '64', '--batch', '1024', '--record', '900'],
    figures: [requestsPerCpu, rate, p99],
  },
  fetch('fetch 64 KiB at a time', 65536),
  fetch('fetch 1 MiB at a time', 1 << 20),
  {
    name: 'tail fetch: produce to consume, 1,000 batches/s',
    topic: 'tail',
    args: ['latency', '--rate', '1000', '--batch', '1024', '--record', '900'],
    figures: [{ ...requestsPerCpu, unit: 'batches' }, p50, p99],
  },
]

/**
 * Each measurement starts after this much of the same work. While the other broker has its turn, the host takes back
 * free memory within a second, and using it again costs fourteen times as much (3,400 us instead of 250 for each MiB of
 * page cache). The run-in lasts until the log reuses its own memory: see the delay in LOG_OPTIONS.
 */
export const RUN_IN_SECONDS = 3
/** Enough for a work that does not write at full speed. */
const SHORT_RUN_IN_SECONDS = 0.3

/** Runs the load generator for at most `seconds`. It runs in its own folder, where `--file` finds batches. */
export async function runLoad(
  load: string,
  broker: Measurable,
  topic: string,
  args: readonly string[],
  seconds: number,
): Promise<LoadResult> {
  const all = [...args, '--port', String(broker.kind.port), '--topic', topic, '--seconds', String(seconds)]
  const { stdout } = await run(load, all, { cwd: dirname(load), timeout: Math.ceil(seconds + 60) * 1000 })
  return JSON.parse(stdout) as LoadResult
}

/** Whether the options `--only` and `--except`, which are lists of words, select the row with this name. */
export function isSelected(
  name: string,
  { only, except = '' }: { readonly only: string; readonly except?: string },
): boolean {
  // The comma in a number such as 10,000 does not separate words.
  const isNamedIn = (words: string) => words.split(/,(?!000)/).some(word => name.includes(word))
  return isNamedIn(only) && (except === '' || !isNamedIn(except))
}

/** Runs one work against a running broker. */
export async function measure(
  load: string,
  broker: Measurable,
  work: Work,
  seconds: number,
  runInSeconds = RUN_IN_SECONDS,
): Promise<Measured> {
  if (work.measure !== undefined) return work.measure(load, broker, seconds)
  if (work.startsClean) await run('sync')
  // The load generator reads an exact clock of one process. The CPU time of a cluster has steps of 10 ms.
  const args = broker.pid === undefined ? work.args : [...work.args, '--pid', String(broker.pid)]
  const runFor = (time: number) => runLoad(load, broker, work.topic, args, time)
  const fillsLog = args[0] === 'produce' || (args[0] === 'transactions' && !args.includes('--txn-rate'))
  if (runInSeconds > 0) await runFor(fillsLog ? runInSeconds : Math.min(runInSeconds, SHORT_RUN_IN_SECONDS))
  const before = broker.cpuSeconds()
  const loopBefore = work.measuresLoop ? readLoopSeconds(broker) : null
  const results: LoadResult[] = []
  const end = performance.now() + seconds * 1000
  const isPass = args[0] === 'fetch' || args[0] === 'catch-up'
  do {
    if (isPass) await untilStale()
    results.push(await runFor(seconds))
  } while (isPass && performance.now() < end)
  const all = combine(results)
  const cpuSeconds = broker.pid === undefined ? Math.max(broker.cpuSeconds() - before, 0.01) : all.cpu_s
  return { ...all, cpuSeconds, ...(loopBefore === null ? {} : { loopSeconds: readLoopSeconds(broker) - loopBefore }) }
}

/** Returns the CPU time of the main thread, which runs the event loop. Kafka has no such loop, so it gets NaN. */
function readLoopSeconds({ kind, pid }: Measurable): number {
  if (kind.name === 'Kafka') return Number.NaN
  return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8'), 10) / 1e9
}

/** Combines several runs: averages rates by time, and takes the median of latencies. */
export function combine(results: readonly LoadResult[]): LoadResult {
  const seconds = results.reduce((sum, result) => sum + result.seconds, 0)
  const rate = (of: (result: LoadResult) => number) =>
    results.reduce((sum, result) => sum + of(result) * result.seconds, 0) / seconds
  const middle = (of: (result: LoadResult) => number) => median(results.map(of))
  return {
    seconds,
    cpu_s: results.reduce((sum, result) => sum + result.cpu_s, 0),
    mib_s: rate(result => result.mib_s),
    req_s: rate(result => result.req_s),
    rec_s: rate(result => result.rec_s),
    p50_ms: middle(result => result.p50_ms),
    p99_ms: middle(result => result.p99_ms),
    p999_ms: middle(result => result.p999_ms),
  }
}

export function median(values: readonly number[]): number {
  const sorted = ascending(values)
  const half = sorted.length >> 1
  return sorted.length % 2 === 1 ? sorted[half]! : (sorted[half - 1]! + sorted[half]!) / 2
}

/** Writes `mib` MiB in 64 KiB batches. */
export async function fill(load: string, broker: Measurable, topic: string, mib: number): Promise<void> {
  const args = ['produce', '--conns', '1', '--depth', '4', '--batch', '65536', '--record', '1024', '--mib', String(mib)]
  await runLoad(load, broker, topic, args, 120)
}

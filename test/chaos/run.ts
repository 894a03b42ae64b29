import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { createNodeRandom } from '#src/runtime/node/random.js'
import type { SuiteContext } from '../harness/checks.js'
import { describeError } from '../harness/checks.js'
import { SeededRandom } from '../support/random.js'
import { CLOUD_VOLUME, SlowDisk } from '../support/slow/disk.js'
import { HistoryChecker, type Violation } from './checker.js'
import type { ClientName } from './clients.js'
import { ClusterClient } from './cluster-client.js'
import type { Fault } from './faults.js'
import { readAll } from './finish.js'
import { GapMeter } from './gaps.js'
import { type ChaosEvent, HistoryLog } from './history.js'
import { copyProgram, Node } from './nodes.js'
import { ProxyNetwork } from './proxy.js'
import { calm, EXACT_PARTITIONS, leaders, type Scene } from './scene.js'
import { SmallDisk } from './small-disk.js'
import { Workload } from './workload.js'

const NODES = 3
const PORTS_A_NODE = 10
export const PORTS = (NODES + 1) * PORTS_A_NODE
const QUIET_MS = 1500
/** With so little unwritten data allowed, a stall soon blocks appends, although the load is small. */
const DIRTY_MIB = 1
/** Writers of real clients whose gaps are measured. */
const CLIENT_WRITERS = ['kafkajs-idempotent', 'librdkafka-idempotent']

export interface RunOptions {
  readonly minutes: number
  readonly seed: number
  readonly faults: readonly Fault[]
  readonly clients: readonly ClientName[]
  readonly host: string
  readonly firstPort: number
  /** Options of the nodes, which override those in nodes.ts. */
  readonly overrides: Readonly<Record<string, string>>
  /** Gives each node a disk that can be throttled and stalled. */
  readonly hasSlowDisks: boolean
  /** The parent of the folder for this run. */
  readonly parent: string
  readonly print: (line: string) => void
}

/** A fault, with the longest times without an acknowledgement, ms. */
export interface Happened {
  readonly fault: string
  /** Partitions with a leader on an affected node. */
  readonly hitMs: number
  /** Other partitions. */
  readonly otherMs: number
  /** Idempotent producers of real clients. */
  readonly clientsMs: readonly number[]
  /** From the end of the fault until the cluster had recovered. */
  readonly wholeMs: number
}

export interface Outcome {
  readonly violations: readonly Violation[]
  readonly happened: readonly Happened[]
  readonly checker: HistoryChecker
  readonly events: number
  readonly folder: string
  readonly historyFile: string
  readonly skipped: readonly string[]
}

interface Cluster extends Scene {
  readonly folder: string
  readonly log: HistoryLog
  readonly meter: GapMeter
  readonly checker: HistoryChecker
}

async function makeSlowDisk(): Promise<SlowDisk> {
  const disk = await SlowDisk.create()
  await disk.throttle(CLOUD_VOLUME)
  await disk.limitDirty(DIRTY_MIB)
  return disk
}

/** One node has everything on its slow disk. The others have the metadata log and half of their replicas elsewhere. */
function directoriesOf(id: number, folder: string, slowDisk: SlowDisk | undefined, seed: number): string[] {
  const fast = join(folder, `data-${id}`, 'log')
  if (slowDisk === undefined) return [fast]
  const slow = join(slowDisk.path, 'log')
  return id % NODES === seed % NODES ? [slow] : [fast, slow]
}

/** Creates folders, proxy and clients, then formats and starts the nodes. */
async function makeCluster(options: RunOptions): Promise<Cluster> {
  const folder = mkdtempSync(join(options.parent, 'chaos-'))
  const checker = new HistoryChecker()
  const meter = new GapMeter()
  const heard = (event: ChaosEvent) => {
    checker.add(event)
    if (event.e === 'ack' && CLIENT_WRITERS.includes(event.w)) meter.acknowledged(event.w, performance.now())
    if (event.e === 'wrong') options.print(`WRONG: ${event.what}`)
    if (event.e === 'replaced') options.print(`replaced ${event.client}: ${event.why}`)
  }
  const log = new HistoryLog(join(folder, 'history.jsonl'), [heard])
  const random = new SeededRandom(options.seed)
  const proxy = new ProxyNetwork()
  const program = copyProgram(folder)
  const clusterId = createNodeRandom().uuid()
  const { host, firstPort, overrides } = options
  const ids = Array.from({ length: NODES }, (_, i) => i + 1)
  const portOf = (id: number) => firstPort + id * PORTS_A_NODE
  const onUnexpectedEnd = (what: string) => log.add({ e: 'wrong', what })
  const shared = { host, folder, program, proxy, overrides, onUnexpectedEnd }
  const slowDisks = options.hasSlowDisks ? await Promise.all(ids.map(makeSlowDisk)) : []
  const nodes = ids.map(id => {
    const directories = directoriesOf(id, folder, slowDisks[id - 1], options.seed)
    return new Node({ id, port: portOf(id), directories, ...shared })
  })
  const disks = options.hasSlowDisks
    ? []
    : nodes.map(node => SmallDisk.mount(node.process.data)).filter(disk => disk !== null)
  const addresses = nodes.map(node => node.address)
  const client = new ClusterClient({ name: 'chaos-observer', addresses, requestTimeoutMs: 5000 })
  const unheard = (since: number) => {
    const writers = Array.from({ length: EXACT_PARTITIONS }, (_, p) => `exact-${p}`)
    return writers.filter(w => meter.lastOf(w) > 0 && meter.lastOf(w) < since).map(w => `${w} is acknowledged nothing`)
  }
  const say = options.print
  return { nodes, proxy, client, random, disks, slowDisks, clusterId, unheard, say, folder, log, meter, checker }
}

async function startCluster({ nodes, clusterId }: Cluster): Promise<void> {
  const random = createNodeRandom()
  const initial = nodes.map(node => {
    const { host, port } = node.controllerEndpoint
    return `${node.id}@${host}:${port}:${random.uuid()}`
  })
  for (const node of nodes) {
    node.configure(nodes)
    mkdirSync(node.process.data, { recursive: true })
    await node.process.format(clusterId, ['--initial-controllers', initial.join()])
  }
  await Promise.all(nodes.map(node => node.start()))
}

/** Injects one fault and waits until the cluster has recovered. */
async function happen(cluster: Cluster, fault: Fault, options: RunOptions): Promise<Happened> {
  const { meter, log, print } = { ...cluster, ...options }
  const nodes = await fault.choose(cluster)
  await pause(QUIET_MS)
  const ids = nodes.map(({ id }) => id)
  const hit: string[] = []
  const other: string[] = []
  for (const [p, leader] of await leaders(cluster)) (ids.includes(leader) ? hit : other).push(`exact-${p}`)
  const begun = performance.now()
  const time = new Date().toISOString()
  const note = await fault.run(cluster, nodes)
  const until = performance.now()
  await calm(cluster)
  const whole = performance.now()
  log.add({ e: 'fault', fault: fault.name, nodes: ids, at: Math.round(begun), until: Math.round(until), time, note })
  const longest = (writers: readonly string[]) => Math.round(meter.longest(writers, begun, whole))
  const [hitMs, otherMs] = [longest(hit), longest(other)]
  const clientsMs = CLIENT_WRITERS.map(writer => longest([writer]))
  const wholeMs = Math.round(whole - until)
  print(
    `${fault.name} of ${ids.join(', ')}: ${note}; longest gaps ${hitMs} ms (affected partitions) and ${otherMs} ms (others); recovered after ${wholeMs} ms`,
  )
  return { fault: fault.name, hitMs, otherMs, clientsMs, wholeMs }
}

/** All faults in random order, repeatedly. */
function* deck(faults: readonly Fault[], random: SeededRandom): Generator<Fault> {
  for (;;) {
    const shuffled = faults.flatMap(fault => Array<Fault>(fault.weight ?? 1).fill(fault))
    for (let i = shuffled.length - 1; i > 0; i--) {
      const j = random.below(i + 1)
      ;[shuffled[i], shuffled[j]] = [shuffled[j]!, shuffled[i]!]
    }
    yield* shuffled
  }
}

/** A complete run. Throws only if it cannot start; later errors are violations. */
export async function run(context: SuiteContext, options: RunOptions): Promise<Outcome> {
  const cluster = await makeCluster(options)
  for (const disk of cluster.disks) context.defer(() => disk.unmount())
  const { folder, log, checker, random, nodes, meter } = cluster
  options.print(`folder ${folder}`)
  const happened: Happened[] = []
  const skipped: string[] = []
  const possible = options.faults.filter(fault => {
    const why = fault.impossible?.(cluster) ?? null
    if (why !== null) skipped.push(`${fault.name}: skipped, ${why}`)
    return why === null
  })
  // Clients use their own generator, because their number of draws differs between runs.
  const load = { client: cluster.client, movesBetween: nodes.map(({ id }) => id), changesTopics: true }
  const workload = new Workload(load, new SeededRandom(options.seed + 1), meter, event => log.add(event))
  try {
    await startCluster(cluster)
    await workload.start(folder, options.clients)
    workload.broken.catch((error: unknown) =>
      log.add({ e: 'wrong', what: `a client of ours broke: ${describeError(error)}` }),
    )
    await calm(cluster)
    const deadline = performance.now() + options.minutes * 60_000
    if (possible.length > 0) {
      for (const fault of deck(possible, random)) {
        if (performance.now() > deadline) break
        happened.push(await happen(cluster, fault, options))
      }
    }
    options.print('faults have ended: waiting for pending requests')
    await workload.stop()
    await calm({ ...cluster, unheard: () => [] })
    options.print('reading all partitions from every node')
    await readAll({ client: cluster.client, holders: () => nodes }, event => log.add(event))
    options.print('stopping the nodes')
    await Promise.all(nodes.map(node => node.stop()))
  } catch (error) {
    log.add({ e: 'wrong', what: describeError(error) })
  } finally {
    workload.kill()
    cluster.client.close()
    for (const disk of cluster.slowDisks) await disk.resume()
    for (const node of nodes) if (node.process.isRunning) await node.kill()
    cluster.proxy.close()
    await log.close()
  }
  const violations = checker.finish()
  if (violations.length > 0) keepData(cluster)
  for (const disk of cluster.disks) disk.unmount()
  await Promise.all(cluster.slowDisks.map(disk => disk.close()))
  if (violations.length === 0) for (const node of nodes) rmSync(node.process.data, { recursive: true, force: true })
  const historyFile = log.path
  return { violations, happened, checker, events: log.events, folder, historyFile, skipped }
}

/** Copies data from memory to the disk. */
function keepData({ nodes, disks, slowDisks, folder }: Cluster): void {
  for (const node of disks.length > 0 ? nodes : []) {
    cpSync(node.process.data, join(folder, `kept-${node.id}`), { recursive: true })
  }
  for (const [index, { path }] of slowDisks.entries()) {
    cpSync(path, join(folder, `kept-${nodes[index]!.id}`), { recursive: true })
  }
}

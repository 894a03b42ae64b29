import { join } from 'node:path'
import { Program } from '../../harness/program.js'
import { until } from '../../support/wait.js'
import { countPlacements, createTopic, findKeys, SETUP_MS_MAX } from './admin.js'
import type { Cluster } from './cluster.js'
import { ClusterLedger } from './ledger.js'
import { PauseMeter } from './pauses.js'
import type { ClientCommand, Plan } from './plan.js'
import { Probe } from './probe.js'

const PROBE_INTERVAL_MS = 100
/** The partitions that --partitions adds get fewer records, to keep the load light. */
const WIDE_INTERVAL_MS = 4000

/** Runs the probe and the real clients, and records their progress. */
export class Workload {
  readonly meter = new PauseMeter()
  readonly ledger = new ClusterLedger()
  readonly programs: Program[] = []
  readonly #probes: Probe[] = []
  readonly #cluster: Cluster
  readonly #plan: Plan

  constructor(cluster: Cluster, plan: Plan) {
    this.#cluster = cluster
    this.#plan = plan
  }

  /** Resolves when every client has made progress on each of its tracks. */
  async start(): Promise<void> {
    const { partitions, clients } = this.#plan
    const placements = countPlacements(this.#cluster)
    await this.#startProbe('probe', placements, PROBE_INTERVAL_MS)
    if (partitions > placements) await this.#startProbe('wide', partitions - placements, WIDE_INTERVAL_MS)
    await this.#untilTracks('probe', Math.max(partitions, placements))
    await Promise.all(clients.map(client => this.#startClient(client)))
  }

  async stop(): Promise<void> {
    for (const probe of this.#probes) probe.stop()
    await Promise.all(this.programs.map(program => program.stop('SIGKILL')))
  }

  /** Closes the transactional producers, and starts new ones at the given time. */
  suspendTransactions(resumeAt: number): void {
    for (const program of this.programs) {
      program.writeLine(String(resumeAt))
      this.meter.suspend(`${program.name} transact`, resumeAt)
    }
  }

  async #startProbe(topic: string, partitions: number, intervalMs: number): Promise<void> {
    await createTopic(this.#cluster, topic, partitions)
    const onAcknowledged = (partition: number, value: string) => {
      const now = Date.now()
      this.meter.record('probe', `${topic}-${partition}`, now, now + intervalMs - PROBE_INTERVAL_MS)
      this.ledger.add(topic, partition, value)
    }
    this.#probes.push(new Probe(this.#cluster, { topic, intervalMs, timeoutMs: 1000, onAcknowledged }))
  }

  async #startClient({ name, command }: ClientCommand): Promise<void> {
    const cluster = this.#cluster
    const { nodes, folder, isTuned } = this.#plan
    const partitions = countPlacements(cluster)
    for (const topic of [name, `${name}-transactions`]) await createTopic(cluster, topic, partitions)
    const env = {
      SICK_BOOTSTRAP: cluster.bootstrap,
      SICK_PARTITIONS: String(partitions),
      SICK_GROUPS: (await findKeys(cluster, 'group', name)).join(),
      SICK_TRANSACTIONAL_IDS: (await findKeys(cluster, 'transaction', name)).join(),
      SICK_CA: cluster.caFile,
      SICK_TUNED: String(isTuned),
      KAFKAJS_NO_PARTITIONER_WARNING: '1',
    }
    const onLine = (line: string) => {
      const [at, activity, track, topic, partition, value] = line.split(' ')
      this.meter.record(`${name} ${activity}`, track!, Number(at))
      if (value !== undefined) this.ledger.add(topic!, Number(partition), value)
    }
    this.programs.push(new Program(name, command, { env, onLine, logFile: join(folder, `${name}.log`), niceness: 0 }))

    const tracks = { produce: partitions, consume: nodes * partitions, commit: nodes, transact: nodes }
    for (const [activity, count] of Object.entries(tracks)) await this.#untilTracks(`${name} ${activity}`, count)
  }

  async #untilTracks(activity: string, count: number): Promise<void> {
    const read = () => {
      for (const program of this.programs) program.assertRunning()
      return this.meter.countTracks(activity)
    }
    const what = `${count} tracks of ${activity}`
    await until(read, tracks => tracks === count, { what, pause: 50, timeoutMs: SETUP_MS_MAX })
  }
}

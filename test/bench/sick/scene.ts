/** What a fault can act on, and the steps that several faults share. */
import { setTimeout as pause } from 'node:timers/promises'
import { countPlacements, createTopic } from './admin.js'
import type { Cluster, ClusterNeeds } from './cluster.js'
import { ipOf } from './network.js'
import { batchOf, Probe } from './probe.js'
import type { Workload } from './workload.js'

export interface Scene {
  readonly cluster: Cluster
  /** The clients of the benchmark. The suite `failover` has other clients. */
  readonly workload?: Workload
  readonly folder: string
  readonly victim: number
  /** The other nodes. The first one is not the active controller. */
  readonly peers: readonly number[]
  readonly endsAt: number
  /** Remarks to print below the table. */
  readonly notes: string[]
}

export interface Fault extends ClusterNeeds {
  readonly about: string
  /** True if the fault hits all nodes alike. */
  readonly hasNoVictim?: boolean
  /** Runs while the cluster is still healthy. */
  readonly prepare?: (cluster: Cluster) => Promise<unknown>
  /** Causes the fault, and resolves when it has been healed. */
  readonly run: (scene: Scene) => Promise<void>
}

/** Waits until the fault ends, but for at most `msMax`. */
export function hold({ endsAt }: Scene, msMax = Infinity): Promise<void> {
  return pause(Math.max(0, Math.min(msMax, endsAt - Date.now())))
}

/** Returns an nftables expression that matches the packets from some hosts to others. */
export function packets(from: readonly number[], to: readonly number[]): string {
  return `ip saddr { ${from.map(ipOf)} } ip daddr { ${to.map(ipOf)} }`
}

/** Returns rules that apply a statement to the packets between the victim and its peers, in both directions. */
export function onLinks({ victim, peers }: Pick<Scene, 'victim' | 'peers'>, statement: string): string[] {
  return [`${packets([victim], peers)} ${statement}`, `${packets(peers, [victim])} ${statement}`]
}

export function dropPercent(percent: number): string {
  return `numgen random mod 100 < ${percent} drop`
}

export async function filter(scene: Scene, rules: readonly string[], msMax?: number): Promise<void> {
  scene.cluster.network.setRules(rules)
  await hold(scene, msMax)
  scene.cluster.network.setRules([])
}

export async function freeze(scene: Scene, ids: readonly number[], msMax?: number): Promise<void> {
  for (const id of ids) scene.cluster.nodes.get(id)!.freeze()
  await hold(scene, msMax)
  for (const id of ids) scene.cluster.nodes.get(id)!.thaw()
}

/** Repeats a step until the fault ends, with a healthy period after each. */
export async function repeat(scene: Scene, healthyMs: number, step: () => Promise<void>): Promise<void> {
  while (Date.now() < scene.endsAt) {
    await step()
    await hold(scene, healthyMs)
  }
}

export function createLoadTopic(cluster: Cluster): Promise<void> {
  const configs = { 'segment.bytes': 32 << 20, 'retention.bytes': 64 << 20, 'file.delete.delay.ms': 2000 }
  return createTopic(cluster, 'load', countPlacements(cluster), configs)
}

/** Writes batches to each partition of the load topic until the fault ends. Returns the throughput in MiB/s. */
export async function writeLoad(scene: Scene, batchKib: number, intervalMs: number): Promise<number> {
  const startedAt = Date.now()
  const batch = batchOf(Array.from({ length: batchKib }, () => Buffer.alloc(1024, 'x')))
  let batches = 0
  const onAcknowledged = () => batches++
  const writer = new Probe(scene.cluster, { topic: 'load', batch, intervalMs, timeoutMs: 30_000, onAcknowledged })
  await hold(scene)
  writer.stop()
  return (batches * batchKib) / 1024 / ((Date.now() - startedAt) / 1000)
}

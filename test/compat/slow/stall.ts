/** A disk of one node does nothing for 15 seconds, while real producers write to partitions that it leads and follows. */

import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { CLOUD_VOLUME } from '../../support/slow/disk.js'
import { eventually } from '../../support/wait.js'
import { type Observation, observe, prepareBystanders } from './bystanders.js'
import { type ClusterPlan, SlowCluster } from './cluster.js'
import type { Case, Report, Run } from './report.js'
import { createTopic, range } from './topics.js'
import { CLIENTS, Writers } from './writers.js'

const TOPIC = 'written'
const STALL_MS = 15_000
/** A leader stays for six seconds. */
const GAP_MS_MAX = 9000
/** How long a node may take after the stall to be in sync again. */
const RETURN_MS_MAX = 45_000
/** A node stays away twice as long after each further stall, so each gets only one before the cluster is replaced. */
const RUNS_PER_CLUSTER = 3
/** ext4 commits its journal at this interval. What a stall blocks depends on its distance to the next commit. */
const JOURNAL_MS = 5000

/** Each node leads one partition in each directory. All replicas of a partition are in the same kind of directory. */
const directoryOf = (partition: number): number => Math.floor(partition / 3)

async function stallOnce(cluster: SlowCluster, writers: Writers, run: Run, what: Observation): Promise<void> {
  const [disk, { directories }] = [cluster.diskOf(what.victim), what.victim]
  let begun = 0
  await observe(cluster, run, what, async () => {
    begun = Date.now()
    await disk.stall()
    await pause(STALL_MS)
    const { waiting } = await disk.counts()
    await disk.resume()
    assert.ok(waiting > 0, 'nothing has waited for the stalled device')
    await writers.untilAcknowledged()
    const isWhole = () => cluster.assertWhole(true)
    await eventually(isWhole, RETURN_MS_MAX, 250).catch((error: Error) => {
      run.missed(`${RETURN_MS_MAX} ms after the stall, ${error.message}`)
    })
    run.figure('whole after ms', Date.now() - begun - STALL_MS)
  })
  const ended = Date.now()
  await cluster.settle()
  await writers.untilAcknowledged()
  for (const [index, directory] of directories.entries()) {
    const kind = directory.startsWith(disk.path) ? 'stalled' : 'healthy'
    const partitions = range(3 * directories.length).filter(partition => directoryOf(partition) === index)
    for (const client of CLIENTS) {
      const gaps = partitions.map(partition => writers.longestGapMs(client, [partition], begun, ended))
      run.figure(`${client}, ${kind} ms`, Math.max(...gaps))
      if (Math.max(...gaps) <= GAP_MS_MAX) continue
      run.missed(`${client} waited ${gaps.join(', ')} ms for the partitions of nodes 1 to 3 on the ${kind} disk`)
    }
  }
  run.figure('read back', await writers.readBack())
}

async function stallEachNode(cluster: SlowCluster, plan: ClusterPlan, runs: number, report: Report): Promise<void> {
  const isOnlyDisk = plan.directories.length === 1
  const first = await cluster.quorumLeader()
  // If a node loses its only disk, the other clients use the two other nodes.
  await prepareBystanders(cluster, isOnlyDisk ? 2 : 3)
  const replicas = plan.directories.flatMap(() => cluster.nodes.map(node => cluster.replicasFrom(node)))
  await createTopic(cluster, { name: TOPIC, replicas, directoryOf })
  for (const node of cluster.nodes) await cluster.diskOf(node).throttle(CLOUD_VOLUME)
  await Writers.run(cluster, TOPIC, replicas.length, async writers => {
    for (const index of range(runs)) {
      await pause((Math.random() * JOURNAL_MS) / 2)
      const victim = cluster.after(first, index)
      const what = isOnlyDisk ? { victim, serving: cluster.after(victim), mayStepDown: true } : { victim }
      await report.measure(run => stallOnce(cluster, writers, run, what))
    }
  })
}

function stalls(plan: ClusterPlan): Case['run'] {
  return async (subject, runs, report) => {
    for (let left = runs; left > 0; left -= RUNS_PER_CLUSTER) {
      await SlowCluster.run(subject, plan, cluster =>
        stallEachNode(cluster, plan, Math.min(left, RUNS_PER_CLUSTER), report),
      )
    }
  }
}

export const stalledDirectory: Case = {
  name: 'stall',
  about: 'one of two data disks stalls for 15 s, on the quorum leader and then on each other node',
  runs: 3,
  run: stalls({ name: 'stall', directories: ['fast', 'slow'] }),
}

export const stalledOnlyDisk: Case = {
  name: 'stall-only-disk',
  about: 'the disk with all data and the metadata log stalls for 15 s, on the quorum leader and then on another node',
  runs: 2,
  run: stalls({ name: 'stall-only-disk', directories: ['slow'] }),
}

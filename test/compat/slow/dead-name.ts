/** The quorum leader dies, and its name goes with it, as the name of a container does. */

import { setTimeout as pause } from 'node:timers/promises'
import { median } from '../../bench/works.js'
import { ClusterClient } from '../../chaos/cluster-client.js'
import { SlowCalls } from '../../support/slow/calls.js'
import { hostNameOf, SlowCluster } from './cluster.js'
import type { Case } from './report.js'
import { batchOf, createTopic, produce, range } from './topics.js'

const TOPIC = 'written'
const SLOW_LOOKUP_MS = 10_000
/** How much longer than with a fast name server writes may pause. */
const EXTRA_MS_MAX = 1000
/** Lookups may pile up after writes have resumed, so a run lasts longer than a slow lookup. */
const RUN_MS_MIN = SLOW_LOOKUP_MS + 2000
const RUN_MS_MAX = 40_000
const PAUSE_MS = 20

/** Writes to a partition, wherever its leader is, for at least `durationMs`. Returns the longest pause. */
async function longestPause(addresses: readonly string[], partition: number, durationMs: number): Promise<number> {
  const client = new ClusterClient({ name: 'slow-writer', addresses, requestTimeoutMs: RUN_MS_MAX })
  const begun = performance.now()
  let [last, longest] = [begun, 0]
  while (last - begun <= durationMs && performance.now() - begun < RUN_MS_MAX) {
    try {
      await produce(await client.leader(TOPIC, partition), TOPIC, [partition], batchOf(1, 100))
      longest = Math.max(longest, performance.now() - last)
      last = performance.now()
    } catch {
      client.forget()
    }
    await pause(PAUSE_MS)
  }
  client.close()
  return Math.max(longest, performance.now() - last)
}

/** Kills the quorum leader and starts it again afterwards. Returns the longest pause of writes to any partition. */
async function killLeader(cluster: SlowCluster, calls: SlowCalls, lookupMs: number): Promise<number> {
  const victim = await cluster.quorumLeader()
  const survivors = cluster.nodes.filter(node => node !== victim).map(node => node.address)
  calls.failLookups(hostNameOf(victim.id), lookupMs)
  await victim.kill()
  const durationMs = lookupMs === 0 ? 0 : RUN_MS_MIN
  const pauses = await Promise.all(range(3).map(partition => longestPause(survivors, partition, durationMs)))
  calls.failLookups(hostNameOf(victim.id), null)
  await victim.start()
  await cluster.settle()
  return Math.max(...pauses)
}

export const deadName: Case = {
  name: 'dead-name',
  about: 'the quorum leader dies, and lookups of its name take 10 s to fail',
  runs: 3,
  run: async (subject, runs, report) => {
    const calls = new SlowCalls()
    const plan = { name: 'dead-name', directories: ['fast'], usesNames: true, env: () => calls.env } as const
    const body = async (cluster: SlowCluster) => {
      await createTopic(cluster, { name: TOPIC, replicas: cluster.nodes.map(node => cluster.replicasFrom(node)) })
      const lookups = () => cluster.nodes.reduce((sum, { id }) => sum + calls.delayed(hostNameOf(id)), 0)
      const fast: number[] = []
      for (const _ of range(runs)) fast.push(await killLeader(cluster, calls, 0))
      for (const index of range(runs)) {
        await report.measure(async run => {
          const before = lookups()
          const slowMs = await killLeader(cluster, calls, SLOW_LOOKUP_MS)
          run.figure('pause with fast lookups ms', fast[index]!)
          run.figure('with slow lookups ms', slowMs)
          run.figure('slow lookups', lookups() - before)
          const extraMs = Math.round(slowMs - median(fast))
          if (extraMs > EXTRA_MS_MAX) run.missed(`writes paused ${extraMs} ms longer than the median with fast lookups`)
        })
      }
    }
    await SlowCluster.run(subject, plan, body).finally(calls.close)
  },
}

/** A steady load on so many partitions that each checkpoint of the journal needs thousands of slow syncs. */
import { setTimeout as pause } from 'node:timers/promises'
import { ascending, batches } from '#src/base/lists.js'
import { connectTo } from '../../support/cluster-client.js'
import { SlowCalls } from '../../support/slow/calls.js'
import { atEnd } from '../../support/system/at-end.js'
import { SlowCluster } from './cluster.js'
import type { Case, Run } from './report.js'
import { batchOf, createTopic, produce, range } from './topics.js'

const TOPIC = 'wide'
const PARTITIONS = 2000
const SYNC_MS = 10
const RECORD_BYTES = 4000
/** Each producer sends one record per interval, whether or not the earlier ones are acknowledged. */
const PRODUCERS = 40
const INTERVAL_MS = 20
const RUN_MS = 60_000
const P99_MS_MAX = 1000

/** Returns the latency of each record, counted from the time at which it was due. */
async function sendSteadily({ nodes }: SlowCluster): Promise<number[]> {
  const peers = await Promise.all(range(PRODUCERS).map(() => connectTo(nodes[0]!.address)))
  const batch = batchOf(1, RECORD_BYTES)
  const latencies: Promise<number>[] = []
  const startedAt = performance.now()
  for (let dueAt = startedAt; dueAt < startedAt + RUN_MS; dueAt += INTERVAL_MS) {
    await pause(Math.max(0, dueAt - performance.now()))
    for (const peer of peers) {
      const sent = produce(peer, TOPIC, [latencies.length % PARTITIONS], batch)
      latencies.push(sent.then(() => performance.now() - dueAt).catch(() => Infinity))
    }
  }
  return Promise.all(latencies).finally(() => peers.map(peer => peer.close()))
}

async function measure(cluster: SlowCluster, run: Run): Promise<void> {
  const startedAt = performance.now()
  const inOrder = await sendSteadily(cluster)
  const latencies = ascending(inOrder)
  const longestOf = (some: number[]) => Math.round(Math.max(...some))
  run.note(`longest ms in each second: ${[...batches(inOrder, PARTITIONS)].map(longestOf).join(' ')}`)
  const percentile = (share: number): number => latencies[Math.ceil(share * latencies.length) - 1]!
  run.figure('records/s', (1000 * latencies.filter(Number.isFinite).length) / (performance.now() - startedAt))
  run.figure('p50 ms', percentile(0.5))
  run.figure('p99 ms', percentile(0.99))
  run.figure('longest ms', percentile(1))
  if (percentile(1) === Infinity) run.missed('a record was not acknowledged')
  if (percentile(0.99) > P99_MS_MAX) run.missed(`the p99 is above ${P99_MS_MAX} ms`)
}

export const manyPartitions: Case = {
  name: 'many-partitions',
  about: '2,000 partitions get 8 MB/s for a minute per run, while each sync takes 10 ms',
  runs: 1,
  run: async (subject, runs, report) => {
    const calls = new SlowCalls()
    using _calls = atEnd(() => calls.close())
    const plan = { name: 'many-partitions', size: 1, directories: ['fast'], env: () => calls.env } as const
    await SlowCluster.run(subject, plan, async cluster => {
      await createTopic(cluster, { name: TOPIC, replicas: range(PARTITIONS).map(() => [1]) })
      // The node creates the files of new logs in the background. This write waits for all of them.
      await produce(await cluster.client.peer(cluster.nodes[0]!.address), TOPIC, range(PARTITIONS), batchOf(1, 1))
      calls.delaySyncs(SYNC_MS)
      for (const _ of range(runs)) await report.measure(run => measure(cluster, run))
    })
  },
}

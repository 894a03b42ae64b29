/** The segments of many partitions roll at once, and each of their files is synced in the background. */
import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { SlowCalls } from '../../support/slow/calls.js'
import { allowUrls, IdentityProvider } from '../identity-provider.js'
import { observe, prepareBystanders } from './bystanders.js'
import { SETTLE_MS, SlowCluster, UNSYNCED } from './cluster.js'
import type { Case } from './report.js'
import { batchOf, createTopic, produce, range } from './topics.js'

const TOPIC = 'rolling'
const PARTITIONS = range(1000)
const SYNC_MS = 10
const SEGMENT_MS = 600_000
/** The metadata logs and the new topics of the other clients cause fewer syncs per second than this. */
const CALM_SYNCS_MAX = 75

/** Resolves when the burst of syncs that began at this count has ended. Returns their number. */
async function untilSynced(calls: SlowCalls, before: number): Promise<number> {
  const deadline = performance.now() + SETTLE_MS
  for (;;) {
    const last = calls.delayed('fsync')
    await pause(1000)
    const count = calls.delayed('fsync')
    if (count - before >= PARTITIONS.length && count - last < CALM_SYNCS_MAX) return count - before
    assert.ok(performance.now() < deadline, `there were ${count - before} syncs, and ${count - last} in a second`)
  }
}

export const rollingPartitions: Case = {
  name: 'roll',
  about: '1,000 partitions roll at once and syncs take 10 ms; two more clients create topics and log in with OAuth',
  runs: 1,
  run: async (subject, runs, report) => {
    const calls = new SlowCalls()
    const provider = await IdentityProvider.start()
    const env = { ...calls.env, KAFKA_OPTS: allowUrls([provider.keysUrl]) }
    const options = [...provider.brokerOptions('OAUTH'), UNSYNCED]
    const body = async (cluster: SlowCluster) => {
      const victim = await cluster.quorumLeader()
      const oauth = { address: victim.addressOf('OAUTH'), token: provider.token('user', 'valid') }
      const configs = { 'segment.ms': String(SEGMENT_MS), 'min.insync.replicas': '1' }
      // A segment rolls when a batch is more than segment.ms younger than its first one.
      const write = async (index: number) => {
        const batch = batchOf(1, 100, Date.now() - 2 * SEGMENT_MS * (runs - index))
        await produce(await cluster.client.peer(victim.address), TOPIC, PARTITIONS, batch)
      }
      await prepareBystanders(cluster)
      await createTopic(cluster, { name: TOPIC, replicas: PARTITIONS.map(() => [victim.id]), configs })
      await write(0)
      await untilSynced(calls, -Infinity)
      calls.delaySyncs(SYNC_MS)
      for (const index of range(runs)) {
        await report.measure(run =>
          observe(cluster, run, { victim, oauth }, async () => {
            const [begun, before] = [performance.now(), calls.delayed('fsync')]
            await write(index + 1)
            run.figure('request ms', performance.now() - begun)
            run.figure('syncs', await untilSynced(calls, before))
          }),
        )
        await cluster.settle()
      }
    }
    try {
      calls.delaySyncs(0)
      await SlowCluster.run(
        subject,
        { name: 'roll', directories: ['fast'], hasOauth: true, env: () => env, options },
        body,
      )
    } finally {
      provider.stop()
      calls.close()
    }
  },
}

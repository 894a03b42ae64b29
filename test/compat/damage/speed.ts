/** Measures how long it takes to find and repair a flipped bit in a large partition, while a producer writes to it. */
import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { check, type SuiteContext } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { newRecord, produce } from './client.js'
import { Cluster, HEALTHY, type Target, VICTIM } from './cluster.js'
import { filesOf } from './disk.js'
import { flipBit } from './faults.js'

const TOPIC = 'large'
const MIB = 1 << 20
const PARTITION_MIB = 2048
const DEFAULT_SCRUB_MIB_PER_SECOND = 4
const LOAD_PAUSE_MS = 20
const WAIT_MS = 600_000

/** Returns a batch of this many records of 1 KiB. */
function newBatch(count: number) {
  return new Array(count).fill(newRecord(null, 'x'.repeat(1024)))
}

export function measureRepair(context: SuiteContext, target: Target): Promise<void> {
  return check(context, 'one bit in a partition of 2 GiB is found and repaired under load', async () => {
    // The segments have the default size of 1 GiB, and the nodes the default timeouts.
    const options = {
      'broker.session.timeout.ms': undefined,
      'broker.heartbeat.interval.ms': undefined,
      'replica.fetch.backoff.ms': undefined,
    }
    const cluster = await Cluster.start(context, 'speed', target, { options })
    await cluster.createTopics([TOPIC], VICTIM, {})
    const [full, small] = [newBatch(512), newBatch(100)]
    for (let mib = 0; mib < PARTITION_MIB; mib += 16) await produce(cluster, TOPIC, new Array(32).fill(full))

    const latencies: number[] = []
    let isLoaded = true
    const load = (async () => {
      while (isLoaded) {
        const sentAt = performance.now()
        await produce(cluster, TOPIC, [small])
        latencies.push(performance.now() - sentAt)
        await pause(LOAD_PAUSE_MS)
      }
    })()
    const startedAt = performance.now()
    const [times] = await Promise.all([damageAndScrub(cluster).finally(() => (isLoaded = false)), load])

    const mibPerSecond = (latencies.length * small.length) / 1024 / ((performance.now() - startedAt) / 1000)
    return [
      times,
      `a pass at the default rate takes ${PARTITION_MIB / DEFAULT_SCRUB_MIB_PER_SECOND} s`,
      `the producer wrote ${mibPerSecond.toFixed(1)} MiB/s, and waited at most ${Math.round(Math.max(...latencies))} ms`,
    ].join('\n')
  })
}

/** Flips a bit at the end of the 2 GiB partition and runs a scrub, which must read the whole partition to find it. */
async function damageAndScrub(cluster: Cluster): Promise<string> {
  const [damaged, healthy] = [VICTIM, HEALTHY].map(id => filesOf(cluster.folder(TOPIC, id), '.log')[1]!)
  assert(statSync(damaged!).size > 1000 * MIB, 'the second segment is not full')
  flipBit(damaged!, statSync(damaged!).size - 100, 0x01)

  const startedAt = Date.now()
  await cluster.site.ottla(`cluster scrub --topic ${TOPIC}`, { timeoutMs: WAIT_MS })
  const endedAt = Date.now()
  await runOrThrow('cmp', [damaged!, healthy!])
  await cluster.eventually(() => cluster.assertInSync([TOPIC]))

  const timeOf = (message: string): number => {
    const line = cluster.warnings(VICTIM).find(({ msg }) => `${msg}`.includes(message))
    return Date.parse(`${(line ?? assert.fail(`the node does not log "${message}"`)).time}`)
  }
  const [foundAt, repairedAt] = [timeOf('found damage'), timeOf('repaired a replica')]
  const seconds = (from: number, to: number) => `${((to - from) / 1000).toFixed(1)} s`
  const repair = `repaired ${seconds(foundAt, repairedAt)} later`
  return `found after ${seconds(startedAt, foundAt)}, ${repair}; the command took ${seconds(startedAt, endedAt)}`
}

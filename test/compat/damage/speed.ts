/** Measures how long it takes to find and repair a flipped bit in a large partition, while a producer writes to it. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { check, part, type SuiteContext } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { newRecord, produce } from './client.js'
import { Cluster, HEALTHY, IDS, type Target, VICTIM } from './cluster.js'
import { filesOf } from './disk.js'
import { flipBit } from './faults.js'

const TOPIC = 'large'
const MIB = 1 << 20
const PARTITION_MIB = 2048
const DEFAULT_SCRUB_MIB_PER_SECOND = 4
const LOAD_PAUSE_MS = 20
const WAIT_MS = 600_000
const VALUE = 'x'.repeat(1024)

/** The segments have the default size of 1 GiB, and the nodes the default timeouts. */
const OPTIONS = {
  'broker.session.timeout.ms': undefined,
  'broker.heartbeat.interval.ms': undefined,
  'replica.fetch.backoff.ms': undefined,
  'log.segment.delete.delay.ms': '0',
}

let keyCount = 0

/** Returns a batch of this many records of 1 KiB. One record in a hundred repeats the key of the one before. */
function newBatch(count: number) {
  return Array.from({ length: count }, (_, at) => newRecord(`${at % 100 === 1 ? keyCount : ++keyCount}`, VALUE))
}

export async function measureRepair(context: SuiteContext, target: Target): Promise<void> {
  for (const policy of ['delete', 'compact']) {
    const name = `one bit in a partition of 2 GiB with cleanup.policy=${policy} is found and repaired under load`
    if (name.includes(context.match))
      await part(context, '', own => check(own, name, () => measure(own, target, policy)))
  }
}

async function measure(context: SuiteContext, target: Target, policy: string): Promise<string> {
  const cluster = await Cluster.start(context, `speed-${policy}`, target, { options: OPTIONS })
  await cluster.createTopics([TOPIC], VICTIM, {})
  for (let mib = 0; mib < PARTITION_MIB; mib += 16) {
    await produce(cluster, TOPIC, new Array(32).fill(512).map(newBatch))
  }
  if (policy === 'compact') await compact(cluster)

  const latencies: number[] = []
  const surplusOfVictim = () => bytesIn(cluster.folder(TOPIC)) - bytesIn(cluster.folder(TOPIC, HEALTHY))
  let extraBytes = 0
  let isLoaded = true
  const load = (async () => {
    while (isLoaded) {
      const sentAt = performance.now()
      await produce(cluster, TOPIC, [newBatch(100)])
      latencies.push(performance.now() - sentAt)
      extraBytes = Math.max(extraBytes, surplusOfVictim())
      await pause(LOAD_PAUSE_MS)
    }
  })()
  const startedAt = performance.now()
  const [times] = await Promise.all([damageAndScrub(cluster).finally(() => (isLoaded = false)), load])

  const mibPerSecond = (latencies.length * 100) / 1024 / ((performance.now() - startedAt) / 1000)
  return [
    times,
    `the repair took ${Math.round(extraBytes / MIB)} MiB of extra disk space`,
    `a pass at the default rate takes ${PARTITION_MIB / DEFAULT_SCRUB_MIB_PER_SECOND} s`,
    `the producer wrote ${mibPerSecond.toFixed(1)} MiB/s, and waited at most ${Math.round(Math.max(...latencies))} ms`,
  ].join('\n')
}

/** Turns compaction on, and waits until each node has compacted the two closed segments. */
async function compact(cluster: Cluster): Promise<void> {
  await cluster.configure(TOPIC, { 'cleanup.policy': 'compact' })
  await cluster.eventually(() => {
    for (const id of IDS) {
      const checkpoint = readFileSync(join(cluster.site.node(id).data, 'cleaner-offset-checkpoint'), 'utf8')
      assert.match(checkpoint, new RegExp(`^${TOPIC} 0 [1-9]`, 'm'), `node ${id} has not compacted`)
    }
  }, WAIT_MS)
}

function bytesIn(folder: string): number {
  const sizes = readdirSync(folder).map(name => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0)
  return sizes.reduce((sum, size) => sum + size, 0)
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

/** One node's syncs are slow, while its reads and writes are fast. It must stay out even when nobody writes any more. */
import { setTimeout as pause } from 'node:timers/promises'
import type { TestNode } from '../../harness/node.js'
import { SlowCalls } from '../../support/slow/calls.js'
import { eventually } from '../../support/wait.js'
import { SETTLE_MS, SlowCluster } from './cluster.js'
import { watchMetadataLog } from './metadata-log.js'
import type { Case, Run } from './report.js'
import { createTopic, range } from './topics.js'
import { Writers } from './writers.js'

const TOPIC = 'written'
const SYNC_MS = 3000
const WRITING_MS = 15_000
const IDLE_MS = 10_000
/** A leader stays for six seconds. */
const GAP_MS_MAX = 9000

async function slowDown(cluster: SlowCluster, victim: TestNode, calls: SlowCalls, run: Run): Promise<void> {
  const partitions = range(cluster.nodes.length)
  const unrest = watchMetadataLog(cluster.after(victim))
  const write = async (writers: Writers) => {
    const begun = Date.now()
    calls.delaySyncs(SYNC_MS)
    await pause(WRITING_MS)
    await writers.untilAcknowledged()
    const gapMs = writers.longestGapMs('librdkafka', partitions, begun, Date.now())
    run.figure('librdkafka ms', gapMs)
    if (gapMs > GAP_MS_MAX) run.missed(`librdkafka waited ${gapMs} ms`)
    run.figure('read back', await writers.readBack())
  }
  await Writers.run(cluster, TOPIC, partitions.length, write, ['librdkafka'])
  await pause(IDLE_MS)

  const { fenced, isrChanges } = unrest()
  if (isrChanges !== partitions.length) run.missed(`the ISRs changed ${isrChanges} times, instead of once each`)
  for (const id of fenced) run.missed(`broker ${id} was fenced`)

  const healedAt = Date.now()
  calls.delaySyncs(null)
  await eventually(() => cluster.assertWhole(true), SETTLE_MS, 250)
  run.figure('whole after ms', Date.now() - healedAt)
}

export const sickSyncs: Case = {
  name: 'sick-syncs',
  about: 'each sync of one node takes 3 s, on the quorum leader and then on another node',
  runs: 2,
  run: async (subject, runs, report) => {
    const calls = range(3).map(() => new SlowCalls())
    const plan = { name: 'sick-syncs', directories: ['fast'], env: (id: number) => calls[id - 1]!.env } as const
    try {
      for (const index of range(runs)) {
        await SlowCluster.run(subject, plan, async cluster => {
          await createTopic(cluster, { name: TOPIC, replicas: cluster.nodes.map(node => cluster.replicasFrom(node)) })
          const victim = cluster.after(await cluster.quorumLeader(), index)
          await report.measure(run => slowDown(cluster, victim, calls[victim.id - 1]!, run))
        })
      }
    } finally {
      for (const one of calls) one.close()
    }
  },
}

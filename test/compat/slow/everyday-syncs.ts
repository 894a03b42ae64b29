/**
 * All nodes sync equally slowly, as on a laptop or a CI machine, and nothing may fail or move.
 *
 * Two applications each create a topic, write to all its partitions, consume and commit an offset, and run two
 * transactions. For each step they print `STEP MS OUTCOME`, where the outcome is `ok` or an error.
 */
import { join } from 'node:path'
import { Program } from '../../harness/program.js'
import { SlowCalls } from '../../support/slow/calls.js'
import { atEnd } from '../../support/system/at-end.js'
import { compatDirectory } from '../broker.js'
import { confluentPython } from '../suites/confluent.js'
import { kafkajsPackages } from '../suites/kafkajs.js'
import { SlowCluster } from './cluster.js'
import { watchMetadataLog } from './metadata-log.js'
import type { Case, Run } from './report.js'

const PARTITIONS = 100
const APPLICATION_MS_MAX = 300_000

async function runApplication(run: Run, name: string, command: readonly string[], cwd: string): Promise<void> {
  const onLine = (line: string): void => {
    const [, step, ms, outcome] = /^(\w+) (\d+) (.+)$/.exec(line) ?? []
    if (outcome === undefined) return
    run.figure(`${name} ${step} ms`, Number(ms))
    if (outcome !== 'ok') run.missed(`${name} failed to ${step}: ${outcome}`)
  }
  const program = new Program(`slow-${name}`, command, { cwd, onLine })
  if ((await program.ended(APPLICATION_MS_MAX)) !== 0) run.missed(`${name} did not finish:\n${program.lastLines()}`)
}

async function runApplications(cluster: SlowCluster, run: Run): Promise<void> {
  const [cwd, python] = [await kafkajsPackages(), await confluentPython()]
  const script = join(compatDirectory, 'slow', 'clients', 'application')
  const args = [cluster.client.addresses.join(), String(PARTITIONS)]
  const unrest = watchMetadataLog(cluster.nodes[0]!)
  await Promise.all([
    runApplication(run, 'kafkajs', [process.execPath, `${script}.mjs`, ...args], cwd),
    runApplication(run, 'librdkafka', [python, '-B', `${script}.py`, ...args], cwd),
  ])

  const { fenced, elections, leaderChanges, isrChanges } = unrest()
  run.figure('elections', elections)
  run.figure('ISR changes', isrChanges)
  for (const id of fenced) run.missed(`broker ${id} was fenced`)
  if (leaderChanges > 0) run.missed(`${leaderChanges} partitions got another leader`)
  await cluster.assertWhole(true).catch((error: Error) => run.missed(error.message))
}

export function everydaySyncs(size: number, syncMs: number): Case {
  const name = `syncs-${size}x${syncMs}`
  const options = [
    'offsets.topic.num.partitions=50',
    `default.replication.factor=${size}`,
    `offsets.topic.replication.factor=${size}`,
    `transaction.state.log.replication.factor=${size}`,
    `transaction.state.log.min.isr=${Math.min(size, 2)}`,
  ]
  return {
    name,
    about: `default clients create and use topics on ${size === 1 ? 'one node' : `${size} nodes`}, while each sync takes ${syncMs} ms`,
    runs: 1,
    run: async (subject, runs, report) => {
      const calls = new SlowCalls()
      const plan = { name, size, directories: ['fast'], env: () => calls.env, options } as const
      using _calls = atEnd(() => calls.close())
      for (let left = runs; left > 0; left--) {
        calls.delaySyncs(null)
        await SlowCluster.run(subject, plan, cluster => {
          calls.delaySyncs(syncMs)
          return report.measure(run => runApplications(cluster, run))
        })
      }
    },
  }
}

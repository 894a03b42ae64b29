import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import type { SuiteContext } from '../../harness/checks.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { clusterOptions, clusterUsage, placeOf } from '../mixed/options.js'
import { builtOttla, installPrograms } from '../mixed/programs.js'
import { Results, runChecks } from '../mixed/results.js'
import { startS3Server } from '../object-store/servers.js'
import { startStoreProxy } from '../object-store/store-proxy.js'
import { deletedTopic } from './deleted-topic.js'
import { Drill, planNodes } from './drill.js'
import { interruptedBackups } from './interrupted.js'
import { lostCluster } from './lost-cluster.js'
import { savedState } from './state.js'
import { streamsApplication } from './streams.js'

const usage = `npm run compat -- backup [options]

Backs up real nodes into MinIO, restores them and compares. The parts:

  interrupted    a first backup is interrupted, and continues from what it has uploaded
  state          defaults of brokers, options of groups and share groups survive two rounds; verify --against
  deleted-topic  a topic is deleted under transactional load, and restored into the three running nodes
  lost-cluster   (long) three nodes under transactional load lose all their disks; damaged objects are named
  streams        (long) a Kafka Streams application is backed up through a slow store, restored and continued

  --only PARTS   only these parts, separated by commas
  --long         also the long parts, and more interruptions of a larger backup
  --kafka        back up Apache Kafka
  --ottla PATH   the script of another build of the ottla command
  --mib N        interrupted: the size of the backup (default 192, or 2048 with --long)
  --folder       lost-cluster: back up into a folder
  --backups N    lost-cluster: how many backups are made (default 5)
${clusterUsage}`

interface Part {
  readonly nodes: number
  readonly isLong: boolean
  /** Whether the nodes run Ottla even with --kafka. */
  readonly needsOttla?: boolean
  /** Gets nodes that are formatted, but not started. */
  run(drill: Drill, flags: ReturnType<typeof parseFlags>): Promise<void>
}

const PARTS: Readonly<Record<string, Part>> = {
  interrupted: {
    nodes: 1,
    isLong: false,
    run: (drill, { mib, long }) => interruptedBackups(drill, Number(mib ?? (long ? 2048 : 192)), long),
  },
  state: { nodes: 1, isLong: false, run: savedState },
  'deleted-topic': { nodes: 3, isLong: false, needsOttla: true, run: (drill, { long }) => deletedTopic(drill, long) },
  'lost-cluster': {
    nodes: 3,
    isLong: true,
    run: (drill, { backups, folder }) => lostCluster(drill, Number(backups ?? 5), folder),
  },
  streams: { nodes: 3, isLong: true, run: streamsApplication },
}

function parseFlags(args: readonly string[]) {
  const { port, keep, help } = clusterOptions
  const flag = { type: 'boolean', default: false } as const
  const text = { type: 'string' } as const
  const own = { only: text, long: flag, kafka: flag, ottla: text, mib: text, folder: flag, backups: text }
  return parseArgs({ args: [...args], options: { port, keep, help, ...own } }).values
}

/** `npm run compat -- backup`. Returns the exit status. */
export async function backupMain(args: readonly string[]): Promise<number> {
  const flags = parseFlags(args)
  const names = flags.only?.split(',') ?? Object.keys(PARTS).filter(name => flags.long || !PARTS[name]!.isLong)
  if (flags.help || names.some(name => !(name in PARTS))) {
    process.stdout.write(usage)
    return flags.help ? 0 : 2
  }
  const noKafka = (): never => assert.fail('this suite starts Apache Kafka only with --kafka')
  const kafka = flags.kafka ? await installPrograms() : { kafkaServer: noKafka, kafkaTool: noKafka }
  const programs = { ...kafka, ottla: resolve(flags.ottla ?? builtOttla()) }
  const results = new Results()
  const server = await startS3Server('minio')
  try {
    for (const name of names) {
      const { nodes, run, needsOttla } = PARTS[name]!
      const plan = planNodes(flags.kafka && !needsOttla ? 'kafka' : 'ottla', nodes)
      const cluster = await MixedCluster.make(plan, programs, placeOf(flags, name))
      const proxy = await startStoreProxy(server.port)
      const checks = (context: SuiteContext) => run(new Drill(cluster, programs.ottla, server, proxy, context), flags)
      await runChecks(cluster, checks, { name, match: '', results }).finally(() => proxy.close())
    }
  } finally {
    await server.stop()
  }
  return results.summary()
}

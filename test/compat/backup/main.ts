import { resolve } from 'node:path'
import { type FlagValues, number, text, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { clusterPart } from '../mixed/cluster-part.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { CLUSTER_FLAGS, placeOf } from '../mixed/options.js'
import { builtOttla, installPrograms, withoutJava } from '../mixed/programs.js'
import { startS3Server } from '../object-store/servers.js'
import { startStoreProxy } from '../object-store/store-proxy.js'
import { deletedTopic } from './deleted-topic.js'
import { Drill, planNodes } from './drill.js'
import { interruptedBackups } from './interrupted.js'
import { lostCluster } from './lost-cluster.js'
import { savedState } from './state.js'
import { streamsApplication } from './streams.js'

const FLAGS = {
  long: toggle('also the long parts, and more interruptions of a larger backup'),
  kafka: toggle('back up Apache Kafka'),
  ottla: text('PATH', 'the script of another build of the ottla command'),
  mib: number('interrupted: the size of the backup (default 192, or 2048 with --long)'),
  folder: toggle('lost-cluster: back up into a folder'),
  backups: number('lost-cluster: how many backups are made', 5),
  ...CLUSTER_FLAGS,
}

interface Part {
  readonly about: string
  readonly nodes: number
  readonly isLong?: boolean
  /** Whether the nodes run Ottla even with --kafka. */
  readonly needsOttla?: boolean
  /** Gets nodes that are formatted, but not started. */
  run(drill: Drill, flags: FlagValues<typeof FLAGS>): Promise<void>
}

const PARTS: Readonly<Record<string, Part>> = {
  interrupted: {
    about: 'a first backup is interrupted, and continues from what it has uploaded',
    nodes: 1,
    run: (drill, { mib, long }) => interruptedBackups(drill, mib ?? (long ? 2048 : 192), long),
  },
  state: {
    about: 'defaults of brokers, options of groups and share groups survive two rounds; verify --against',
    nodes: 1,
    run: savedState,
  },
  'deleted-topic': {
    about: 'a topic is deleted under transactional load, and restored into the three running nodes',
    nodes: 3,
    needsOttla: true,
    run: (drill, { long }) => deletedTopic(drill, long),
  },
  'lost-cluster': {
    about: '(long) three nodes under transactional load lose all their disks; damaged objects are named',
    nodes: 3,
    isLong: true,
    run: (drill, { backups, folder }) => lostCluster(drill, backups, folder),
  },
  streams: {
    about: '(long) a Kafka Streams application is backed up through a slow store, restored and continued',
    nodes: 3,
    isLong: true,
    run: streamsApplication,
  },
}

export const suite = defineSuite({
  about: 'Backs up real nodes into MinIO, restores them and compares.',
  parts: PARTS,
  flags: FLAGS,
  async run(parent, { flags, parts, isNarrowed }) {
    const ottla = resolve(flags.ottla ?? builtOttla())
    const programs = flags.kafka ? { ...(await installPrograms()), ottla } : withoutJava(ottla)
    const server = await startS3Server('minio')
    parent.defer(() => server.stop())
    for (const name of parts) {
      const { nodes, run, isLong, needsOttla } = PARTS[name]!
      if (isLong && !flags.long && !isNarrowed) continue
      const plan = planNodes(flags.kafka && !needsOttla ? 'kafka' : 'ottla', nodes)
      const cluster = await MixedCluster.make(plan, programs, placeOf(flags, name))
      await clusterPart(parent, name, cluster, async context => {
        const proxy = await startStoreProxy(server.port)
        context.defer(() => proxy.close())
        await run(new Drill(cluster, ottla, server, proxy, context), flags)
      })
    }
  },
})

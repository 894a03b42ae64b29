/**
 * npm run bench -- [options]             compares one broker with Apache Kafka
 * npm run bench -- busy [options]        compares eight producers of large batches: plaintext, TLS and three replicas
 * npm run bench -- rolling [options]     compares one broker with Apache Kafka while 1,000 logs roll and expire
 * npm run bench -- cluster [options]     compares three nodes with Apache Kafka
 * npm run bench -- production [options]  compares three nodes with Apache Kafka: TLS, real clients and catch-ups
 * npm run bench -- everyday [options]    compares three nodes with Apache Kafka: small records and default clients
 * npm run bench -- synced [options]      compares synced writes with Apache Kafka, on a cloud volume and a local disk
 * npm run bench -- sick [options]        measures how long clients pause while one node, disk or link is sick
 * npm run bench -- volume [options]      compares a node that has 3 GiB with one that has 30 GiB
 * npm run bench -- transactions [options] compares one broker with Apache Kafka, with transactional producers
 * npm run bench -- groups [options]      compares consumer groups, share groups and assignors with Apache Kafka
 * npm run bench -- security [options]    measures TLS, SCRAM, ACLs and quotas
 * npm run bench -- testing [options]     measures what tests wait for, beside Apache Kafka
 * npm run bench -- registry [options]    measures the schema registry with 100,000 schemas
 * npm run bench -- apply [options]       measures `ottla apply` and `ottla export` with 5,000 topics
 * npm run bench -- filter [options]      compares a filter over Avro records with a Python consumer
 * npm run bench -- commands [options]    compares the CPU time of `produce` and `consume` with kcat
 * npm run bench -- planner [options]     measures plans for 100 nodes and 100,000 partitions
 * npm run bench -- scaling [options]     measures one node with 10,000 and 100,000 partitions
 * npm run bench -- auto-balance [options] measures the heartbeats of a controller while it balances
 * npm run bench -- tiered [options]      measures remote reads, and producers beside them
 * npm run bench -- backup [options]      compares backup and restore with a plain consumer and a file copy
 * npm run bench -- mirror [options]      compares the mirror with MirrorMaker 2, and measures its lag and a move
 * npm run bench -- remote-segments [options] measures the start of a node with many remote segments
 * npm run bench -- --against REV         compares this version with an older commit
 *
 * With --write, a benchmark puts its main tables into test/bench/RESULTS.md.
 */

import { compareWithCommit } from './against/main.js'
import { applyBench } from './apply.js'
import { autoBalanceBench } from './auto-balance/main.js'
import { backupBench } from './backup.js'
import { busyBench } from './busy.js'
import { clusterBench } from './cluster/main.js'
import { everydayBench } from './everyday/main.js'
import { filterBench } from './filter/main.js'
import { groupsBench } from './groups/main.js'
import { rollingBench } from './many-producers.js'
import { mirrorBench } from './mirror/main.js'
import { brokerBench } from './one-broker.js'
import { plannerBench } from './planner.js'
import { commandsBench } from './produce-consume.js'
import { productionBench } from './production/main.js'
import { registryBench } from './registry.js'
import { remoteSegmentsBench } from './remote-segments.js'
import { scalingBench } from './scaling.js'
import { securityBench } from './security.js'
import { sickBench } from './sick/main.js'
import { syncedBench } from './synced/main.js'
import { testingBench } from './testing/main.js'
import { tieredBench } from './tiered/main.js'
import { transactionBench } from './transactions.js'
import { volumeBench } from './volume/main.js'

const BENCHMARKS: Readonly<Record<string, (args: readonly string[]) => Promise<void> | void>> = {
  busy: busyBench,
  rolling: rollingBench,
  cluster: clusterBench,
  production: productionBench,
  everyday: everydayBench,
  synced: syncedBench,
  sick: sickBench,
  volume: volumeBench,
  transactions: transactionBench,
  groups: groupsBench,
  security: securityBench,
  testing: testingBench,
  scaling: scalingBench,
  registry: registryBench,
  apply: applyBench,
  filter: filterBench,
  commands: commandsBench,
  planner: plannerBench,
  'auto-balance': autoBalanceBench,
  tiered: tieredBench,
  backup: backupBench,
  mirror: mirrorBench,
  'remote-segments': remoteSegmentsBench,
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => process.exit(1))

// `publish` reads --write.
const args = process.argv.slice(2).filter(arg => arg !== '--write')
const [name = '', ...rest] = args
if (args.some(arg => /^--against(=|$)/.test(arg))) await compareWithCommit(args)
else if (Object.hasOwn(BENCHMARKS, name)) await BENCHMARKS[name]!(rest)
else await brokerBench(args)

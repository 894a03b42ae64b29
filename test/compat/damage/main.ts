import { join, resolve } from 'node:path'
import { check, part, type SuiteContext } from '../../harness/checks.js'
import { MATCH, number, text, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { projectDirectory } from '../broker.js'
import { installPrograms } from '../mixed/programs.js'
import { QUICK_CLEANER, QUICK_COMPACTION, QUICK_EXPIRY, returnLate } from './away.js'
import { OFFSETS, TRANSACTIONS } from './client.js'
import { driftApart, jumpAhead, sleepTogether, startAhead } from './clock.js'
import { Cluster, HEALTHY, IDS, type Plan, type Target, VICTIM } from './cluster.js'
import { deleteWhileAway } from './deleted.js'
import { damageFiles } from './files.js'
import { joinDamagedController } from './metadata.js'
import { addReplicaAfterCompaction, reportOnly } from './restraint.js'
import { damageSingleNode } from './single.js'
import {
  deleteOnAllNodes,
  deleteOnOneNode,
  flipAfterPurge,
  returnToHeldTombstone,
  returnToPurgedTombstone,
} from './space.js'
import { measureRepair } from './speed.js'
import { sweepDirectory } from './sweep-directory.js'
import { sweepPartitions } from './sweep-partitions.js'
import { damageTiered } from './tiered.js'

interface Part {
  readonly about: string
  readonly isLong?: boolean
  readonly run: (context: SuiteContext, target: Target, isLong: boolean) => Promise<void>
}

/** A scenario that affects a whole node. Those of one cluster run one after the other. */
interface NodeScenario {
  readonly name: string
  readonly run: (cluster: Cluster) => Promise<unknown>
  readonly needsOttla?: boolean
  readonly isLong?: boolean
}

const NODE_PLAN: Plan = { options: { ...QUICK_EXPIRY, 'log.cleaner.tombstone.hold.ms': '0' }, smallDisks: [VICTIM] }
const HARM_PLAN: Plan = { options: QUICK_CLEANER, smallDisks: IDS }

const NODE_SCENARIOS: readonly NodeScenario[] = [
  { name: 'a replica of compacted topics returns after its tombstones and markers are gone', run: returnLate },
  { name: 'the clock of a leader and follower jumps a year ahead', run: jumpAhead, needsOttla: true },
  { name: 'a node starts with a clock that is a year ahead', run: startAhead, needsOttla: true, isLong: true },
  { name: 'a node with a new disk joins a controller whose metadata log has a wrong bit', run: joinDamagedController },
  { name: 'a follower whose disk is 60 % full has missed a tombstone', run: returnToPurgedTombstone },
]

const HARM_SCENARIOS: readonly NodeScenario[] = [
  {
    name: 'a replica is added to a topic that only its leader has compacted',
    run: addReplicaAfterCompaction,
    needsOttla: true,
  },
  { name: 'with log.repair.enable=false, a node only reports a wrong bit', run: reportOnly, needsOttla: true },
  { name: 'a tombstone waits for a follower whose disk is 60 % full', run: returnToHeldTombstone },
  {
    name: 'a bit changes in a compacted log of a leader whose disk is 60 % full',
    run: cluster => flipAfterPurge(cluster, VICTIM),
  },
  {
    name: 'a bit changes in a compacted log of a follower whose disk is 60 % full',
    run: cluster => flipAfterPurge(cluster, HEALTHY),
    isLong: true,
  },
  { name: 'old segments are deleted from a full disk', run: deleteOnOneNode },
  { name: 'different numbers of old segments are deleted from three full disks', run: deleteOnAllNodes },
]

/** The sleep comes last, because it leaves the clocks ahead. */
const EXPIRY_SCENARIOS: readonly NodeScenario[] = [
  { name: 'records and a topic are deleted while a follower is down', run: deleteWhileAway, needsOttla: true },
  { name: 'the clocks of two brokers are 90 s apart', run: driftApart, needsOttla: true },
  { name: 'three nodes sleep for eight hours', run: sleepTogether, needsOttla: true },
]

const PARTS: Readonly<Record<string, Part>> = {
  files: { about: 'damaged files of partitions, a topic for each scenario', run: damageFiles },
  tiered: { about: 'lost producer snapshots of transactions that began in the object store', run: damageTiered },
  node: {
    about: 'a long absence, a wrong clock and a damaged metadata log',
    run: inOneCluster('node', NODE_SCENARIOS, NODE_PLAN),
  },
  harm: {
    about: 'a repair must not fill a disk, or act without need',
    run: inOneCluster('harm', HARM_SCENARIOS, HARM_PLAN),
  },
  expiry: {
    about: 'ordinary deletions and clocks',
    run: inOneCluster('expiry', EXPIRY_SCENARIOS, { options: QUICK_EXPIRY }),
  },
  single: { about: 'a single node with deleted segments, or from an inconsistent copy', run: damageSingleNode },
  partitions: {
    about: 'each file of a partition with each damage; prints a table',
    isLong: true,
    run: sweepPartitions,
  },
  directory: { about: 'the same for the log directory and the metadata log', isLong: true, run: sweepDirectory },
  speed: { about: 'the time to find and repair one bit in 2 GiB under load', isLong: true, run: measureRepair },
}

export const suite = defineSuite({
  about: `Damages the files or the clock of one of three nodes. All records must end up intact on all three disks, and
reach consumers. The checks parse the files themselves.`,
  parts: PARTS,
  flags: {
    match: MATCH,
    long: toggle('also the long parts and scenarios'),
    ottla: text('FILE', 'test another build'),
    kafka: toggle('test Apache Kafka: the failures tell what it does'),
    patience: number('wait this many seconds for a repair', 60),
  },
  async run(context, { flags, parts, isNarrowed }) {
    const target: Target = {
      script: resolve(flags.ottla ?? join(projectDirectory, 'dist/bundle/main.cjs')),
      kafka: flags.kafka ? await installPrograms() : null,
      patienceMs: flags.patience * 1000,
    }
    const chosen = parts.map(name => PARTS[name]!)
    const run = (one: Part) => part(context, '', own => one.run(own, target, flags.long))
    await Promise.all(chosen.filter(({ isLong }) => !isLong).map(run))
    for (const one of chosen) if (one.isLong && (flags.long || isNarrowed)) await run(one)
  },
})

function inOneCluster(clusterName: string, scenarios: readonly NodeScenario[], plan: Plan): Part['run'] {
  return async (context, target, isLong) => {
    const chosen = scenarios
      .filter(one => one.name.includes(context.match) && (isLong || !one.isLong))
      .filter(({ needsOttla }) => target.kafka === null || !needsOttla)
    if (chosen.length === 0) return
    const cluster = await Cluster.start(context, clusterName, target, plan)
    await cluster.createTopics([OFFSETS], HEALTHY, QUICK_COMPACTION)
    await cluster.createTopics([TRANSACTIONS], HEALTHY, { 'cleanup.policy': 'compact' })
    for (const { name, run } of chosen) await check(context, name, () => run(cluster))
  }
}

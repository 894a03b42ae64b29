import { join } from 'node:path'
import { check, part, type SuiteContext } from '../../harness/checks.js'
import { MATCH, number, text, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { projectDirectory } from '../broker.js'
import { installCommit } from '../lifecycle/earlier-version.js'
import { installPrograms } from '../mixed/programs.js'
import { QUICK_COMPACTION, QUICK_EXPIRY, returnLate } from './away.js'
import { OFFSETS, TRANSACTIONS } from './client.js'
import { jumpAhead, startAhead } from './clock.js'
import { Cluster, HEALTHY, type Target } from './cluster.js'
import { damageFiles } from './files.js'
import { joinDamagedController } from './metadata.js'
import { measureRepair } from './speed.js'
import { sweepDirectory } from './sweep-directory.js'
import { sweepPartitions } from './sweep-partitions.js'
import { damageTiered } from './tiered.js'

interface Part {
  readonly about: string
  readonly isLong?: boolean
  readonly run: (context: SuiteContext, target: Target, isLong: boolean) => Promise<void>
}

const PARTS: Readonly<Record<string, Part>> = {
  files: { about: 'damaged files of partitions, a topic for each scenario', run: damageFiles },
  node: { about: 'a long absence, a wrong clock and a damaged metadata log', run: damageNode },
  tiered: { about: 'lost producer snapshots of transactions that began in the object store', run: damageTiered },
  partitions: {
    about: 'each file of a partition with each damage; prints a table',
    isLong: true,
    run: sweepPartitions,
  },
  directory: { about: 'the same for the log directory and the metadata log', isLong: true, run: sweepDirectory },
  speed: { about: 'the time to find and repair one bit in 2 GiB under load', isLong: true, run: measureRepair },
}

/** These scenarios affect a whole node, so they run one after the other. */
const NODE_SCENARIOS = [
  { name: 'a replica of compacted topics returns after its tombstones and markers are gone', run: returnLate },
  { name: 'the clock of a leader and follower jumps a year ahead', run: jumpAhead, needsPreload: true },
  { name: 'a node starts with a clock that is a year ahead', run: startAhead, needsPreload: true, isLong: true },
  { name: 'a node with a new disk joins a controller whose metadata log has a wrong bit', run: joinDamagedController },
]

export const suite = defineSuite({
  about: `Damages the files or the clock of one of three nodes. All records must end up intact on all three disks, and
reach consumers. The checks parse the files themselves.`,
  parts: PARTS,
  flags: {
    match: MATCH,
    long: toggle('also the long parts and scenarios'),
    release: text('VERSION', 'test an earlier release, such as 0.10.0, in which each scenario fails'),
    kafka: toggle('test Apache Kafka: the failures tell what it does'),
    patience: number('wait this many seconds for a repair', 60),
  },
  async run(context, { flags, parts, isNarrowed }) {
    const target: Target = {
      script: flags.release ? await installCommit(flags.release) : join(projectDirectory, 'dist/bundle/main.cjs'),
      kafka: flags.kafka ? await installPrograms() : null,
      hasScrubber: !flags.kafka && flags.release === undefined,
      patienceMs: flags.patience * 1000,
    }
    const chosen = parts.map(name => PARTS[name]!)
    const run = (one: Part) => part(context, '', own => one.run(own, target, flags.long))
    await Promise.all(chosen.filter(({ isLong }) => !isLong).map(run))
    for (const one of chosen) if (one.isLong && (flags.long || isNarrowed)) await run(one)
  },
})

async function damageNode(context: SuiteContext, target: Target, isLong: boolean): Promise<void> {
  const chosen = NODE_SCENARIOS.filter(one => one.name.includes(context.match) && (isLong || !one.isLong)).filter(
    ({ needsPreload }) => target.kafka === null || !needsPreload,
  )
  if (chosen.length === 0) return
  const cluster = await Cluster.start(context, 'node', target, { options: QUICK_EXPIRY })
  await cluster.createTopics([OFFSETS], HEALTHY, QUICK_COMPACTION)
  await cluster.createTopics([TRANSACTIONS], HEALTHY, { 'cleanup.policy': 'compact' })
  for (const { name, run } of chosen) await check(context, name, () => run(cluster))
}

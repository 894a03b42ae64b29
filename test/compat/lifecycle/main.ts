import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext, step } from '../../harness/checks.js'
import { forbidRepairs } from '../../harness/false-alarms.js'
import { number, text, texts, toggle, UsageError } from '../../harness/flags.js'
import { logPath } from '../../harness/folders.js'
import type { Kind } from '../../harness/node.js'
import { defineSuite } from '../../harness/suite.js'
import { buildRevision } from '../../releases/builds.js'
import { OLDEST_ROLLING_RELEASE } from '../../releases/commits.js'
import { clusterPart } from '../mixed/cluster-part.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import type { MixedPlan } from '../mixed/node.js'
import { CLUSTER_FLAGS, placeOf } from '../mixed/options.js'
import { builtOttla, installPrograms, withoutJava } from '../mixed/programs.js'
import { expectForgeriesFound, expectNoErrorsLogged, restartAll } from './ending.js'
import { verifyWithTools } from './kafka-tools.js'
import { Load } from './load.js'
import { MIN_ISR, Site } from './site.js'
import { STEPS_FOR_KAFKA, type Step, stepsForOttla } from './steps.js'

/** Five nodes share the cores with the clients, so these write less often than in the chaos suite. */
const INTERVAL_MS = 50

export const suite = defineSuite({
  about: `Upgrades, grows, balances, repairs and shrinks a cluster with the ottla command, while clients write with
acks=all and in transactions. Prints the longest pause of a writer for each step.`,
  flags: {
    kafka: toggle('operate a cluster of Apache Kafka, with racks'),
    from: text('NAME', 'the release or commit with which the nodes start', OLDEST_ROLLING_RELEASE),
    'no-upgrade': toggle('start with this version, which needs no Git history'),
    interval: number('the milliseconds between the batches of each writer', INTERVAL_MS),
    override: texts('NAME=VALUE', 'set an option of all nodes'),
    only: text('A,B', 'run only the steps with these names'),
    skip: text('A,B', 'leave out the steps with these names, which the output shows; later steps may need them', ''),
    ...CLUSTER_FLAGS,
  },
  async run(parent, { flags }) {
    const kind = flags.kafka ? 'kafka' : 'ottla'
    const earlier = flags.kafka || flags['no-upgrade'] ? null : (await buildRevision(flags.from)).main
    const all = flags.kafka ? STEPS_FOR_KAFKA : stepsForOttla(earlier)
    const only = flags.only?.split(',') ?? all.map(({ key }) => key)
    const unknown = only.find(name => !all.some(({ key }) => key === name))
    if (unknown !== undefined) throw new UsageError(`there is no step ${unknown}`)
    const steps = all.filter(({ key }) => only.includes(key) && !flags.skip.split(',').includes(key))

    forbidRepairs(parent)
    const programs = flags.kafka ? await installPrograms() : withoutJava(earlier ?? builtOttla())
    const cluster = await MixedCluster.make(planOf(kind, flags.override), programs, placeOf(flags))
    const transcript = flags.keep ? join(flags.keep, `lifecycle-${kind}.log`) : logPath(`lifecycle-${kind}`)
    writeFileSync(transcript, '')
    console.log(`commands and their output: ${transcript}`)
    const load = new Load(cluster.allAddresses.split(','), flags.interval, flags.kafka)
    parent.defer(() => load.kill())
    const site = new Site(cluster, load, builtOttla(), transcript)
    for (const node of cluster.joining) node.script = site.program
    await clusterPart(parent, 'lifecycle', cluster, context => live(site, steps, context))
  },
})

function planOf(kind: Kind, overrides: readonly string[]): MixedPlan {
  const nodes = [1, 2, 3, 4, 5].map(id => {
    const roles = id === 5 ? 'broker' : 'broker,controller'
    const options = kind === 'kafka' ? { 'broker.rack': id % 2 === 0 ? 'even' : 'odd' } : {}
    return { kind, id, roles, joins: id > 3, options } as const
  })
  const options = {
    'min.insync.replicas': String(MIN_ISR),
    'replica.lag.time.max.ms': '30000',
    'auto.create.topics.enable': 'false',
    'group.min.session.timeout.ms': '1000',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
    // With the defaults, a throttle takes ten seconds and many megabytes to have an effect.
    'replication.quota.window.num': '2',
    'replica.fetch.max.bytes': String(128 * 1024),
    'replica.fetch.response.max.bytes': String(256 * 1024),
    ...Object.fromEntries(overrides.map(text => text.split(/=(.*)/, 2))),
  }
  return {
    nodes,
    quorum: { kind: kind === 'kafka' ? 'dynamic' : 'static', voters: [1, 2, 3] },
    directories: 2,
    isUnderLoad: true,
    options,
  }
}

async function live(site: Site, steps: readonly Step[], context: SuiteContext): Promise<void> {
  const isKafka = site.cluster.kindOf(1) === 'kafka'
  await site.cluster.startAll()
  await site.load.start(site.cluster.folder)
  await site.load.untilProgress()
  await site.untilInSync()
  for (const { key, name, run } of steps) await step(context, `${key}: ${name}`, () => site.operate(() => run(site)))
  await site.load.stop()
  if (!isKafka) await check(context, 'the cluster restarts without the removed nodes', () => restartAll(site))
  await check(context, 'all replicas have each record once and in order, and transactions are whole', async () =>
    site.load.verify(await site.holders()),
  )
  await check(context, 'the checker finds a loss, a duplicate and a partial transaction', async () =>
    expectForgeriesFound(site),
  )
  if (isKafka)
    await check(context, "Kafka's tools find all records and no throttle", () => verifyWithTools(site, context))
  else await check(context, 'no node has logged an error', async () => expectNoErrorsLogged(site))
}

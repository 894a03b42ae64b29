import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { check, type SuiteContext } from '../../harness/checks.js'
import { logDirectory } from '../../harness/folders.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import type { Kind, MixedPlan } from '../mixed/node.js'
import { clusterOptions, clusterUsage, placeOf } from '../mixed/options.js'
import { builtOttla, installPrograms, type Programs } from '../mixed/programs.js'
import { Results, runChecks } from '../mixed/results.js'
import { installCommit } from './earlier-version.js'
import { expectForgeriesFound, expectNoErrorsLogged, restartAll, verifyRecords } from './ending.js'
import { verifyWithTools } from './kafka-tools.js'
import { Load } from './load.js'
import { MIN_ISR, Site } from './site.js'
import { STEPS_FOR_KAFKA, type Step, stepsForOttla } from './steps.js'

/** The release from which the suite upgrades. */
const EARLIER = '0.3.0'
/** Five nodes share the cores with the clients, so these write less often than in the chaos suite. */
const INTERVAL_MS = '50'

const usage = `npm run compat -- lifecycle [options]

Upgrades, grows, balances, repairs and shrinks a cluster with the ottla command, while clients write with acks=all and in
transactions. Prints the longest pause of a writer for each step.

  --kafka        operate a cluster of Apache Kafka, with racks
  --from NAME    the release or commit with which the nodes start (default ${EARLIER})
  --no-upgrade   start with this version, which needs no Git history
  --interval MS  the time between the batches of each writer (default ${INTERVAL_MS})
  --override NAME=VALUE  set an option of all nodes (repeatable)
  --only A,B     run only the steps with these names
  --skip A,B     leave out the steps with these names, which the output shows; later steps may need them
${clusterUsage}`

/** `npm run compat -- lifecycle`. Returns the exit status. */
export async function lifecycleMain(args: readonly string[]): Promise<number> {
  const { port, keep, help } = clusterOptions
  const flags = {
    kafka: { type: 'boolean', default: false },
    from: { type: 'string', default: EARLIER },
    'no-upgrade': { type: 'boolean', default: false },
    interval: { type: 'string', default: INTERVAL_MS },
    override: { type: 'string', multiple: true, default: [] as string[] },
    only: { type: 'string' },
    skip: { type: 'string', default: '' },
  } as const
  const { values } = parseArgs({ args: [...args], options: { port, keep, help, ...flags } })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const kind = values.kafka ? 'kafka' : 'ottla'
  const earlier = values.kafka || values['no-upgrade'] ? null : await installCommit(values.from)
  const all = values.kafka ? STEPS_FOR_KAFKA : stepsForOttla(earlier)
  const only = values.only?.split(',') ?? all.map(({ key }) => key)
  const unknown = only.find(name => !all.some(({ key }) => key === name))
  if (unknown !== undefined) throw new Error(`there is no step ${unknown}`)
  const steps = all.filter(({ key }) => only.includes(key) && !values.skip.split(',').includes(key))
  const programs = values.kafka ? await installPrograms() : withoutJava(earlier ?? builtOttla())
  const cluster = await MixedCluster.make(planOf(kind, values.override), programs, placeOf(values))
  mkdirSync(logDirectory, { recursive: true })
  const transcript = join(values.keep ?? logDirectory, `lifecycle-${kind}.log`)
  writeFileSync(transcript, '')
  process.stdout.write(`commands and their output: ${transcript}\n`)
  const load = new Load(cluster.allAddresses.split(','), Number(values.interval), values.kafka)
  const site = new Site(cluster, load, builtOttla(), transcript)
  for (const node of cluster.nodes) if (node.joins) node.install(site.program)
  const results = new Results()
  await runChecks(cluster, context => live(site, steps, context), { name: 'lifecycle', match: '', results })
  load.kill()
  // The clients of a failed run would go on trying to reach the nodes.
  process.stdout.write('', () => setImmediate(() => process.exit()))
  return results.summary()
}

function withoutJava(ottla: string): Programs {
  const refuse = (): never => {
    throw new Error('this suite uses no Java')
  }
  return { ottla, kafkaServer: refuse, kafkaTool: refuse }
}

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
  /** Reports a check with the remark that it returns. Resolves with whether it passed. */
  const passes = async (name: string, body: () => Promise<unknown>): Promise<boolean> => {
    let remark: unknown = null
    await check(context, name, async () => {
      remark = await body()
    })
    if (typeof remark === 'string') process.stdout.write(`       ${remark}\n`)
    return remark !== null
  }
  await site.cluster.startAll()
  await site.load.start(site.cluster.folder)
  await site.load.untilProgress()
  await site.untilInSync()
  for (const { key, name, run } of steps) {
    if (!(await passes(`${key}: ${name}`, () => site.operate(() => run(site))))) return
  }
  await site.load.stop()
  if (!isKafka) await passes('the cluster restarts without the removed nodes', () => restartAll(site))
  await passes('all replicas have each record once and in order, and transactions are whole', () => verifyRecords(site))
  await passes('the checker finds a loss, a duplicate and a partial transaction', async () =>
    expectForgeriesFound(site),
  )
  if (isKafka) await passes("Kafka's tools find all records and no throttle", () => verifyWithTools(site, context))
  else await passes('no node has logged an error', async () => expectNoErrorsLogged(site))
}

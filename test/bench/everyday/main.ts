import { join } from 'node:path'
import { findOrBuild } from '../../releases/builds.js'
import { DEFAULT_SYNCS, discard } from '../brokers.js'
import { CpuMeter } from '../cluster/cpu-meter.js'
import { type Cluster, type Name, portsOf, startNodesWith } from '../cluster/nodes.js'
import { createTopic } from '../cluster/producer.js'
import { BESIDE, EXCEPT, readFlags, turnFlags } from '../flags.js'
import { describeRounds } from '../page.js'
import { measureInTurn, type Readings } from '../production/rounds.js'
import { compileLoad, printRows, publishRows, type Row, temporaryFolder } from '../table.js'
import { isSelected, runLoad } from '../works.js'
import { Application, installLibrary, type Library } from './application.js'

const ABOUT = `Compares the CPU time that three nodes need for a few small records at a time. Nodes and clients have
their default settings, so only Ottla syncs. Words for --only: librdkafka, kafkajs, "100 records" and so on.`

const FLAGS = { ...turnFlags(4, 60), beside: BESIDE, except: EXCEPT }

const PARTITIONS = 30
/** The rates in records per second. They descend, so that each row also warms the brokers up for the next. */
const RATES: readonly (readonly [Library, readonly number[]])[] = [
  ['librdkafka', [10_000, 1000, 100, 0]],
  ['kafkajs', [1000, 100]],
]
const WARM_RATE = 1000

interface Side {
  readonly name: Name
  readonly meter: CpuMeter
  readonly application: Application
}

export async function everydayBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('everyday', ABOUT, FLAGS, args)
  const { rounds, seconds, warm, only, beside } = values
  const folder = temporaryFolder()
  const load = compileLoad(folder)
  const start = (name: Name, main?: string) =>
    startNodesWith(name, join(folder, name), () => (name === 'Kafka' ? {} : DEFAULT_SYNCS), main)
  const clusters = [start('Ottla'), ...(values['skip-kafka'] ? [] : [start('Kafka')])]
  if (beside !== undefined) clusters.push(start('Earlier', (await findOrBuild(beside)).main))

  const rows: Row[] = []
  for (const [library, allRates] of RATES) {
    const workOf = (rate: number) => `${library}, ${rate.toLocaleString('en')} records/s`
    const rates = allRates.filter(rate => isSelected(workOf(rate), values))
    if (rates.length === 0) continue
    const sides: Side[] = []
    try {
      for (const cluster of clusters) sides.push(await connect(cluster, library, load))
      // The second library finds most of the code compiled.
      const warmSeconds = rows.length === 0 ? warm : warm / 4
      for (const { name, application } of sides)
        await application.run(WARM_RATE, warmSeconds / (name === 'Kafka' ? 1 : 2))
      for (const rate of rates) {
        const work = workOf(rate)
        rows.push(...printRows(await measureInTurn(work, sides, rounds, side => measureRound(side, rate, seconds))))
      }
    } finally {
      for (const { application } of sides) application.close()
    }
  }
  for (const cluster of clusters) await discard(cluster)
  const method = `${describeRounds(rounds)} of ${seconds} s, after ${warm} s of warm-up for Kafka`
  publishRows(null, rows, method, only === '' && values.except === '')
}

async function connect(cluster: Cluster, library: Library, load: string): Promise<Side> {
  const { name, processes, kind } = cluster
  await Promise.all([...processes.values()].map(node => node.firstResponse()))
  await createTopic(portsOf(name), library, PARTITIONS)
  await runLoad(load, cluster, library, ['ready'], 60)
  const application = new Application(await installLibrary(library), kind.port, library)
  return { name, meter: new CpuMeter(cluster), application }
}

async function measureRound({ meter, application }: Side, rate: number, seconds: number): Promise<Readings> {
  const [cpuBefore, startedAt] = [meter.seconds(), performance.now()]
  const latenciesMs = await application.run(rate, seconds)
  const cores = (meter.seconds() - cpuBefore) / ((performance.now() - startedAt) / 1000)
  const percentile = (rank: number) =>
    [`p${rank}`, 'ms', latenciesMs[Math.floor((latenciesMs.length * rank) / 100)]!] as const
  return [['share of a core', '%', 100 * cores], ...(rate === 0 ? [] : [percentile(50), percentile(99)])]
}

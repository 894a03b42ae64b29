import { parseArgs } from 'node:util'
import { planNodes } from '../backup/drill.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { clusterOptions, clusterUsage, placeOf } from '../mixed/options.js'
import { installPrograms } from '../mixed/programs.js'
import { Results, runChecks } from '../mixed/results.js'
import type { SuiteContext } from '../suite.js'
import { kcatSuite } from '../suites/kcat.js'
import { ClusterPair } from './cluster-pair.js'
import { lostSource } from './lost-source.js'
import { plannedMove } from './planned-move.js'
import { refusals } from './refusals.js'

const usage = `npm run compat -- mirror [options]

Mirrors Apache Kafka into three nodes of Ottla. The parts:

  lost-source    Kafka is killed under transactional load, and its applications continue after a promotion
  planned-move   (long) the applications stop, and a promotion leaves nothing behind
  stopped-move   (long) the same with a mirror that was killed earlier
  refusals       (long) what a mirrored topic tells Java and librdkafka; Kafka is refused as a target

  --only PARTS   only these parts, separated by commas
  --long         also the long parts; lost-source has three brokers of Kafka, and kills a leader on each side
${clusterUsage}`

const PARTS: Readonly<Record<string, (pair: ClusterPair) => Promise<void>>> = {
  'lost-source': lostSource,
  'planned-move': pair => plannedMove(pair, 'running'),
  'stopped-move': pair => plannedMove(pair, 'killed'),
  refusals,
}

/** `npm run compat -- mirror`. Returns the exit status. */
export async function mirrorMain(args: readonly string[]): Promise<number> {
  const { port, keep, help } = clusterOptions
  const options = { port, keep, help, only: { type: 'string' }, long: { type: 'boolean' } } as const
  const flags = parseArgs({ args: [...args], options }).values
  const names = flags.only?.split(',') ?? (flags.long ? Object.keys(PARTS) : ['lost-source'])
  if (flags.help || names.some(name => !(name in PARTS))) {
    process.stdout.write(usage)
    return flags.help ? 0 : 2
  }
  await kcatSuite.install()
  const programs = await installPrograms()
  const results = new Results()
  for (const name of names) {
    const brokers = flags.long && name === 'lost-source' ? 3 : 1
    const [source, target] = await Promise.all([
      MixedCluster.make(planNodes('kafka', brokers), programs, placeOf({ keep: flags.keep }, name)),
      MixedCluster.make(planNodes('ottla', 3), programs, placeOf(flags, name)),
    ])
    const checks = async (context: SuiteContext) => {
      await using pair = new ClusterPair(source, target, context)
      await Promise.all([source.startAll(), target.startAll()])
      await PARTS[name]!(pair)
    }
    await runChecks(target, checks, { name, match: '', results })
  }
  return results.summary()
}

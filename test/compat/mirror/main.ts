import { toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { planNodes } from '../backup/drill.js'
import { clusterPart } from '../mixed/cluster-part.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { CLUSTER_FLAGS, placeOf } from '../mixed/options.js'
import { installPrograms } from '../mixed/programs.js'
import { kcatSuite } from '../suites/kcat.js'
import { ClusterPair } from './cluster-pair.js'
import { lostSource } from './lost-source.js'
import { plannedMove } from './planned-move.js'
import { refusals } from './refusals.js'

const PARTS: Readonly<Record<string, { about: string; run: (pair: ClusterPair) => Promise<void> }>> = {
  'lost-source': {
    about: 'Kafka is killed under transactional load, and its applications continue after a promotion',
    run: lostSource,
  },
  'planned-move': {
    about: '(long) the applications stop, and a promotion leaves nothing behind',
    run: pair => plannedMove(pair, 'running'),
  },
  'stopped-move': {
    about: '(long) the same with a mirror that was killed earlier',
    run: pair => plannedMove(pair, 'killed'),
  },
  refusals: {
    about: '(long) what a mirrored topic tells Java and librdkafka; Kafka is refused as a target',
    run: refusals,
  },
}

export const suite = defineSuite({
  about: 'Mirrors Apache Kafka into three nodes of Ottla.',
  parts: PARTS,
  flags: {
    long: toggle('also the long parts; lost-source has three brokers of Kafka, and kills a leader on each side'),
    ...CLUSTER_FLAGS,
  },
  install: kcatSuite.install,
  async run(parent, { flags, parts, isNarrowed }) {
    const programs = await installPrograms()
    for (const name of flags.long || isNarrowed ? parts : ['lost-source']) {
      const brokers = flags.long && name === 'lost-source' ? 3 : 1
      const [source, target] = await Promise.all([
        MixedCluster.make(planNodes('kafka', brokers), programs, placeOf({ keep: flags.keep }, name)),
        MixedCluster.make(planNodes('ottla', 3), programs, placeOf(flags, name)),
      ])
      await clusterPart(parent, name, target, async context => {
        const pair = new ClusterPair(source, target, context)
        await Promise.all([source.startAll(), target.startAll()])
        await PARTS[name]!.run(pair)
      })
    }
  },
})

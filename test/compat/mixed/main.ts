import { forbidRepairs } from '../../harness/false-alarms.js'
import { describeList, MATCH, text, toggle, UsageError } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { installClients } from '../cluster/checks.js'
import { withToolServer } from '../tool-server.js'
import { mixedChecks } from './checks.js'
import { clusterPart } from './cluster-part.js'
import { MixedCluster } from './mixed-cluster.js'
import { CLUSTER_FLAGS, placeOf } from './options.js'
import { installPrograms } from './programs.js'
import { type Scenario, scenarios } from './scenarios.js'

export const suite = defineSuite({
  about: `Tests clusters with nodes of Ottla and Apache Kafka: records, groups, leadership, and failures of both
kinds of nodes. At the end, the files of all replicas must be equal.

${describeList(scenarios.map(({ name, about }) => [name, about]))}`,
  flags: {
    only: text('A,B', "only run these clusters ('c' is c1 and c2)"),
    short: toggle('under load, only kill the leader of the quorum, and empty the disk of one node'),
    match: MATCH,
    ...CLUSTER_FLAGS,
  },
  install: installClients,
  async run(root, { flags }) {
    const chosen = choose(flags.only).map(scenario => (flags.short ? shorten(scenario) : scenario))
    const programs = await installPrograms()
    forbidRepairs(root)
    const parent = withToolServer(root)
    for (const scenario of chosen) {
      console.log(`${scenario.name}: ${scenario.about}`)
      const cluster = await MixedCluster.make(scenario.plan, programs, placeOf(flags, scenario.name))
      await clusterPart(parent, scenario.name, cluster, context => mixedChecks(context, cluster, scenario))
    }
  },
})

/** The checks of divergence still kill a node of each kind. */
function shorten(scenario: Scenario): Scenario {
  return { ...scenario, losses: [], wiped: scenario.wiped.slice(0, 1) }
}

function choose(only: string | undefined): readonly Scenario[] {
  if (only === undefined) return scenarios
  return only.split(',').flatMap(name => {
    const found = scenarios.filter(one => one.name.startsWith(name))
    if (found.length === 0)
      throw new UsageError(`unknown cluster ${name}; there are ${scenarios.map(one => one.name).join(', ')}`)
    return found
  })
}

import { MATCH } from '../../harness/flags.js'
import type { Kind } from '../../harness/node.js'
import { defineSuite } from '../../harness/suite.js'
import { installClients } from '../cluster/checks.js'
import { clusterPart } from '../mixed/cluster-part.js'
import { MixedCluster } from '../mixed/mixed-cluster.js'
import { combinedNodes, type MixedPlan } from '../mixed/node.js'
import { CLUSTER_FLAGS, KAFKA, placeOf } from '../mixed/options.js'
import { installPrograms } from '../mixed/programs.js'
import { toolChecks } from './checks.js'

export const suite = defineSuite({
  about: "Tests Apache Kafka's command line tools with three nodes of Ottla, each of them broker and controller.",
  flags: { kafka: KAFKA, match: MATCH, ...CLUSTER_FLAGS },
  install: installClients,
  async run(parent, { flags }) {
    const plan = planOf(flags.kafka ? 'kafka' : 'ottla')
    const cluster = await MixedCluster.make(plan, await installPrograms(), placeOf(flags))
    await clusterPart(parent, 'tools', cluster, context => toolChecks(context, cluster))
  },
})

/** Three static voters, so that kraft.version can be upgraded. Node 4 is a controller that joins later. */
function planOf(kind: Kind): MixedPlan {
  const { nodes, quorum } = combinedNodes(kind, 3)
  return {
    nodes: [...nodes, { kind, id: 4, roles: 'controller', joins: true }],
    quorum,
    releaseVersion: '4.2',
    options: {
      'metadata.log.max.record.bytes.between.snapshots': '6000',
      'unclean.leader.election.enable': 'false',
    },
  }
}

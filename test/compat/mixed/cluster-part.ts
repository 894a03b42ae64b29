import { part, type SuiteContext } from '../../harness/checks.js'
import { endLoads } from '../cluster/load.js'
import type { MixedCluster } from './mixed-cluster.js'

/** Starts a cluster, runs its checks as one part of the suite, and then removes the cluster. */
export function clusterPart(
  parent: SuiteContext,
  name: string,
  cluster: MixedCluster,
  checks: (context: SuiteContext) => Promise<unknown>,
): Promise<void> {
  return part(parent, name, context => {
    context.defer(() => cluster.remove())
    context.defer(endLoads)
    return checks({ ...context, bootstrap: cluster.allAddresses, prefix: `${name}-` })
  })
}

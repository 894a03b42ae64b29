import { part, type SuiteContext } from '../../harness/checks.js'
import { endLoads } from '../cluster/load.js'
import type { MixedCluster } from './mixed-cluster.js'

/** Runs the checks of one cluster as a part, and removes the cluster. */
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

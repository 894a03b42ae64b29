import { GroupCoordinator, type GroupCoordinatorOptions } from '#src/coordinator/group/group-coordinator.js'
import { StateBudget } from '#src/coordinator/state-budget.js'
import { CountingRandom, memoryLogger } from '../support.js'
import { emptyCluster } from './test-cluster.js'
import { GROUP_CONFIG } from './test-config.js'

/** Returns a group coordinator with one partition, no topics, and limits that a test does not reach. */
export function testCoordinator(options: Partial<GroupCoordinatorOptions> & Pick<GroupCoordinatorOptions, 'clock'>) {
  return new GroupCoordinator({
    config: GROUP_CONFIG,
    cluster: emptyCluster(),
    partitionCount: () => 1,
    commitTimeoutMs: 5000,
    loadBytesMax: 1_000_000,
    compression: 'none',
    budget: new StateBudget(1e9),
    ticketsMax: 1000,
    random: new CountingRandom(),
    logger: memoryLogger(),
    ...options,
  })
}

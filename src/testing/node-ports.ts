import { hostname } from 'node:os'
import { nodeDisk } from '#storage/system/node-disk.js'
import type { BrokerPorts } from '../broker/ports.js'
import { openConfiguredStore } from '../broker/tiering/tiering-switch.js'
import { processBatchThreads } from '../runtime/node/batch-threads.js'
import { createNodeClock } from '../runtime/node/clock.js'
import { prepareCodecs } from '../runtime/node/codecs.js'
import { memoryShares } from '../runtime/node/memory.js'
import { createNodeNetwork } from '../runtime/node/network.js'
import { pageCacheId } from '../runtime/node/page-cache-id.js'
import { createNodeRandom } from '../runtime/node/random.js'
import { processProperties } from '../runtime/node/system-properties.js'
import { createNodeWeb } from '../runtime/node/web.js'

/** Tells this process from all others, even from those with the same pid in other containers. */
let processId: string | undefined

/** Creates the clock, network, disk and other system interfaces of an embedded broker. */
export function embeddedPorts(keepAlive: boolean): Omit<BrokerPorts, 'logger'> {
  prepareCodecs()
  return {
    clock: createNodeClock(),
    random: createNodeRandom(),
    network: createNodeNetwork({ keepAlive }),
    disk: nodeDisk(),
    // A test kills a node but not its process. We assume that nobody unmounts the test's folder in between.
    pageCacheId: files => pageCacheId(files, (processId ??= createNodeRandom().uuid())),
    batchThreads: processBatchThreads(),
    web: createNodeWeb(),
    openObjectStore: openConfiguredStore,
    systemProperties: processProperties(),
    loggers: { levels: () => new Map([['root', 'INFO']]), setLevel: () => {} },
    hostname: hostname(),
    ...memoryShares(),
  }
}

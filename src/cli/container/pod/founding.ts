/**
 * Formats the volumes of a new pod, or of one that has lost its data.
 *
 * The quorum is dynamic: node 0 creates it as the only voter, and the other controllers add themselves. A pod with
 * empty volumes cannot tell whether the cluster is new, even if no other pod answers, because they may be restarting.
 * So a pod joins if a broker tells it the cluster id, and node 0 creates a cluster only if every other pod reports
 * empty volumes too. In all other cases the pod waits.
 *
 * A voter with a new volume gets a new directory id, so it cannot vote until the leader has updated the voter set.
 */

import type { Disk } from '#storage/disk.js'
import { readMetaProperties } from '#storage/meta-properties.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { format, type InitialQuorum } from '../../../metadata/format/bootstrap.js'
import { StorageFormatError } from '../../../metadata/format/format-error.js'
import { buildFormatOptions, expectNeverRan } from '../../../metadata/format/node-format.js'
import { createNodeRandom } from '../../../runtime/node/random.js'
import { idsBelow } from './settings.js'

export interface Peers {
  /** The id of the running cluster. Rejects if no broker responds. */
  clusterId(): Promise<string>
  saysItIsEmpty(nodeId: number): Promise<boolean>
}

/** The state of a pod's volumes. 'partial' means that the metadata volume is new, but another one has partitions. */
export type Volumes = 'formatted' | 'partial' | 'empty'

export function inspectVolumes({ node }: BrokerConfig, disk: Disk): Volumes {
  if (storedId(disk, node.metadataLogDir) !== null) return 'formatted'
  // Throw if a directory has logs but no meta.properties, because the cluster of those logs is unknown.
  const unformatted = node.logDirs.filter(path => storedId(disk, path) === null)
  expectNeverRan(disk, unformatted)
  try {
    expectNeverRan(disk, node.logDirs)
    return 'empty'
  } catch (error) {
    if (error instanceof StorageFormatError) return 'partial'
    throw error
  }
}

/** Tries to format the volumes, to create a cluster or join one. Resolves with the outcome and a log message. */
export async function tryToFormat(
  config: BrokerConfig,
  replicas: number,
  peers: Peers,
  disk: Disk,
): Promise<{ readonly isDone: boolean; readonly line: string }> {
  const { nodeId, logDirs, advertisedControllerListeners } = config.node
  const { uuid } = createNodeRandom()
  const formatAs = (clusterId: string, quorum: InitialQuorum, verb: string) => {
    format(buildFormatOptions(config, { clusterId, quorum, ignoreFormatted: true }), { disk, wallTime: Date.now, uuid })
    return { isDone: true, line: `${verb} the cluster ${clusterId}` }
  }
  const waiting = (why: string) => ({ isDone: false, line: `the volume has no metadata, and ${why}` })

  const mayFound = nodeId === 0 && inspectVolumes(config, disk) === 'empty'
  const others = mayFound ? idsBelow(replicas).slice(1) : []
  const answers = await Promise.all(others.map(id => peers.saysItIsEmpty(id)))
  const unknown = others.filter((_, index) => !answers[index])
  if (mayFound && unknown.length === 0) {
    // Reuse the cluster id of an earlier attempt that was interrupted after formatting some of the directories.
    const clusterId = logDirs.map(path => storedId(disk, path)).find(id => id !== null) ?? uuid()
    const { host, port } = advertisedControllerListeners[0]!
    return formatAs(clusterId, { kind: 'standalone', host: host!, port }, 'founding')
  }
  const told = await peers.clusterId().catch((error: Error) => error)
  if (typeof told === 'string') return formatAs(told, { kind: 'noInitialControllers' }, 'joining')
  const noBroker = `no broker responds (${told.message})`
  if (!mayFound) return waiting(`${noBroker}. If other pods still fail with earlier values, delete those pods`)
  return waiting(`${noBroker}. A new cluster needs all pods, but these are down or have data: ${unknown.join(', ')}`)
}

function storedId(disk: Disk, path: string): string | null {
  return disk.exists(path) ? (readMetaProperties(disk, path)?.clusterId ?? null) : null
}

import { createHash } from 'node:crypto'
import type { Disk } from '#storage/disk.js'
import { readMetaProperties } from '#storage/meta-properties.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { uuidOfHash } from '../../base/hashes.js'
import type { BrokerConfig, QuorumVoter } from '../../config/broker-config.js'
import { format } from '../../metadata/format/bootstrap.js'
import { StorageFormatError } from '../../metadata/format/format-error.js'
import { buildFormatOptions, expectNeverRan, type FormatChoices } from '../../metadata/format/node-format.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import { createNodeRandom } from '../../runtime/node/random.js'

export interface FirstFormat {
  /** Lines for the log. */
  readonly lines: readonly string[]
  /** The cluster id of directories that were formatted before; null for new ones. */
  readonly clusterIdThere: string | null
}

/**
 * Formats the log directories of a new node. Does nothing if one of them is already formatted. Throws
 * StorageFormatError, LogError and file system errors.
 *
 * With `isProvisional`, it completes the formatting of an earlier start that was interrupted.
 */
export function formatNewNode(
  config: BrokerConfig,
  clusterId: string,
  disk: Disk = nodeDisk(),
  isProvisional = false,
): FirstFormat {
  const { node } = config
  // Check the metadata directory first. If it is formatted, we return without reading the data directories, so a failed
  // data disk cannot prevent the start.
  const paths = [...new Set([node.metadataLogDir, ...node.logDirs])]
  for (const path of isProvisional ? [node.metadataLogDir] : paths) {
    const properties = disk.exists(path) ? readMetaProperties(disk, path) : null
    if (properties !== null) return { lines: [], clusterIdThere: properties.clusterId }
  }
  expectNeverRan(disk, paths)
  if (node.roles.controller && node.quorumVoters.length === 0) {
    throw new StorageFormatError(
      'This controller has no formatted directory, and controller.quorum.voters is not set. Set it (in a container: ' +
        'KAFKA_CONTROLLER_QUORUM_VOTERS), or run `ottla format` with --standalone, --initial-controllers or ' +
        '--no-initial-controllers.',
    )
  }
  const choices: FormatChoices = { clusterId, quorum: { kind: 'static' }, ignoreFormatted: isProvisional }
  const ports = { disk, wallTime: createNodeClock().wallTime, uuid: createNodeRandom().uuid }
  return { lines: format(buildFormatOptions(config, choices), ports).lines, clusterIdThere: null }
}

/**
 * Derives a cluster id from the voters, so that nodes with the same `controller.quorum.voters` get the same id. It has
 * the form of a random uuid.
 */
export function clusterIdOfVoters(voters: readonly QuorumVoter[]): string {
  const names = voters.map(({ nodeId, host, port }) => `${nodeId}@${host}:${port}`).sort()
  return uuidOfHash(createHash('sha256').update(names.join(',')).digest())
}

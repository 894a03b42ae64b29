import { readMetaProperties } from '#storage/meta-properties.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { format as formatDirectories, type InitialQuorum, SCRAM_TOO_LATE } from '../../metadata/format/bootstrap.js'
import { StorageFormatError } from '../../metadata/format/format-error.js'
import { buildFormatOptions } from '../../metadata/format/node-format.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import { createNodeRandom } from '../../runtime/node/random.js'
import { RECOVERY_GUIDE } from '../../security/node-login.js'
import { complain, say } from '../output.js'
import { otherControllers } from './cluster-id-check.js'
import { advertisedHostName } from './host-name.js'
import { loadConfig } from './load-config.js'

export interface QuorumFlags {
  readonly standalone?: boolean
  /** The value of --initial-controllers; false for --no-initial-controllers. */
  readonly initialControllers?: string | false
}

export interface FormatOptions extends QuorumFlags {
  readonly override: Readonly<Record<string, string>>
  readonly clusterId?: string
  readonly ignoreFormatted?: boolean
  readonly releaseVersion?: string
  readonly feature: Readonly<Record<string, string>>
  readonly addScram?: readonly string[]
}

const NEEDS_ID =
  'all nodes of a cluster need the same id, so add --cluster-id. For a new cluster, `ottla random-uuid` makes one. ' +
  'For a running cluster, `ottla cluster describe` shows it. Nothing was formatted.'

/** Formats the log directories of a node. Returns the exit status. */
export async function format(file: string | undefined, options: FormatOptions): Promise<number> {
  const loaded = loadConfig(file, options)
  if (!loaded.ok) return complain(loaded.lines)
  const random = createNodeRandom()
  const features = new Map(Object.entries(options.feature).map(([name, level]) => [name, Number(level)]))
  try {
    const quorum = await chooseInitialQuorum(loaded.config, options)
    const knownId = options.clusterId ?? clusterIdThere(loaded.config)
    if (knownId === null && hasPeers(loaded.config, quorum)) throw new StorageFormatError(NEEDS_ID)
    const choices = {
      clusterId: knownId ?? random.uuid(),
      quorum,
      releaseVersion: options.releaseVersion ?? null,
      features,
      addScram: options.addScram ?? [],
      ignoreFormatted: options.ignoreFormatted ?? false,
    }
    const ports = { disk: nodeDisk(), wallTime: createNodeClock().wallTime, uuid: random.uuid }
    const { lines, formatted } = formatDirectories(buildFormatOptions(loaded.config, choices), ports)
    for (const line of lines) say(line)
    // The status stays 0, because entry points run this command at every start.
    const warning = choices.addScram.length > 0 ? whyNoUserIsAdded(loaded.config, formatted) : null
    if (warning !== null) process.stderr.write(`ottla: ${warning}\n`)
    return 0
  } catch (error) {
    if (error instanceof StorageFormatError || (error as NodeJS.ErrnoException).code !== undefined) {
      return complain([(error as Error).message])
    }
    throw error
  }
}

/** Whether other controllers must have the same cluster id, which a random one never is. */
function hasPeers({ node }: BrokerConfig, quorum: InitialQuorum): boolean {
  if (quorum.kind === 'initialControllers') return quorum.voters.includes(',')
  return quorum.kind !== 'standalone' && otherControllers(node).length > 0
}

function whyNoUserIsAdded({ node }: BrokerConfig, formatted: readonly string[]): string | null {
  if (!node.roles.controller) return '--add-scram adds no user on this node. Give the flag to the controllers.'
  if (formatted.includes(node.metadataLogDir)) return null
  return `${SCRAM_TOO_LATE} If no administrator can log in, see ${RECOVERY_GUIDE}.`
}

/** Returns the cluster id of the first directory that is already formatted; null if there is none. */
function clusterIdThere({ node }: BrokerConfig): string | null {
  const disk = nodeDisk()
  for (const path of [...node.logDirs, node.metadataLogDir]) {
    const id = disk.exists(path) ? readMetaProperties(disk, path)?.clusterId : null
    if (typeof id === 'string') return id
  }
  return null
}

/** Chooses the initial voters from the flags. Throws StorageFormatError if they conflict with the node's options. */
export async function chooseInitialQuorum({ node }: BrokerConfig, options: QuorumFlags): Promise<InitialQuorum> {
  const { standalone = false, initialControllers } = options
  const hasVoters = node.quorumVoters.length > 0
  if (standalone && initialControllers !== undefined) {
    throw new StorageFormatError('allowed is one of --standalone, --initial-controllers and --no-initial-controllers')
  }
  if (hasVoters && (standalone || typeof initialControllers === 'string')) {
    throw new StorageFormatError(
      'You cannot specify controller.quorum.voters and format the node with --initial-controllers or --standalone. ' +
        'If you want to use dynamic quorum, please remove controller.quorum.voters and specify ' +
        'controller.quorum.bootstrap.servers instead.',
    )
  }
  if (!hasVoters && node.roles.controller && !standalone && initialControllers === undefined) {
    throw new StorageFormatError(
      'Because controller.quorum.voters is not set on this controller, you must specify one of the following: ' +
        '--standalone, --initial-controllers, or --no-initial-controllers.',
    )
  }
  if (initialControllers === false) return { kind: hasVoters ? 'static' : 'noInitialControllers' }
  if (initialControllers !== undefined) return { kind: 'initialControllers', voters: initialControllers }
  if (!standalone) return { kind: 'static' }
  const own = node.advertisedControllerListeners[0] ?? node.controllerListeners[0]
  if (own === undefined) throw new StorageFormatError('You can only use --standalone on a controller.')
  const host = own.host ?? (await advertisedHostName(node, line => process.stderr.write(`ottla: ${line}\n`)))
  return { kind: 'standalone', host, port: own.port }
}

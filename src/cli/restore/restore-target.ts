/** Works out from the flags of `ottla restore` which nodes to restore. Errors thrown here are worded for the user. */

import { unique } from '../../base/lists.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { Failure, shellWord, usage } from '../../kafka-client/failure.js'
import { createNodeRandom } from '../../runtime/node/random.js'
import type { RestoredBroker } from '../../tools/backup/restore/plan-types.js'
import type { RestoreOptions } from '../../tools/backup/restore/restore.js'
import { loadImageConfig } from '../container/image-config.js'
import { NODES_FILE, writeNodesFile } from '../local-cluster/cluster-directory.js'
import { type NodesFlags, nodeIdOf, parseLayout } from '../local-cluster/cluster-layout.js'
import { clusterDirectoryOf, configuredNodes } from '../local-cluster/cluster-nodes.js'
import { overrideFlag } from '../node/doubtful-configs.js'
import { chooseInitialQuorum, type QuorumFlags } from '../node/format.js'
import { NOTHING_KEPT, updateKeptConfigs, writeKeptConfigs } from '../node/kept-configs.js'
import { type LoadedConfig, loadConfig } from '../node/load-config.js'
import { loadStartConfig } from '../node/start-config.js'

export interface RestoreTargetFlags
  extends QuorumFlags,
    Pick<NodesFlags, 'data' | 'nodes' | 'machines' | 'host' | 'override'> {
  readonly config?: string
  readonly container?: boolean
  readonly brokers?: string
  readonly label?: string
  readonly allowAnonymous?: boolean
}

export interface RestoreTarget
  extends Pick<RestoreOptions, 'nodes' | 'brokers' | 'folder' | 'label' | 'salt' | 'sharesLabel'> {
  /** The command that starts the nodes. */
  readonly startCommand: string
  /** Stores --override and --config with the restored data, as a start does. */
  keepConfigs(): void
}

export async function resolveRestoreTarget(flags: RestoreTargetFlags): Promise<RestoreTarget> {
  if (flags.data === '') throw usage('--data: allowed is the path of a directory')
  const target = flags.nodes === undefined ? await oneNode(flags) : severalNodes(flags)
  const local = target.nodes.map(({ config }) => config.node.nodeId)
  for (const { node } of target.nodes.map(({ config }) => config)) {
    if (node.roles.broker === target.brokers.some(({ id }) => id === node.nodeId)) continue
    throw usage(`--brokers: node ${node.nodeId} ${node.roles.broker ? 'is a broker, but is missing' : 'is no broker'}`)
  }
  const isPartial =
    target.brokers.some(({ id }) => !local.includes(id)) || (flags.nodes === undefined && !target.isAlone)
  if (isPartial && !flags.label) {
    throw usage(
      'other nodes are restored separately, so add --label: the same text on all, and a new one for each restore',
    )
  }
  // With --standalone and --brokers, further controllers may be restored separately and join this node later.
  const mayBeJoined = target.nodes[0]!.quorum.kind === 'standalone' && flags.brokers !== undefined
  // Topic ids are derived from the label, so that separately restored nodes agree on them. If there are no such nodes,
  // add a random salt, so that reusing a label does not repeat the ids.
  const sharesLabel = Boolean(flags.label) && (isPartial || mayBeJoined)
  const drawn = createNodeRandom().uuid()
  return { ...target, sharesLabel, label: flags.label || drawn, salt: sharesLabel ? '' : drawn }
}

async function oneNode(flags: RestoreTargetFlags) {
  const stray = (['machines', 'host'] as const).find(flag => flags[flag] !== undefined)
  if (stray !== undefined) throw usage(`--${stray} needs --nodes`)
  const config = configOfNode(flags)
  const quorum = await chooseInitialQuorum(config, flags)
  const { nodeId, roles, quorumVoters } = config.node
  const isOnlyVoter = quorum.kind === 'standalone' || (quorumVoters.length === 1 && quorumVoters[0]!.nodeId === nodeId)
  const isAlone = roles.broker && isOnlyVoter
  if (!isAlone && flags.brokers === undefined) {
    throw usage(`node ${nodeId} is not the whole cluster, so add --brokers with the ids of all brokers, such as 1,2,3`)
  }
  const brokers = flags.brokers === undefined ? [{ id: nodeId, rack: null }] : parseBrokers(flags.brokers)
  const words = [...(flags.config === undefined ? [] : [flags.config]), ...wordsOf(flags, 'data')]
  const startCommand = flags.container ? 'ottla docker-start' : commandOf('start', words, flags)
  const choices = { override: flags.override, unsetAll: true, ...(flags.data && { data: flags.data }) }
  const keepConfigs = () => (flags.container ? undefined : loadStartConfig(flags.config, choices).keep?.())
  return { nodes: [{ config, quorum }], brokers, isAlone, startCommand, keepConfigs }
}

function configOfNode(flags: RestoreTargetFlags): BrokerConfig {
  if (flags.container) {
    if (Object.keys(flags.override).length > 0) throw usage('with --container, configs are KAFKA_* variables')
    const read = loadImageConfig(process.env, [])
    return checked(read.ok ? read.config.loaded : read)
  }
  if (flags.config === undefined && flags.data === undefined)
    throw usage('add --data, --config or --container for new nodes, or -b or --profile for a running cluster')
  return checked(loadConfig(flags.config, { override: flags.override, ...(flags.data && { data: flags.data }) }))
}

function checked(loaded: LoadedConfig): BrokerConfig {
  if (loaded.ok) return loaded.config
  throw new Failure(loaded.lines.join('; '))
}

/** Builds the restore target for --nodes. Without --brokers, it assumes the same node count on every machine. */
function severalNodes(flags: RestoreTargetFlags) {
  if (flags.data === undefined) throw usage('--nodes needs --data')
  const layout = parseLayout(flags)
  const path = clusterDirectoryOf(flags)
  const nodes = configuredNodes(path, layout, flags.override).map(({ config }) => ({
    config,
    quorum: { kind: 'static' } as const,
  }))
  const machines = flags.machines?.split(',').map((rack, at) => ({ rack: rack.trim(), machine: at + 1 }))
  const all = (machines ?? [{ rack: null, machine: 0 }]).flatMap(({ rack, machine }) =>
    nodes.map((_, index) => ({ id: nodeIdOf({ ...layout.shape, machine }, index), rack })),
  )
  const folder: RestoreOptions['folder'] = {
    path,
    fileName: NODES_FILE,
    writeFile: (disk, clusterId) => writeNodesFile(disk, path, { clusterId, nodes: layout.nodes, ...layout.shape }),
  }
  const startCommand = commandOf('cluster', wordsOf(flags, 'nodes', 'data', 'machines', 'host'), flags)
  const brokers = flags.brokers === undefined ? all : parseBrokers(flags.brokers)
  const keepConfigs = () => writeKeptConfigs(path, updateKeptConfigs(NOTHING_KEPT, flags))
  return { nodes, brokers, folder, isAlone: false, startCommand, keepConfigs }
}

function parseBrokers(text: string): RestoredBroker[] {
  const brokers = text.split(',').map(part => {
    const [, id, rack = null] = /^(\d{1,9})(?:@(.+))?$/.exec(part.trim()) ?? []
    if (id === undefined) throw usage(`--brokers '${part}': allowed is an id, or an id with its rack such as 1@east`)
    return { id: Number(id), rack }
  })
  if (unique(brokers.map(({ id }) => id)).length < brokers.length) throw usage('--brokers names a broker twice')
  return brokers
}

function wordsOf(flags: RestoreTargetFlags, ...names: readonly ('nodes' | 'data' | 'machines' | 'host')[]): string[] {
  return names.flatMap(name => (flags[name] === undefined ? [] : [`--${name}`, flags[name]]))
}

/** Formats the command that starts the nodes. It omits overrides that may be secrets, which are kept anyway. */
function commandOf(name: string, words: readonly string[], { override }: RestoreTargetFlags): string {
  const overrides = Object.entries(override).flatMap(([option, value]) => overrideFlag(option, value) ?? [])
  return ['ottla', name, ...words.map(shellWord), ...overrides].join(' ')
}

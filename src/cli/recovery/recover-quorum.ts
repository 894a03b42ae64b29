/** `ottla recover-quorum`: rebuilds the quorum after most voters are lost for good. See docs/operate/quorum.md. */

import { lockName } from '#storage/directory/log-directory.js'
import type { Disk } from '#storage/disk.js'
import { expectOwner, readMetaProperties } from '#storage/meta-properties.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { ascending, unique } from '../../base/lists.js'
import type { NodeConfig } from '../../config/broker-config.js'
import { majorityOf } from '../../kafka-client/admin/quorum.js'
import { Failure, Status, usage } from '../../kafka-client/failure.js'
import { compareSnapshots } from '../../metadata/snapshot-file.js'
import { isVoter, kraftVersions, type ReplicaKey, replicaKey } from '../../metadata/voters.js'
import { committedSpans, findConflict, recoveriesIn } from '../../raft/history/history.js'
import { writeHistoryFile } from '../../raft/history/history-files.js'
import { readQuorumState } from '../../raft/log/quorum-state.js'
import { createNodeNetwork } from '../../runtime/node/network.js'
import { dateOf, wallTime } from '../../runtime/node/real-time.js'
import type { Network } from '../../runtime/ports.js'
import { abridged, counted, nodesText } from '../../runtime/text.js'
import { type Stdio, Terminal } from '../admin/terminal.js'
import { advertisedHostName } from '../node/host-name.js'
import { loadConfig } from '../node/load-config.js'
import { orphanedPartitions, writeNewQuorum } from './new-quorum.js'
import { findRunningNodes } from './running-nodes.js'
import { readStoredMetadata, type StoredMetadataLog } from './stored-metadata.js'

export interface RecoverOptions {
  readonly override: Readonly<Record<string, string>>
  /** The ids of the nodes that are gone, separated by commas. Without it, the command only reports. */
  readonly lost?: string
  readonly from?: string
  /** Lets this node join a quorum that was recovered without it. */
  readonly follow?: boolean
  readonly ignoreReachable?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
}

interface Invocation {
  readonly disk: Disk
  readonly network: Network
  readonly node: NodeConfig
  readonly options: RecoverOptions
  readonly terminal: Terminal
}

interface Survivor {
  readonly node: NodeConfig
  readonly key: ReplicaKey
  readonly own: StoredMetadataLog
  /** The metadata to recover from: this node's, or the copy in --from if that is more advanced. */
  readonly best: StoredMetadataLog
}

/** Runs `ottla recover-quorum`. Resolves with the exit status. */
export async function recoverQuorum(
  file: string,
  options: RecoverOptions,
  stdio: Stdio,
  disk = nodeDisk(),
  network = createNodeNetwork(),
) {
  const terminal = new Terminal(stdio)
  try {
    const loaded = loadConfig(file, options)
    if (!loaded.ok) throw new Failure(loaded.lines.join('; '))
    const { node } = loaded.config
    const invocation = { disk, network, node, options, terminal }
    const lost = options.lost === undefined ? null : parseLost(options.lost)
    if (options.follow && (lost !== null || options.from !== undefined))
      throw usage('--follow cannot be combined with --lost or --from')
    if (options.ignoreReachable && lost === null) throw usage('--ignore-reachable needs --lost')
    if (options.follow) await whileLocked(invocation, () => follow(invocation))
    else if (lost === null) await terminal.print(reportOf(readSurvivor(disk, node, options.from)))
    else await whileLocked(invocation, () => recover(invocation, lost))
    return Status.OK
  } catch (error) {
    terminal.note(`ottla: ${(error as Error).message}`)
    return error instanceof Failure ? error.status : Status.FAILED
  }
}

function parseLost(text: string): number[] {
  if (!/^\d{1,9}(,\d{1,9})*$/.test(text)) throw usage(`--lost '${text}': allowed are node ids, such as 2,3`)
  return ascending(unique(text.split(',').map(Number)))
}

function readSurvivor(disk: Disk, node: NodeConfig, from: string | undefined): Survivor {
  const { clusterId, directoryId } = readOwner(disk, node)
  const key = replicaKey(node.nodeId, directoryId)
  const own = readStoredMetadata(disk, node.metadataLogDir)
  if (from === undefined) return { node, key, own, best: own }
  const source = disk.exists(from) ? readMetaProperties(disk, from) : null
  if (source === null) throw new Failure(`--from ${from}: expected a folder with meta.properties and the metadata log`)
  if (source.clusterId !== clusterId) {
    throw new Failure(`--from ${from} belongs to cluster ${source.clusterId}, but this node to ${clusterId}`)
  }
  const other = readStoredMetadata(disk, from)
  if (other.end.endOffset === 0) throw new Failure(`--from: ${other.folder} has no metadata`)
  if (findConflict({ ...own.history, nodeId: -1 }, { ...other.history, nodeId: -1 }) !== null) {
    throw new Failure(
      `--from ${from} has another history of the metadata than this node. To use it, recover on its node, or move ` +
        'the log directories of this node away and format them again',
    )
  }
  return { node, key, own, best: compareSnapshots(other.end, own.end) > 0 ? other : own }
}

function readOwner(disk: Disk, { metadataLogDir: path, nodeId }: NodeConfig) {
  const properties = disk.exists(path) ? readMetaProperties(disk, path) : null
  if (!properties?.clusterId || !properties.directoryId) throw new Failure(`${path} is not formatted`)
  expectOwner(path, properties, { clusterId: properties.clusterId, nodeId })
  return { clusterId: properties.clusterId, directoryId: properties.directoryId }
}

function voterIdsOf({ node, best }: Survivor): number[] {
  if (best.voters !== null) return ascending(best.voters.map(({ key }) => key.id))
  // Prefer the voters in the log, because the operator may have edited the properties file for the recovery.
  return ascending(best.leaderVoters.length > 0 ? best.leaderVoters : node.quorumVoters.map(({ nodeId }) => nodeId))
}

function stateLines(survivor: Survivor): string[] {
  const { folder, end, timestamp, image, voters, damage } = survivor.best
  const time = timestamp === null ? '' : `, written at ${dateOf(timestamp).toISOString()}`
  const brokers = ascending(image.cluster.brokers.keys())
  return [
    `Node ${survivor.key.id}, metadata in ${folder}`,
    `Last record: epoch ${end.epoch}, end offset ${end.endOffset}${time}`,
    `Voters: ${voterIdsOf(survivor).join(', ') || 'unknown'} (${voters === null ? 'static' : 'dynamic'})`,
    `Brokers: ${brokers.join(', ') || 'none'}; ${counted([...image.topics.all()].length, 'topic')}`,
    ...historyLines(survivor.best),
    ...(damage === null ? [] : [`Warning: the log cannot be read further: ${damage}`]),
  ]
}

/** Lists the times of the quorum's creation and recoveries. Offsets are comparable only if nodes agree on these. */
function historyLines({ history: { spans } }: StoredMetadataLog): string[] {
  const at = (timeMs: number) => dateOf(timeMs).toISOString()
  return [
    ...(spans[0]?.startOffset === 0 ? [`Founded at ${at(spans[0].timeMs)}`] : []),
    ...recoveriesIn(spans).map(({ timeMs, lost }) => `Recovered at ${at(timeMs)} without ${nodesText(lost!)}`),
  ]
}

function reportOf(survivor: Survivor): string[] {
  return [
    ...stateLines(survivor),
    'Nothing was changed. Run this on each node that is left, brokers too. The best metadata has the highest epoch,',
    'and then the highest end offset. To recover with it, add --lost with the ids of the nodes that are gone.',
    'Compare only nodes that were founded at the same time: the others belong to another cluster.',
  ]
}

async function whileLocked({ disk, node }: Invocation, work: () => Promise<void>): Promise<void> {
  readOwner(disk, node)
  const lock = disk.lock(`${node.metadataLogDir}/${lockName}`)
  if (lock === null) throw new Failure(`node ${node.nodeId} is running. Stop it and all other nodes first`)
  try {
    await work()
  } finally {
    lock.release()
  }
}

async function recover(invocation: Invocation, lost: number[]): Promise<void> {
  const { disk, node, options, terminal } = invocation
  const survivor = readSurvivor(disk, node, options.from)
  const { key, own, best } = survivor
  if (isOnlyVoter(survivor)) {
    return await terminal.print([`Node ${key.id} is the only voter already.`])
  }
  expectLostQuorum(survivor, lost)
  await expectOthersStopped(invocation, best, lost)
  const hostName = await advertisedHostName(node, line => terminal.note(line))
  const endpoints = node.advertisedControllerListeners.map(({ name, host, port }) => {
    return { name, host: host ?? hostName, port }
  })
  if (!(await isConfirmed(terminal, options, `make node ${key.id} the only voter`, planLines(survivor, lost)))) return
  // Check again, because a node may have started while the prompt was open.
  if (!options.yes) await expectOthersStopped(invocation, best, lost)
  const voted = disk.exists(own.folder) ? (readQuorumState(disk, own.folder)?.epoch ?? 0) : 0
  const after = { endOffset: Math.max(own.end.endOffset, best.end.endOffset), epoch: Math.max(best.end.epoch, voted) }
  const voter = { key, endpoints, minKRaftVersion: kraftVersions.min, maxKRaftVersion: kraftVersions.max }
  const quorum = { folder: own.folder, voter, image: best.image, spans: best.history.spans, after, lost }
  const copy = writeNewQuorum(disk, quorum, wallTime())
  await terminal.print([
    `Node ${key.id} is the only voter. Its previous metadata is in ${copy}.`,
    'The doctor and an alert report that copy until it expires, or until you run `ottla set-aside delete`.',
    'Start this node first, and then the others one by one. Make each further controller a voter with',
    '`ottla cluster add-voter`. Replace the lost nodes with empty disks, or remove them with `ottla cluster remove`.',
    'Writes with acks=all, groups and transactions wait until min.insync.replicas replicas run: see `ottla doctor`.',
  ])
}

async function expectOthersStopped({ network, node, options }: Invocation, best: StoredMetadataLog, lost: number[]) {
  const running = options.ignoreReachable ? [] : await findRunningNodes(network, node, best, lost)
  if (running.length === 0) return
  throw new Failure(
    `nothing was changed, because these still answer: ${running.join(', ')}. A voter that runs with its data is not ` +
      'lost: start this node, and check `ottla cluster quorum`. Otherwise stop all nodes first. If only a proxy or ' +
      'another program answers there, add --ignore-reachable',
  )
}

/**
 * Implements --follow: records on disk that this node may accept the metadata of a quorum recovered on another node.
 * Its own metadata is set aside only later, when it starts and fetches from that quorum.
 */
async function follow({ disk, node, options, terminal }: Invocation): Promise<void> {
  const survivor = readSurvivor(disk, node, undefined)
  const { key, own } = survivor
  if (own.end.endOffset === 0) throw new Failure(`node ${key.id} has no metadata, so it needs no --follow`)
  if (isOnlyVoter(survivor)) {
    throw new Failure(
      `node ${key.id} is the only voter of its quorum. It can join another one only with empty log directories`,
    )
  }
  const lines = [
    ...stateLines(survivor),
    'The metadata of a recovery on another node will replace this metadata.',
    '- Topics and records that only this node has are lost to the cluster. The node sets them aside.',
  ]
  if (!(await isConfirmed(terminal, options, `let node ${key.id} follow the recovery`, lines))) return
  writeHistoryFile(disk, own.folder, { spans: committedSpans(own.history), followsRecovery: true })
  await terminal.print([`Node ${key.id} will follow the recovery. Start it while the recovered quorum runs.`])
}

function isOnlyVoter({ key, own, best }: Survivor): boolean {
  return best === own && own.voters?.length === 1 && isVoter(own.voters, key)
}

function expectLostQuorum(survivor: Survivor, lost: readonly number[]): void {
  const { node, key, own, best } = survivor
  if (!node.roles.controller) {
    throw new Failure(`node ${key.id} is no controller. Give it that role, or pass its metadata to one with --from`)
  }
  if (!best.image.features.hasMetadataVersion) {
    throw new Failure(`node ${key.id} has no metadata. Choose another node, or add --from with the metadata of one`)
  }
  const voters = voterIdsOf(survivor)
  const { brokers, controllers } = best.image.cluster
  const unknown = lost.filter(id => !voters.includes(id) && !brokers.has(id) && !controllers.has(id))
  if (unknown.length > 0) throw new Failure(`--lost: the cluster has no ${nodesText(unknown)}`)
  const isReplaced = own.end.endOffset === 0
  if (lost.includes(key.id) && !isReplaced) throw usage(`--lost names node ${key.id}, which is this node`)
  const left = voters.filter(id => !lost.includes(id) && !(id === key.id && isReplaced))
  if (left.length < majorityOf(voters.length)) return
  throw new Failure(
    `the quorum is not lost: with ${nodesText(left)}, most of its voters are left. Start them, and use ` +
      '`ottla cluster remove` or `ottla cluster add-voter` for the others',
  )
}

function planLines(survivor: Survivor, lost: readonly number[]): string[] {
  const orphaned = orphanedPartitions(survivor.best.image, lost)
  const offline = [
    `- ${counted(orphaned.length, 'partition')} (${abridged(orphaned)}) had no complete replica on the other nodes.`,
    '  Before you replace a lost node, accept their loss with `ottla cluster elect-leaders --unclean`.',
  ]
  return [
    ...stateLines(survivor),
    `This metadata replaces that of all other nodes, and the cluster goes on without ${nodesText(lost)}.`,
    '- All changes after its last record are lost: topics, configs, users, ACLs, reassignments and ISR changes.',
    '  Records are lost if their topic is newer, or if a replica has fallen behind since.',
    ...(orphaned.length > 0 ? offline : []),
    '- All nodes must be stopped. One that has later metadata exits when it meets this node.',
    '- A lost voter must never start with its old disk. Those voters could form a second quorum.',
  ]
}

async function isConfirmed(terminal: Terminal, options: RecoverOptions, action: string, lines: readonly string[]) {
  if (options.dryRun) {
    await terminal.print([...lines, `Dry run: would ${action}.`])
    return false
  }
  for (const line of lines) terminal.note(line)
  if (!options.yes) await terminal.expectConsent(action)
  return true
}

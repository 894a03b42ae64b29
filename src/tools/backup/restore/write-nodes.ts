/** Writes the directories of the nodes on this machine. */

import { runToEnd } from '#storage/control-flow.js'
import { type LogDirectory, openLogDirectory } from '#storage/directory/log-directory.js'
import type { Disk } from '#storage/disk.js'
import { folderName } from '#storage/file-names.js'
import { defaultLogConfig } from '#storage/log/log-config.js'
import { allFinished, mapConcurrently } from '../../../base/concurrency.js'
import { addCount, sortedBy } from '../../../base/lists.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { EMPTY_CONFIG } from '../../../config/layers.js'
import { topicConfigOf } from '../../../config/topic-config.js'
import { Failure } from '../../../kafka-client/failure.js'
import {
  checkFormat,
  type FormatPorts,
  format,
  type InitialQuorum,
  type StorageFormatOptions,
} from '../../../metadata/format/bootstrap.js'
import { buildFormatOptions } from '../../../metadata/format/node-format.js'
import { METADATA_TOPIC, METADATA_TOPIC_ID } from '../../../metadata/metadata-log.js'
import { writeHistoryFile } from '../../../raft/history/history-files.js'
import { createNodeRandom } from '../../../runtime/node/random.js'
import type { SavedBatches } from '../format/read-batches.js'
import { expectNewLog } from '../invariants.js'
import type { RestoreDirectories } from './destination.js'
import { configForRestoring, RestoredLogWriter } from './log-writer.js'
import { RESTORED_BROKER_EPOCH } from './metadata.js'
import type { RestorePlan } from './plan-types.js'

/**
 * The position of the restored metadata snapshot. Its offset and epoch are so high that a voter that began with an
 * empty directory cannot win an election against a restored one.
 */
const SNAPSHOT_ID = { endOffset: 100_000_000, epoch: 10_000 }

export interface LocalNode {
  readonly config: BrokerConfig
  readonly quorum: InitialQuorum
}

/** Reads the batches of the partitions that are wanted. */
export type ReadBatches = (isWanted: (topic: string, partition: number) => boolean) => AsyncIterable<SavedBatches>

/** Throws FormatError if the quorum of a node is invalid. Changes no file. */
export function checkNodes(plan: RestorePlan, nodes: readonly LocalNode[], disk: Disk): void {
  for (const node of nodes) checkFormat(formatOptions(plan, node), formatPorts(plan, disk))
}

export async function writeNodes(
  plan: RestorePlan,
  nodes: readonly LocalNode[],
  destination: RestoreDirectories,
  read: ReadBatches,
): Promise<void> {
  const { disk } = destination
  const opened: LogDirectory[] = []
  try {
    destination.begin(plan.clusterId)
    const dataDirectories = new Map(nodes.map(node => [node.config.node.nodeId, openNode(plan, node, disk, opened)]))
    const { config } = nodes[0]!.config.withDynamic(plan.defaults, EMPTY_CONFIG)
    await writeLogs(createWriters(plan, config, dataDirectories), read)
    // Set each high watermark to the log end, because all replicas have the same records.
    await allFinished(opened.map(directory => directory.close(RESTORED_BROKER_EPOCH, log => log.logEndOffset)))
    // Check for failed directories here, because closing them throws no error.
    for (const { offline } of opened) if (offline !== null) throw offline
    destination.finish(plan.clusterId)
  } finally {
    for (const directory of opened) directory.abandon()
    destination.release()
  }
}

/** Whether the node gets the metadata snapshot. Controllers that join a quorum later fetch it instead. */
function hasMetadata({ config, quorum }: LocalNode): boolean {
  return config.node.roles.controller && quorum.kind !== 'noInitialControllers'
}

function formatOptions({ clusterId, records }: RestorePlan, node: LocalNode): StorageFormatOptions {
  const options = buildFormatOptions(node.config, { clusterId, quorum: node.quorum, ignoreFormatted: false })
  return hasMetadata(node) ? { ...options, restored: { id: SNAPSHOT_ID, records } } : options
}

function formatPorts({ timeMs }: RestorePlan, disk: Disk): FormatPorts {
  return { disk, wallTime: () => timeMs, uuid: createNodeRandom().uuid }
}

/** Formats and opens a node's directories, and adds them to `opened`. Returns those that can hold partitions. */
function openNode(plan: RestorePlan, node: LocalNode, disk: Disk, opened: LogDirectory[]): LogDirectory[] {
  const { logDirs, metadataLogDir, roles } = node.config.node
  const options = formatOptions(plan, node)
  format(options, formatPorts(plan, disk))
  const data: LogDirectory[] = []
  for (const path of options.directories) {
    const directory = openLogDirectory({ disk, path })
    opened.push(directory)
    if (path === metadataLogDir && hasMetadata(node)) {
      const names = { topic: METADATA_TOPIC, partition: 0, topicId: METADATA_TOPIC_ID }
      const { log } = directory.openMetadataLog({ ...names, config: defaultLogConfig, nowMs: plan.timeMs })
      expectNewLog(log)
      log.truncateFullyAndStartAt(SNAPSHOT_ID.endOffset)
      // Record that the metadata log starts afresh here. Otherwise a node with older metadata could mistake the
      // restored log for a continuation of its own log.
      const founding = { ...SNAPSHOT_ID, startOffset: 0, timeMs: plan.timeMs, isFromStart: false, lost: null }
      writeHistoryFile(log.io.disk, log.directoryPath, { spans: [founding], followsRecovery: false })
    }
    if (!roles.broker || !logDirs.includes(path)) continue
    // Load a broker's data directories, so that closing them writes checkpoints and the clean-shutdown file.
    runToEnd(directory.load(() => defaultLogConfig, plan.timeMs))
    data.push(directory)
  }
  return data
}

/** Creates a writer for each local partition. Each replica goes into the emptiest directory of its node. */
function createWriters(plan: RestorePlan, broker: BrokerConfig, ofNodes: ReadonlyMap<number, readonly LogDirectory[]>) {
  const partitions = plan.topics.flatMap(topic => {
    const config = configForRestoring(topicConfigOf(broker, topic.options))
    return topic.partitions.map((planned, partition) => ({ topic, partition, config, planned }))
  })
  const used = new Map<LogDirectory, number>()
  const writers = new Map<string, RestoredLogWriter>()
  for (const { topic, partition, config, planned } of sortedBy(partitions, ({ planned }) => -planned.bytes)) {
    const directories = topic.replicas[partition]!.flatMap(
      nodeId => sortedBy(ofNodes.get(nodeId) ?? [], one => used.get(one) ?? 0)[0] ?? [],
    )
    if (directories.length === 0) continue
    // Count one extra byte, so that empty partitions are spread over the directories too.
    for (const directory of directories) addCount(used, directory, planned.bytes + 1)
    const options = { topic: topic.name, partition, topicId: topic.id, config, nowMs: plan.timeMs }
    const create = (startOffset: number) => directories.map(directory => directory.create({ ...options, startOffset }))
    const writer = new RestoredLogWriter(create, planned, plan)
    for (const batch of planned.batches ?? []) writer.write(batch)
    writers.set(folderName(topic.name, partition), writer)
  }
  return writers
}

async function writeLogs(writers: ReadonlyMap<string, RestoredLogWriter>, read: ReadBatches): Promise<void> {
  for await (const { topic, partition, bytes } of read((topic, partition) =>
    writers.has(folderName(topic, partition)),
  )) {
    const name = folderName(topic.name, partition)
    try {
      writers.get(name)!.write(bytes)
    } catch (error) {
      throw new Failure(`cannot restore ${name}: ${(error as Error).message}`)
    }
  }
  await mapConcurrently([...writers.values()], writer => writer.finish())
}

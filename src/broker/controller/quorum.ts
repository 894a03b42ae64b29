import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { imageToRecords } from '../../metadata/image-to-records.js'
import { METADATA_TOPIC, METADATA_TOPIC_ID, type SnapshotImage } from '../../metadata/metadata-log.js'
import type { MetadataPublisher } from '../../metadata/publisher.js'
import { type RaftEndpoint, replicaKey, voterSet } from '../../metadata/voters.js'
import { RaftDriver } from '../../raft/driver.js'
import { metadataLogConfig } from '../../raft/log/raft-log.js'
import type { RaftConfig } from '../../raft/machine/raft-config.js'
import { PeerChannel, type PeerChannelOptions } from '../../raft/network/peer-channel.js'
import { repairFolder } from '../../raft/repair/folder-check.js'
import type { NodeDirectories } from '../directories/directories.js'
import type { BrokerPorts } from '../ports.js'

/** How long the leader holds a metadata fetch while there are no new records. Kafka also hardcodes this. */
const FETCH_WAIT_MS_MAX = 500
/** The limit on metadata log bytes buffered for a stalled disk. It fits four maximum-size batches. */
const UNWRITTEN_BYTES_MAX = 32 * 1024 * 1024

/**
 * Opens the metadata log and creates the raft driver. Throws LogError or MetadataStartError. `localEndpoints` returns
 * the advertised controller listeners, and is called once they are open.
 */
export function openQuorum(
  config: BrokerConfig,
  ports: BrokerPorts & Pick<PeerChannelOptions, 'onDenied'>,
  directories: NodeDirectories,
  localEndpoints: () => readonly RaftEndpoint[],
  onFault: (error: Error) => void,
): RaftDriver {
  const { clock, random, network, logger, onDenied } = ports
  const requestTimeoutMs = config.get('controller.quorum.request.timeout.ms')
  const { path, metaProperties, wasCleanShutdown } = directories.metadata
  const raftConfig = buildRaftConfig(config, metaProperties?.directoryId ?? '', localEndpoints)

  const folder = `${path}/${METADATA_TOPIC}-0`
  const nowMs = clock.wallTime()
  const damageAtStart = repairFolder({ disk: ports.disk, folder, config: raftConfig, wasCleanShutdown, logger, nowMs })
  const { log, recovery } = directories.metadata.openMetadataLog({
    topic: METADATA_TOPIC,
    partition: 0,
    topicId: METADATA_TOPIC_ID,
    config: metadataLogConfig(
      config.get('internal.metadata.log.segment.bytes') ?? config.get('metadata.log.segment.bytes'),
      config.get('metadata.log.segment.ms'),
    ),
    nowMs,
  })
  if (recovery !== null && recovery.truncated !== null)
    logger.warn({ ...recovery }, 'truncated the metadata log to its last valid batch')

  const driver = new RaftDriver({
    config: raftConfig,
    damageAtStart,
    clusterId: directories.clusterId,
    log,
    clock,
    random,
    logger: logger.child({ component: 'raft' }),
    channel: new PeerChannel({
      network,
      clock,
      clientId: `raft-client-${config.node.nodeId}`,
      connectTimeoutMs: requestTimeoutMs,
      requestTimeoutMs,
      onDenied,
    }),
    lingerMs: config.get('controller.quorum.append.linger.ms'),
    snapshotLimits: {
      recordBytesBetween: config.get('metadata.log.max.record.bytes.between.snapshots'),
      intervalMs: config.get('metadata.log.max.snapshot.interval.ms'),
      retentionBytes: config.get('metadata.max.retention.bytes'),
      retentionMs: config.get('metadata.max.retention.ms'),
      deleteDelayMs: config.get('internal.metadata.delete.delay.millis'),
    },
    unwrittenBytesMax: UNWRITTEN_BYTES_MAX,
    onFault,
  })

  // Only a node without the broker role needs this schedule. On a broker, the partitions' scrubber also checks the
  // metadata log.
  const bytesPerSecond = config.get('log.scrub.bytes.per.second')
  if (!config.node.roles.broker && bytesPerSecond > 0) {
    const initialDelayMs = config.get('log.initial.task.delay.ms')
    const schedule = { initialDelayMs, intervalMs: config.get('log.scrub.interval.ms'), bytesPerSecond }
    driver.scrubber.repeat(schedule, pace => driver.scrub(pace))
  }

  return driver
}

function buildRaftConfig(
  config: BrokerConfig,
  directoryId: string,
  localEndpoints: () => readonly RaftEndpoint[],
): RaftConfig {
  const { node } = config
  const listenerName = node.controllerListenerNames[0] ?? 'CONTROLLER'
  const voters = node.quorumVoters.map(({ nodeId, host, port }) => ({
    key: replicaKey(nodeId),
    endpoints: [{ name: listenerName, host, port }],
    minKRaftVersion: 0,
    maxKRaftVersion: 0,
  }))

  return {
    nodeId: node.nodeId,
    directoryId,
    isController: node.roles.controller,
    listenerName,
    get localEndpoints() {
      return localEndpoints().map(({ name, host, port }) => ({ name, host, port }))
    },
    staticVoters: voterSet(voters),
    // Without bootstrap servers, ask the static voters for the leader, as Kafka does.
    bootstrapServers:
      node.quorumBootstrapServers.length > 0
        ? node.quorumBootstrapServers
        : node.quorumVoters.filter(({ nodeId }) => nodeId !== node.nodeId),
    electionTimeoutMs: config.get('controller.quorum.election.timeout.ms'),
    electionBackoffMsMax: config.get('controller.quorum.election.backoff.max.ms'),
    fetchTimeoutMs: config.get('controller.quorum.fetch.timeout.ms'),
    requestTimeoutMs: config.get('controller.quorum.request.timeout.ms'),
    retryBackoffMs: config.get('controller.quorum.retry.backoff.ms'),
    // Cap the wait, so that the response arrives before the follower's fetch timeout.
    fetchWaitMsMax: Math.min(FETCH_WAIT_MS_MAX, config.get('controller.quorum.fetch.timeout.ms') / 2),
    fetchBytesMax: config.get('controller.quorum.fetch.max.bytes'),
    fetchSnapshotBytesMax: config.get('controller.quorum.fetch.snapshot.max.bytes'),
    autoJoin: config.get('controller.quorum.auto.join.enable'),
    electWhenLeaderRefuses: config.get('dead.process.detection.enable'),
    quickElections: true,
    shutdownMsMax: config.get('controller.quorum.request.timeout.ms'),
  }
}

/** The published metadata as a snapshot; null before the first record, and inside a metadata transaction. */
export function captureSnapshot(publisher: MetadataPublisher): SnapshotImage | null {
  const { image } = publisher
  if (publisher.inTransaction || image.offset < 0) return null
  return { offset: image.offset, epoch: image.epoch, records: imageToRecords(image) }
}

/** Upgrades kraft.version through the quorum leader. */
export function upgradeKRaftVersion(quorum: RaftDriver): (level: number, validateOnly: boolean) => Promise<void> {
  return async (kraftVersion, validateOnly) => {
    const { epoch } = quorum.leader
    const { response } = await quorum.ask({ api: 'upgradeKRaftVersion', epoch, kraftVersion, validateOnly })
    if (response.api !== 'upgradeKRaftVersion') throw new Error(`unexpected response of the quorum: ${response.api}`)
    if (response.error !== ErrorCode.NONE) throw new ApiError(response.error, response.message ?? undefined)
  }
}

import { REMOTE_METADATA_TOPIC, type TieringSettings } from '../../config/tiering/tiering-settings.js'
import { defineTopic, systemMinIsr, type TopicMaker } from '../../controller/internal-topics.js'
import type { MetadataSubscriber } from '../../metadata/delta.js'
import { OWN_CLIENT_ID } from '../../peers/broker-clients.js'
import type { ReplicaManager } from '../../replication/replica-manager.js'
import type { BufferPool } from '../../runtime/buffer-pool.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'
import { Beginnings } from '../../tiered/beginning.js'
import { RemoteReader } from '../../tiered/reading/remote-reader.js'
import { TieredStorage } from '../../tiered/tasks/tiered-storage.js'
import type { Tier } from '../../tiered/tier.js'
import type { NodeDirectories } from '../directories/directories.js'
import { type BrokerConnectionParts, connectBrokers } from '../network/broker-connections.js'

export interface TieringParts extends BrokerConnectionParts {
  readonly settings: TieringSettings
  readonly replicas: ReplicaManager
  readonly topicMaker: TopicMaker
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  readonly directories: Pick<NodeDirectories, 'producerLimit'>
  readonly confirmMetadata: () => Promise<void>
}

export interface RunningTiering extends Pick<MetadataSubscriber, 'onMetadata'> {
  readonly tier: Tier
  /** Starts the background tasks of tiered storage. Call this when the broker has joined the cluster. */
  start(): void
  close(): void
}

/** Sets up tiered storage for the replicas. It sends no request, so an unreachable store does not delay the start. */
export async function openTiering(parts: TieringParts): Promise<RunningTiering> {
  const { config, ports, replicas, topicMaker, settings } = parts
  if (ports.openObjectStore === undefined) throw new Error('this node was created without a port for object stores')
  const store = await ports.openObjectStore(config())
  const { clock, random } = ports
  const logger = ports.logger.child({ component: 'tiered-storage' })

  const reading = connectBrokers(parts, OWN_CLIENT_ID)
  const writing = connectBrokers(parts, OWN_CLIENT_ID)
  const createMetadataTopic = () => topicMaker.ensureTopic(defineMetadataTopic(settings, topicMaker.systemFactor))
  const tasks = new TieredStorage({ ...parts, store, reading, writing, createMetadataTopic, clock, random, logger })

  const { catalog, counts, totals, count } = tasks
  const reader = new RemoteReader({ ...parts, store, catalog, count, clock, logger, runJob: replicas.runJob })
  const { producerLimit } = parts.directories
  const beginnings = new Beginnings({ store, catalog, count, producerLimit, runJob: replicas.runJob })

  const tier: Tier = {
    store,
    catalog,
    reader,
    counts,
    totals,
    count,
    statusOf: partition => tasks.statusOf(partition),
    findBeginning: (partition, target, isOver) => beginnings.find(partition, target, isOver),
  }
  replicas.attach({ tier })

  logger.info({ store: store.url }, 'tiered storage is on')
  return {
    tier,
    onMetadata: delta => {
      for (const subscriber of [reading, writing, tasks]) subscriber.onMetadata(delta)
    },
    start: () => tasks.start(),
    close: () => {
      for (const part of [tasks, reader, reading, writing, store]) part.close()
    },
  }
}

/**
 * Defines the topic for remote segment metadata. Unlike in Kafka, it syncs every record, forbids unclean elections and
 * has no size limit. No record may be lost, because a local segment is deleted once a record marks it as copied.
 */
function defineMetadataTopic({ metadataTopic }: TieringSettings, factorByDefault: number) {
  const replicationFactor = metadataTopic.replicationFactor ?? factorByDefault
  return defineTopic(REMOTE_METADATA_TOPIC, metadataTopic.partitions, replicationFactor, {
    'retention.ms': metadataTopic.retentionMs,
    'retention.bytes': -1,
    'cleanup.policy': 'delete',
    'remote.storage.enable': false,
    ...systemMinIsr(metadataTopic.minInsyncReplicas, replicationFactor),
    'flush.messages': 1,
    'unclean.leader.election.enable': false,
  })
}

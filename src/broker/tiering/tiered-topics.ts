/**
 * In a tiered topic, the oldest records exist only in the object store. As the leader of such a partition, a broker
 * without a store would report its first local offset as the start of the log. Consumers would skip the older records,
 * and the next leader would delete them from the store. So such a broker does not start while it holds a replica of a
 * tiered topic, as in Kafka.
 */

import { logStartCheckpointName, readOffsetCheckpoint } from '#storage/checkpoints/checkpoint.js'
import type { Disk } from '#storage/disk.js'
import { folderName, logSuffix, offsetOfName, parseFolderName } from '#storage/file-names.js'
import { LogError } from '#storage/log-error.js'
import { listContent } from '#storage/system-entries.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { tieringSettingsOf, whyNoStore } from '../../config/tiering/tiering-settings.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import { METADATA_TOPIC } from '../../metadata/metadata-log.js'
import { readStoredImage } from '../../metadata/stored-image.js'
import type { Logger } from '../../runtime/ports.js'
import { abridged } from '../../runtime/text.js'

/** The maximum number of topics listed in an error message. */
const NAMED_MAX = 10
/** Matches folders that only tiered storage creates: Kafka's index cache and the remote metadata topic. */
const TIERING_FOLDER = /^(remote-log-index-cache|__remote_log_metadata-\d+)$/
const REMEDY =
  'Start it with remote.log.storage.system.enable=true and the remote.log.storage.url of the store that has the ' +
  'records, or move these replicas to other brokers.'

/**
 * Throws LogError if the log directories contain a tiered topic but no remote store is configured. The check is
 * read-only. Call it before the directories are opened.
 */
export function expectNoTieredLogs(config: BrokerConfig, disk: Disk): void {
  const { node } = config
  if (!lacksStore(config)) return
  // Look for signs of tiering first, because reading the metadata twice would slow down every start.
  const suspects = node.logDirs.filter(path => hasSignsOfTiering(disk, path))
  if (suspects.length === 0) return
  const image = readStoredImage(disk, `${node.metadataLogDir}/${folderName(METADATA_TOPIC, 0)}`)
  for (const path of suspects) {
    const folders = listContent(disk, path).flatMap(({ name }) => parseFolderName(name) ?? [])
    const topics = new Set(
      folders.filter(({ state }) => state === null || state === 'future').map(({ topic }) => topic),
    )
    const tiered = [...topics].filter(topic => isTiered(image, topic))
    if (tiered.length > 0) throw refusal(config, path, tiered, ' Nothing in the directory was changed.')
  }
}

/**
 * Whether this directory may contain a tiered log. One sign is a checkpointed log start offset at or before the first
 * local segment, which is rare for other logs.
 */
function hasSignsOfTiering(disk: Disk, path: string): boolean {
  try {
    if (disk.list(path).some(({ name }) => TIERING_FOLDER.test(name))) return true
    return [...readOffsetCheckpoint(disk, `${path}/${logStartCheckpointName}`)].some(([folder, startOffset]) => {
      const segments = disk.exists(`${path}/${folder}`) ? listContent(disk, `${path}/${folder}`) : []
      const offsets = segments.filter(({ name }) => name.endsWith(logSuffix)).map(({ name }) => offsetOfName(name))
      return offsets.length > 0 && offsets.every(offset => offset >= startOffset)
    })
  } catch {
    // Ignore a missing or unreadable directory here. `TieredTopics` checks the published metadata later.
    return false
  }
}

/** Returns the subscriber that checks for tiered topics, if this node is a broker without an object store. */
export function tieredTopicChecks(config: BrokerConfig, logger: Logger): MetadataSubscriber[] {
  return lacksStore(config) ? [new TieredTopics(config, logger)] : []
}

function lacksStore(config: BrokerConfig): boolean {
  return config.node.roles.broker && tieringSettingsOf(config) === null
}

/**
 * Fails the start of a broker without an object store if the metadata assigns it a replica of a tiered topic. It must
 * run before the subscribers that load logs.
 *
 * A running broker only logs an error, so that its other topics stay available. No records are lost: its existing
 * replicas stay complete, and a new replica that needs remote records never joins the ISR.
 */
class TieredTopics implements MetadataSubscriber {
  readonly name = 'tiered topics'
  readonly #config: BrokerConfig
  readonly #logger: Logger
  /** The tiered topics with a replica on this broker; null before the first metadata. */
  #held: Set<string> | null = null

  constructor(config: BrokerConfig, logger: Logger) {
    this.#config = config
    this.#logger = logger
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    const { nodeId } = this.#config.node
    const isHeld = (topic: string): boolean =>
      isTiered(image, topic) && image.topics.byName(topic)!.partitions.some(({ replicas }) => replicas.includes(nodeId))
    if (this.#held === null) {
      const tiered = image.configs.resourceNames(ResourceType.TOPIC).filter(isHeld)
      if (tiered.length > 0) throw refusal(this.#config, `broker ${nodeId}`, tiered, '')
      this.#held = new Set()
      return
    }
    const configured = delta.configs.filter(({ type }) => type === ResourceType.TOPIC)
    for (const { name } of [...configured, ...delta.topics.values()]) {
      if (!isHeld(name)) this.#held.delete(name)
      else if (!this.#held.has(name)) {
        this.#held.add(name)
        const text =
          `topic ${name} has remote.storage.enable=true, but ${noStore(this.#config)}. It copies nothing to the ` +
          'store, cannot catch up with records that are only there, and will not start again like this while it ' +
          `has a replica of the topic. ${REMEDY}`
        this.#logger.error({ topic: name }, text)
      }
    }
  }
}

function isTiered({ configs, topics }: MetadataImage, topic: string): boolean {
  const isEnabled = configs.of(ResourceType.TOPIC, topic).get('remote.storage.enable')?.trim().toLowerCase() === 'true'
  return isEnabled && topics.byName(topic) !== undefined
}

function noStore(config: BrokerConfig): string {
  return `this broker has no object store (${whyNoStore(config) ?? 'remote.log.storage.system.enable is false'})`
}

function refusal(config: BrokerConfig, holder: string, topics: readonly string[], note: string): LogError {
  const text =
    `${holder} has replicas of topics with tiered storage (remote.storage.enable=true): ` +
    `${abridged(topics.toSorted(), NAMED_MAX)}. But ${noStore(config)}, so it would lose the ` +
    `records that are only in the store. ${REMEDY}${note}`
  return new LogError('KAFKA_STORAGE_ERROR', text)
}

import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import type { AdvertisedVersions } from '../handlers/api-versions.js'
import { type BrokerServices, brokerHandlers } from '../handlers/broker.js'
import { type ControllerServices, controllerHandlers } from '../handlers/controller.js'
import type { TopicLookup } from '../handlers/support/topic-lookup.js'
import type { MetadataImage } from '../metadata/image.js'
import { imageToRecords } from '../metadata/image-to-records.js'
import type { SnapshotImage } from '../metadata/metadata-log.js'
import { METADATA_VERSION } from '../metadata/metadata-version.js'
import type { MetadataPublisher } from '../metadata/publisher.js'
import { KRAFT_VERSION, supportedFeatures } from '../metadata/supported-features.js'
import type { RaftDriver } from '../raft/driver.js'
import { advertisedApis } from '../request/api-table.js'

/** Stands for the controller on a node without the role `controller`. */
export const noController: ControllerRequests = {
  run: () => Promise.reject(new ApiError(ErrorCode.NOT_CONTROLLER)),
}

/** Finds topics by name or id for the handlers of group APIs. */
export function topicLookup(image: () => MetadataImage): TopicLookup {
  return {
    topicIdOf: name => image().topics.byName(name)?.id,
    topicNameOf: topicId => image().topics.byId(topicId)?.name,
    hasPartition: (name, partition) => image().topics.partition(name, partition) !== undefined,
  }
}

/** The published metadata as a snapshot; null before the first record, and inside a metadata transaction. */
export function snapshotOf(publisher: MetadataPublisher): SnapshotImage | null {
  const { image } = publisher
  if (publisher.inTransaction || image.offset < 0) return null
  return { offset: image.offset, epoch: image.epoch, records: imageToRecords(image) }
}

/** The `directory.id` of each directory, except of those that could not be opened. */
export function directoryIds(directories: readonly LogDirectory[]): string[] {
  return directories.flatMap(({ metaProperties }) => metaProperties?.directoryId ?? [])
}

/** The broker epoch of the last clean shutdown; -1 if it was not clean or the directories disagree. */
export function previousBrokerEpoch(directories: readonly LogDirectory[]): number {
  const epochs = new Set(directories.map(directory => (directory.wasCleanShutdown ? directory.lastBrokerEpoch : -1)))
  const [epoch] = epochs
  return epochs.size === 1 && epoch !== undefined ? epoch : -1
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

/**
 * GetTelemetrySubscriptions and PushTelemetry. They are advertised only if the node exports metrics, so that clients do
 * not push metrics that nobody can see.
 */
const TELEMETRY_KEYS = [71, 72]

/** The content of ApiVersions responses: APIs and features. */
export function advertisedVersions(
  image: () => MetadataImage,
  quorum: RaftDriver,
  unstableVersions: boolean,
  clusterId: string,
  exportsMetrics: () => boolean,
): AdvertisedVersions {
  const apis = {
    broker: advertisedApis<BrokerServices>(brokerHandlers, { unstableVersions }),
    controller: advertisedApis<ControllerServices>(controllerHandlers, { unstableVersions }),
  }
  const features = supportedFeatures.map(({ name, min, max }) => ({ name, minVersion: min, maxVersion: max }))
  return {
    clusterId,
    nodeId: quorum.nodeId,
    apis: kind => (exportsMetrics() ? apis[kind] : apis[kind].filter(({ apiKey }) => !TELEMETRY_KEYS.includes(apiKey))),
    supportedFeatures: () => features,
    finalizedFeatures: () => {
      const { features, offset } = image()
      if (!features.hasMetadataVersion) return { epoch: -1, levels: new Map() }
      const levels = new Map([[METADATA_VERSION, features.metadataVersion], ...features.levels])
      if (quorum.kraftVersion > 0) levels.set(KRAFT_VERSION, quorum.kraftVersion)
      return { epoch: offset, levels }
    },
  }
}

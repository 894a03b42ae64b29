import { constantArray } from '#protocol/codec.js'
import type { AdvertisedVersions } from '../../handlers/api-versions.js'
import { type BrokerServices, brokerHandlers } from '../../handlers/broker.js'
import { type ControllerServices, controllerHandlers } from '../../handlers/controller.js'
import type { MetadataImage } from '../../metadata/image.js'
import { METADATA_VERSION } from '../../metadata/metadata-version.js'
import { KRAFT_VERSION, supportedFeatures } from '../../metadata/supported-features.js'
import type { RaftDriver } from '../../raft/driver.js'
import { advertisedApis } from '../../request/api-table.js'

/**
 * The API keys of GetTelemetrySubscriptions and PushTelemetry. The node advertises them only if it exports metrics, so
 * that clients do not push metrics that nobody can see. See `Telemetry.isAdvertised`.
 */
const TELEMETRY_KEYS = [71, 72]

/** The content of ApiVersions responses: APIs and features. */
export function advertisedVersions(
  image: () => MetadataImage,
  quorum: RaftDriver,
  unstableVersions: boolean,
  clusterId: string,
  offersTelemetry: () => boolean,
): AdvertisedVersions {
  const listsOf = (all: ReturnType<AdvertisedVersions['apis']>) => ({
    all: constantArray(all),
    withoutTelemetry: constantArray(all.filter(({ apiKey }) => !TELEMETRY_KEYS.includes(apiKey))),
  })
  const apis = {
    broker: listsOf(advertisedApis<BrokerServices>(brokerHandlers, { unstableVersions })),
    controller: listsOf(advertisedApis<ControllerServices>(controllerHandlers, { unstableVersions })),
  }
  const features = supportedFeatures.map(({ name, min, max }) => ({ name, minVersion: min, maxVersion: max }))
  return {
    clusterId,
    nodeId: quorum.nodeId,
    apis: kind => (offersTelemetry() ? apis[kind].all : apis[kind].withoutTelemetry),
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

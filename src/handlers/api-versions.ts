import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions, type ApiVersionsRequest } from '#protocol/messages/api-versions.js'
import { BUSY_TAG } from '#protocol/ottla/busy-tag.js'
import type { ListenerKind } from '#protocol/schema.js'
import type { AdvertisedApi } from '../request/api-table.js'
import { handler } from '../request/handler.js'

/** The API versions and features that this node advertises. The functions return the current state. */
export interface AdvertisedVersions {
  /** The APIs of a kind of listener with their version ranges, sorted by API key. */
  apis(kind: ListenerKind): readonly AdvertisedApi[]
  supportedFeatures(): readonly { readonly name: string; readonly minVersion: number; readonly maxVersion: number }[]
  /** The finalized feature levels above 0, by name. `epoch` is their metadata offset, or -1 before any metadata. */
  finalizedFeatures(): { readonly epoch: number; readonly levels: ReadonlyMap<string, number> }
  readonly clusterId: string
  readonly nodeId: number
}

/** Legal names and versions of client software (KIP-511). */
const CLIENT_SOFTWARE = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/

/** The first version whose response may list a feature with minimum level 0. Older clients fail on it (KAFKA-17011). */
const FEATURES_FROM_ZERO_FROM = 4

/**
 * ApiVersions 0-5.
 * Behaviour: returns the APIs of this kind of listener, and the features. The dispatcher responds to unknown versions.
 *            REBOOTSTRAP_REQUIRED if the client expected another cluster or node (KIP-1242). On request, a
 *            tagged field (not in Kafka) tells another node whether its request has arrived (SilentConnections).
 * Needs:     nothing.
 * Versions:  1 throttling, 3 flexible, client software, features, 4 features whose range starts at 0, 5 cluster and
 *            node.
 */
export const apiVersions = handler(
  ApiVersions,
  ({ advertised }: { readonly advertised: AdvertisedVersions }, request, { apiVersion, listenerKind, connection }) => {
    const refusal = checkRequest(advertised, request, apiVersion, listenerKind)
    if (refusal !== ErrorCode.NONE) return { errorCode: refusal, apiKeys: [] }
    if (connection !== undefined && apiVersion >= 3) {
      connection.software = { name: request.clientSoftwareName, version: request.clientSoftwareVersion }
    }
    const { epoch, levels } = advertised.finalizedFeatures()
    return {
      errorCode: ErrorCode.NONE,
      apiKeys: advertised.apis(listenerKind),
      supportedFeatures: advertised
        .supportedFeatures()
        .filter(({ minVersion }) => minVersion > 0 || apiVersion >= FEATURES_FROM_ZERO_FROM),
      finalizedFeaturesEpoch: epoch,
      finalizedFeatures: [...levels].map(([name, level]) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
      ...(BUSY_TAG.isIn(request) ? BUSY_TAG.write(connection?.hasBusySibling ?? true) : {}),
    }
  },
)

function checkRequest(
  { clusterId, nodeId }: AdvertisedVersions,
  request: ApiVersionsRequest,
  version: number,
  listenerKind: ListenerKind,
): number {
  if (version >= 3) {
    const { clientSoftwareName, clientSoftwareVersion } = request
    if (!CLIENT_SOFTWARE.test(clientSoftwareName) || !CLIENT_SOFTWARE.test(clientSoftwareVersion)) {
      return ErrorCode.INVALID_REQUEST
    }
  }
  if (version >= 5 && listenerKind === 'broker') {
    if ((request.clusterId === null) !== (request.nodeId === -1)) return ErrorCode.INVALID_REQUEST
    if (request.clusterId !== null && (request.clusterId !== clusterId || request.nodeId !== nodeId)) {
      return ErrorCode.REBOOTSTRAP_REQUIRED
    }
  }
  return ErrorCode.NONE
}

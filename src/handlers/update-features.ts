import { UpdateFeatures } from '#protocol/messages/update-features.js'
import { updateFeatures as updateFeaturesCommand } from '../controller/configs/update-features.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { KRAFT_VERSION } from '../metadata/supported-features.js'
import { clusterHandler } from '../request/handler.js'

export interface UpdateFeaturesServices {
  readonly controller: ControllerRequests
  /** Raises kraft.version, which the quorum stores itself. Rejects with ApiError if that is impossible. */
  readonly upgradeKRaftVersion: (level: number, validateOnly: boolean) => Promise<void>
}

/**
 * UpdateFeatures 0-2.
 * Behaviour: the controller changes finalized feature levels, all or none. As in Kafka, the timeout and the
 *            `allowDowngrade` of version 0 are ignored.
 * Needs:     ALTER on the cluster.
 * Versions:  1 upgrade types, validate only, 2 no results of single features.
 */
export const updateFeatures = clusterHandler(
  UpdateFeatures,
  'ALTER',
  async ({ controller, upgradeKRaftVersion }: UpdateFeaturesServices, request) => {
    if (request.featureUpdates.some(({ feature }) => feature === KRAFT_VERSION)) {
      // The quorum may refuse a new kraft.version, so ask it before anything changes.
      const { newKRaftVersion } = await controller.run(updateFeaturesCommand({ ...request, validateOnly: true }))
      if (newKRaftVersion !== null) await upgradeKRaftVersion(newKRaftVersion, true)
    }
    const { response, newKRaftVersion } = await controller.run(updateFeaturesCommand(request), { untilPublished: true })
    if (newKRaftVersion !== null && !request.validateOnly) await upgradeKRaftVersion(newKRaftVersion, false)
    return response
  },
)

import { UpdateFeatures } from '#protocol/messages/update-features.js'
import { updateFeatures as updateFeaturesCommand } from '../controller/configs/update-features.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { KRAFT_VERSION } from '../metadata/supported-features.js'
import { clusterHandler } from '../request/handler.js'

export interface UpdateFeaturesServices {
  readonly controller: ControllerRequests
  /** Raises kraft.version, which the Raft layer stores instead of the controller. Rejects with ApiError on failure. */
  readonly upgradeKRaftVersion: (level: number, validateOnly: boolean) => Promise<void>
}

/**
 * UpdateFeatures 0-2.
 * Behaviour: the controller changes finalized feature levels, all or none. As in Kafka, the timeout and the
 *            `allowDowngrade` of version 0 are ignored.
 * Needs:     ALTER on the cluster.
 * Versions:  1 upgrade types, validate only, 2 no per-feature results.
 */
export const updateFeatures = clusterHandler(
  UpdateFeatures,
  'ALTER',
  async ({ controller, upgradeKRaftVersion }: UpdateFeaturesServices, request) => {
    if (request.featureUpdates.some(({ feature }) => feature === KRAFT_VERSION)) {
      // The Raft quorum may refuse a new kraft.version. Do a dry run first, so that no other feature changes in that
      // case.
      const { newKRaftVersion } = await controller.run(updateFeaturesCommand({ ...request, validateOnly: true }))
      if (newKRaftVersion !== null) await upgradeKRaftVersion(newKRaftVersion, true)
    }
    const { response, newKRaftVersion } = await controller.run(updateFeaturesCommand(request), { untilPublished: true })
    if (newKRaftVersion !== null && !request.validateOnly) await upgradeKRaftVersion(newKRaftVersion, false)
    return response
  },
)

import { ApiError, ErrorCode } from '#protocol/errors.js'
import type {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '#protocol/messages/controller-registration.js'
import { metadataAllows } from '../../metadata/metadata-version.js'
import { copyEndpoint, copyFeature } from '../../metadata/state/cluster-state.js'
import type { Command } from '../command.js'

/** Registers the endpoints and supported features of a controller. */
export function registerController(request: ControllerRegistrationRequest): Command<ControllerRegistrationResponse> {
  return ({ image }) => {
    if (!metadataAllows(image.features.metadataVersion, 'controllerRegistration')) {
      // The metadata.version is too old. Kafka uses the generic message.
      throw new ApiError(ErrorCode.UNSUPPORTED_VERSION, 'The version of API is not supported.')
    }
    const { controllerId, incarnationId, zkMigrationReady } = request
    const endPoints = request.listeners.map(copyEndpoint)
    const features = request.features.map(copyFeature)
    const value = { controllerId, incarnationId, zkMigrationReady, endPoints, features }
    return {
      records: [{ type: 'RegisterControllerRecord', version: 0, value }],
      response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: '' },
    }
  }
}

/** Removes a controller's registration. */
export function unregisterController(controllerId: number): Command<void> {
  return ({ image, identity }) => {
    if (controllerId === identity.nodeId) {
      throw new ApiError(ErrorCode.INVALID_REQUEST, 'Controller cannot unregister itself while it is active.')
    }
    if (!metadataAllows(image.features.metadataVersion, 'controllerUnregistration')) {
      throw new ApiError(
        ErrorCode.UNSUPPORTED_VERSION,
        'The current MetadataVersion is too old to support controller unregistration.',
      )
    }
    if (!image.cluster.controllers.has(controllerId)) {
      throw new ApiError(
        ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
        `Controller ID ${controllerId} is not currently registered.`,
      )
    }
    return {
      records: [{ type: 'UnregisterControllerRecord', version: 0, value: { controllerId } }],
      response: undefined,
    }
  }
}

import { ErrorCode, errorName } from '#protocol/errors.js'
import type {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '#protocol/messages/controller-registration.js'
import { BackOff, doubling } from '../../base/back-off.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { MetadataDelta, MetadataSubscriber } from '../delta.js'
import { DEMOTION_FEATURE } from '../demotion.js'
import type { MetadataImage } from '../image.js'
import { METADATA_VERSION, metadataAllows } from '../metadata-version.js'
import { SEED_FEATURE } from '../seed-marks.js'
import { registeredFeatures } from '../supported-features.js'
import { NO_AUTHORIZER_FEATURE } from './authorizer-feature.js'
import { COPY_FEATURE } from './copy-feature.js'
import { formerBrokerFeature } from './former-broker.js'

export interface ControllerRegistrarParts {
  readonly controllerId: number
  /** A new uuid for each process. */
  readonly incarnationId: string
  /** Returns the controller's listeners. Call it only after they are open. */
  readonly listeners: () => ControllerRegistrationRequest['listeners']
  /** Sends a request to the active controller. Rejects with ApiError if there is no response. */
  readonly register: (request: ControllerRegistrationRequest) => Promise<ControllerRegistrationResponse>
  readonly isVoter: () => boolean
  /** True if this node lacks the broker role. */
  readonly isControllerOnly?: boolean
  /** True if this node would stop at the first ACL. */
  readonly refusesAcls?: boolean
  readonly clock: Clock
  readonly logger: Logger
}

const BACK_OFF = doubling(100, 120_000)
/** How often a controller that was unregistered checks whether it has become a voter again. */
const UNREGISTERED_CHECK_MS: Millis = 1000
/** The delay before re-registering if another process took this node id, so that the two do not flood the log. */
const DUPLICATE_ID_PAUSE_MS: Millis = 10_000

/**
 * Registers this controller whenever the metadata has no registration for its current process. A non-voter that was
 * explicitly unregistered stays unregistered. Kafka would register it again, and the stale registration would block
 * feature upgrades after the node has stopped.
 */
export class ControllerRegistrar implements MetadataSubscriber {
  readonly name = 'controller registrar'
  readonly #parts: ControllerRegistrarParts
  #image: MetadataImage | null = null
  #inFlight = false
  #wasRegistered = false
  #timer: Timer | null = null
  readonly #backOff = new BackOff(BACK_OFF)
  #nextContestAt: Millis = -Infinity
  #closed = false

  constructor(parts: ControllerRegistrarParts) {
    this.#parts = parts
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    this.#image = image
    const { controllerId, incarnationId } = this.#parts
    this.#wasRegistered ||= image.cluster.controllers.get(controllerId)?.incarnationId === incarnationId
    if (delta.fromSnapshot || delta.controllers.size > 0 || delta.features.has(METADATA_VERSION)) this.#check()
  }

  controllerChanged(): void {
    this.#backOff.reset()
    this.#check()
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #check(): void {
    const { controllerId, incarnationId, clock } = this.#parts
    const image = this.#image
    if (this.#closed || this.#inFlight || image === null || !image.features.hasMetadataVersion) return
    if (!metadataAllows(image.features.metadataVersion, 'controllerRegistration')) return
    if (image.cluster.controllers.get(controllerId)?.incarnationId === incarnationId) return

    this.#timer?.cancel()
    this.#timer = null
    if (this.#wasRegistered && !image.cluster.controllers.has(controllerId) && !this.#parts.isVoter()) {
      this.#timer = clock.at(clock.now() + UNREGISTERED_CHECK_MS, () => this.#check())
      return
    }

    const rival = this.#wasRegistered ? image.cluster.controllers.get(controllerId) : undefined
    if (rival !== undefined) {
      if (clock.now() < this.#nextContestAt) {
        this.#timer = clock.at(this.#nextContestAt, () => this.#check())
        return
      }
      this.#nextContestAt = clock.now() + DUPLICATE_ID_PAUSE_MS
      const message = `another process has registered as controller ${controllerId}: check that node.id is unique`
      this.#parts.logger.warn({ incarnationId: rival.incarnationId }, message)
    }

    this.#inFlight = true
    this.#register().then(registered => {
      this.#inFlight = false
      if (this.#closed) return
      // The new registration should appear in the metadata soon. If it does not, register again.
      this.#timer = clock.at(clock.now() + (registered ? BACK_OFF.maxMs : this.#backOff.next()), () => this.#check())
    })
  }

  async #register(): Promise<boolean> {
    const { controllerId, incarnationId, listeners, register, refusesAcls, isControllerOnly, logger } = this.#parts
    const formerBroker = isControllerOnly ? this.#image!.cluster.broker(controllerId) : undefined
    try {
      const request = {
        controllerId,
        incarnationId,
        zkMigrationReady: false,
        listeners: listeners(),
        features: [
          ...registeredFeatures(),
          COPY_FEATURE,
          DEMOTION_FEATURE,
          SEED_FEATURE,
          ...(refusesAcls ? [NO_AUTHORIZER_FEATURE] : []),
          ...(formerBroker ? [formerBrokerFeature(formerBroker)] : []),
        ],
      }
      const { errorCode, errorMessage } = await register(request)
      if (errorCode === ErrorCode.NONE) return true
      const fields = { code: errorName(errorCode as ErrorCode), errorMessage }
      logger.warn(fields, 'controller registration was rejected, retrying')
      return false
    } catch (error) {
      logger.warn({ err: error }, 'controller registration failed, retrying')
      return false
    }
  }
}

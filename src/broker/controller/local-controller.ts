import { ApiError, ErrorCode } from '#protocol/errors.js'
import { AllocateProducerIds, type AllocateProducerIdsRequest } from '#protocol/messages/allocate-producer-ids.js'
import { BrokerHeartbeat, type BrokerHeartbeatRequest } from '#protocol/messages/broker-heartbeat.js'
import { BrokerRegistration, type BrokerRegistrationRequest } from '#protocol/messages/broker-registration.js'
import {
  ControllerRegistration,
  type ControllerRegistrationRequest,
} from '#protocol/messages/controller-registration.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import type { Command } from '../../controller/command.js'
import type { ControllerRequests } from '../../controller/controller-driver.js'
import { allocateProducerIds } from '../../controller/nodes/allocate-producer-ids.js'
import { processHeartbeat } from '../../controller/nodes/broker-heartbeat.js'
import { registerBroker } from '../../controller/nodes/register-broker.js'
import { registerController } from '../../controller/nodes/register-controller.js'
import type { LocalRequests } from '../../peers/controller-channel.js'
import type { Millis } from '../../runtime/ports.js'

/**
 * Handles a broker's requests to the controller in the same process. Registration, heartbeats and producer id
 * allocation are direct calls that wait until the change is published. Other requests use the normal handlers.
 */
export class LocalController implements LocalRequests {
  readonly #controller: ControllerRequests
  readonly #others: LocalRequests
  readonly #timeoutMs: Millis
  /** Whether the broker's last registration is still waiting or has timed out. */
  #isRegistrationLate = false

  /** `timeoutMs` applies to requests that go directly to the controller in this process. */
  constructor(controller: ControllerRequests, others: LocalRequests, timeoutMs: Millis) {
    this.#controller = controller
    this.#others = others
    this.#timeoutMs = timeoutMs
  }

  async call<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>> {
    const command = directCommand(api.key, request)
    if (command === null) return this.#others.call(api, request)
    const isRegistration = api.key === BrokerRegistration.key
    // A retried registration waits only for its commit, not until it is published. No metadata is published while the
    // logs are loading, and loading may take longer than the registration timeout.
    const untilPublished = !(isRegistration && this.#isRegistrationLate)
    let hasTimedOut = false
    if (isRegistration) this.#isRegistrationLate = true
    try {
      const response = await this.#controller.run(command, { untilPublished, timeoutMs: this.#timeoutMs })
      return response as DecodedFields<R>
    } catch (error) {
      hasTimedOut = error instanceof ApiError && error.code === ErrorCode.REQUEST_TIMED_OUT
      // Convert the controller's refusal into an error response, as a remote controller would send.
      if (error instanceof ApiError && error.code !== ErrorCode.NOT_CONTROLLER) {
        return { errorCode: error.code, throttleTimeMs: 0 } as unknown as DecodedFields<R>
      }
      throw error
    } finally {
      if (isRegistration) this.#isRegistrationLate = hasTimedOut
    }
  }
}

function directCommand(apiKey: number, request: unknown): Command<unknown> | null {
  switch (apiKey) {
    case BrokerRegistration.key:
      return registerBroker(request as BrokerRegistrationRequest, true)
    case BrokerHeartbeat.key:
      return processHeartbeat(request as BrokerHeartbeatRequest, true)
    case ControllerRegistration.key:
      return registerController(request as ControllerRegistrationRequest)
    case AllocateProducerIds.key:
      return allocateProducerIds(request as AllocateProducerIdsRequest)
    default:
      return null
  }
}

/** A stub for nodes without the controller role. It rejects requests with NOT_CONTROLLER. */
export const noController: ControllerRequests = {
  run: () => Promise.reject(new ApiError(ErrorCode.NOT_CONTROLLER)),
}

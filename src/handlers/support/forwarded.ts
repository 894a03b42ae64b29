import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Api } from '#protocol/schema.js'
import type { Command } from '../../controller/command.js'
import type { ControllerRequests, RunOptions } from '../../controller/controller-driver.js'
import type { Forwarder } from '../../peers/forwarder.js'
import { type Handler, permissionsOf } from '../../request/handler.js'
import type { Permissions } from '../../security/acl/authorizer.js'

/** What a broker needs to forward requests to the active controller. */
export interface ForwardingServices {
  readonly forwarder: Pick<Forwarder, 'isLocal' | 'forward' | 'deadline'>
  /** The controller in this process. On a broker-only node, it is a stub that is never the active controller. */
  readonly controller: ControllerRequests
}

export interface SplitRequest {
  /** The part of the request that the controller handles, or null if there is none. */
  readonly forController: object | null
  /** The part of the request that this broker handles, or null if there is none. */
  readonly forThisNode: object | null
  merge(fromController: object | null, fromThisNode: object | null): object
}

/**
 * Wraps a controller handler for use on broker listeners. If the active controller is in this process, `inner` handles
 * the request directly. Otherwise the request is forwarded (KIP-590), and the response waits until this node's metadata
 * shows the change. During a controller election the client waits, up to `request.timeout.ms`.
 */
export function forwarded<Services, SplitServices = unknown>(
  inner: Handler<Services>,
  // biome-ignore lint/suspicious/noExplicitAny: a request of any API
  split?: (request: any, services: SplitServices, permissions: Permissions) => SplitRequest,
): Handler<Services & SplitServices & ForwardingServices> {
  const api: Api = inner.api
  return {
    api: inner.api,
    handle: async (services, request, context) => {
      const { forwarder, controller } = services
      // Take the deadline now, so that time spent on a local controller that then resigns counts towards the timeout.
      const deadline = forwarder.deadline()

      if (forwarder.isLocal) {
        const watched = new WatchedController(controller)
        try {
          const response = await inner.handle({ ...services, controller: watched }, request, context)
          if (!watched.wasLost) return response
        } catch (error) {
          if (!watched.wasLost) throw error
        }
      }

      const forward = async (part: object): Promise<object> => {
        const response = await forwarder.forward(api, context, part, deadline)
        context.onForwarded?.(part, response)
        return response
      }
      if (split === undefined) return forward(request)

      const { forController, forThisNode, merge } = split(request, services, permissionsOf(services, api, context))
      const remote = forController === null ? null : await forward(forController)
      const local = forThisNode === null ? null : await inner.handle(services, forThisNode, context)
      return merge(remote, local)
    },
  }
}

/** The keys of the APIs that brokers may forward, as in Kafka. */
export const FORWARDABLE_KEYS: ReadonlySet<number> = new Set([
  19, 20, 30, 31, 33, 37, 38, 39, 40, 43, 44, 45, 46, 49, 51, 55, 57, 64, 80, 81, 94,
])

/** Wraps the controller of this process and remembers whether it responded with NOT_CONTROLLER. */
export class WatchedController implements ControllerRequests {
  /** Whether the local controller has answered NOT_CONTROLLER, so that the request must be forwarded. */
  wasLost = false
  readonly #inner: ControllerRequests

  constructor(inner: ControllerRequests) {
    this.#inner = inner
  }

  async run<Response>(command: Command<Response>, options?: RunOptions): Promise<Response> {
    try {
      return await this.#inner.run(command, options)
    } catch (error) {
      if (error instanceof ApiError && error.code === ErrorCode.NOT_CONTROLLER) this.wasLost = true
      throw error
    }
  }
}

import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Api, Fields, RequestOf, ResponseOf } from '#protocol/schema.js'
import type { AclOperation } from '../../metadata/acl/acl-codes.js'
import { NotLeaderError } from '../../metadata/metadata-log.js'
import type { Ask, RequestSource } from '../../raft/network/wire-requests.js'
import { clusterHandler, type Handler } from '../../request/handler.js'
import type { RequestContext } from '../../request/request-context.js'

/** What the handlers of the metadata quorum use (see raft/driver.ts). */
export interface QuorumServices {
  readonly clusterId: string
  readonly quorum: {
    readonly guard: RequestSource['guard']
    /** Creates a function for calling the quorum. Each call passes its own cancel function to `onGone`. */
    asker(onGone?: (giveUp: () => void) => void): Ask
  }
}

/** Declares a handler that needs one operation on the cluster, and passes its request to the quorum. */
export function quorumHandler<Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  operation: AclOperation,
  answer: (ask: Ask, request: RequestOf<Api<Q, R>>, source: RequestSource) => Promise<ResponseOf<Api<Q, R>>>,
): Handler<QuorumServices> {
  return clusterHandler(api, operation, (services: QuorumServices, request, context) =>
    answer(quorumCaller(services), request, sourceOf(services, context)),
  )
}

function quorumCaller({ quorum }: QuorumServices): Ask {
  const ask = quorum.asker()
  return async call => {
    try {
      return await ask(call)
    } catch (error) {
      throw refusal(error)
    }
  }
}

/** Returns a function that calls the quorum, and that cancels a waiting call when the client disconnects. */
export function cancellingCaller({ quorum }: QuorumServices, { onClose }: RequestContext): Ask {
  return async call => {
    let forget: () => void = () => {}
    try {
      return await quorum.asker(giveUp => {
        forget = onClose(giveUp)
      })(call)
    } catch (error) {
      throw refusal(error)
    } finally {
      forget()
    }
  }
}

export function sourceOf({ clusterId, quorum }: QuorumServices, { listenerName }: RequestContext): RequestSource {
  return { clusterId, listenerName, guard: quorum.guard }
}

/**
 * Turns NotLeaderError into BROKER_NOT_AVAILABLE. Handlers see NotLeaderError during shutdown, because a node leaves
 * the quorum before it closes its listeners.
 */
export function refusal(error: unknown): unknown {
  return error instanceof NotLeaderError ? new ApiError(ErrorCode.BROKER_NOT_AVAILABLE, error.message) : error
}

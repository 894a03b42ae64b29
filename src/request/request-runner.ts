import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import { COPY_FENCE_TAG } from '#protocol/ottla/copy-fence-tag.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import type { PublishedWait } from '../metadata/publisher.js'
import type { Logger } from '../runtime/ports.js'
import type { ServedApi } from './api-table.js'
import type { AuditServices } from './audit/request-audit.js'
import { applyCopyFence } from './copy-fence.js'
import { errorResponse } from './error-response.js'
import { authorizerOf, type Handler, permissionsOf } from './handler.js'
import type { RequestContext } from './request-context.js'

/** Counts the requests whose handler failed. */
export interface ErrorCounter {
  errors: number
}

/**
 * Calls handlers and turns their errors into responses. Every decoded request passes through `run`, whether it came on
 * a connection, inside an Envelope or from this process. So checks that concern all APIs belong here.
 *
 *   connection  -> Dispatcher -------------------> run -> handler      (Produce and Fetch: Dispatcher -> raw handler)
 *   Envelope    -> HandledRequests.handle -------> run -> handler
 *   own process -> HandledRequests.call ---------> run -> handler
 */
export class RequestRunner {
  readonly #logger: Logger

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** Calls the handler and returns its response, or a promise of it. A failure becomes an error response. */
  run<Services>(
    served: ServedApi<Services>,
    services: Services,
    body: unknown,
    context: RequestContext,
    counter: ErrorCounter,
  ): object | Promise<object> {
    const audited = (services as AuditServices | undefined)?.audit?.begin(served.api, body, context) ?? null
    if (audited === null) return this.#handle(served, services, body, context, counter)
    const finish = (response: object): object => {
      audited.finish(response)
      return response
    }
    const response = this.#handle(served, services, body, audited.context, counter)
    return response instanceof Promise ? response.then(finish) : finish(response)
  }

  #handle<Services>(
    { api, handler }: ServedApi<Services>,
    services: Services,
    body: unknown,
    context: RequestContext,
    counter: ErrorCounter,
  ): object | Promise<object> {
    if (!('handle' in handler)) throw new ApiError(ErrorCode.INVALID_REQUEST, `${api.name} has no decoded requests`)
    const onError = (error: unknown): object => {
      counter.errors++
      return this.#failure(api, body, context, error)
    }
    try {
      const wait = authorizerOf(services)?.beginWait(context.session, context.listenerName) ?? null
      const response =
        wait === null
          ? handleFenced(handler, services, body as Tagged, context)
          : untilLoaded(wait, context).then(() => handleFenced(handler, services, body as Tagged, context))
      return response instanceof Promise ? response.catch(onError) : response
    } catch (error) {
      return onError(error)
    }
  }

  /** The response to a request that failed as a whole. */
  #failure(api: ServedApi<unknown>['api'], body: unknown, context: RequestContext, error: unknown): object {
    const { apiVersion: version, clientAddress: client } = context
    if (error instanceof ApiError) {
      // As in Kafka, leave out a message that only repeats the name of the error.
      const message = error.message === errorName(error.code) ? null : error.message
      return errorResponse(api, version, body, error.code, message)
    }
    this.#logger.error({ err: error, api: api.name, version, client }, `unexpected error in ${api.name}`)
    return errorResponse(api, version, body, ErrorCode.UNKNOWN_SERVER_ERROR, null)
  }
}

function handleFenced<Services>(handler: Handler<Services>, services: Services, body: Tagged, context: RequestContext) {
  if (!COPY_FENCE_TAG.isIn(body)) return handler.handle(services, body, context)
  return handler.handle(applyCopyFence(services, body, permissionsOf(services, handler.api, context)), body, context)
}

/** Waits until the ACLs are loaded. Rejects if the connection closes or the node stops first. */
function untilLoaded(wait: PublishedWait, { onClose }: RequestContext): Promise<void> {
  return new Promise((resolve, reject) => {
    const giveUp = (): void => {
      wait.cancel()
      reject(new ApiError(ErrorCode.BROKER_NOT_AVAILABLE))
    }
    wait.reached.finally(onClose(giveUp)).then(resolve, giveUp)
  })
}

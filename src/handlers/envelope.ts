import { ApiError, ErrorCode } from '#protocol/errors.js'
import { Envelope } from '#protocol/messages/envelope.js'
import { ipText } from '../config/ip-address.js'
import { clusterHandler } from '../request/handler.js'
import type { RequestContext } from '../request/request-context.js'
import { decodePrincipal, type Principal } from '../security/principal.js'

/** Handles requests that arrive inside an envelope. */
export interface InnerRequests {
  /**
   * Handles an encoded request and resolves with the encoded response, both with headers. Rejects with ApiError:
   * INVALID_REQUEST for an API that brokers do not forward, UNSUPPORTED_VERSION for an unreadable request, or
   * NOT_CONTROLLER if this node is not the active controller.
   */
  handle(data: Buffer, context: RequestContext): Promise<Buffer>
}

/**
 * Envelope 0.
 * Behaviour: a broker forwards a client's request to the controller, with the client's principal and address. The inner
 *            response has the client's version. NOT_CONTROLLER is reported on the envelope instead of the inner
 *            response, so that the broker retries at the active controller without involving the client.
 * Needs:     CLUSTER_ACTION on the cluster.
 */
export const envelope = clusterHandler(
  Envelope,
  'CLUSTER_ACTION',
  async ({ innerRequests }: { readonly innerRequests: InnerRequests }, request, context) => {
    // Copy the data: byte fields are valid only until the first await.
    const data = Buffer.from(request.requestData)
    const principal = readPrincipal(request.requestPrincipal)
    const clientAddress = ipText(request.clientHostAddress)
    if (clientAddress === null) {
      throw new ApiError(ErrorCode.INVALID_REQUEST, 'Failed to parse client address from the envelope')
    }
    const session = { ...context.session, principal, clientAddress }
    const responseData = await innerRequests.handle(data, { ...context, clientAddress, session, isForwarded: true })
    return { responseData, errorCode: ErrorCode.NONE }
  },
)

function readPrincipal(bytes: Uint8Array | null): Principal {
  try {
    return decodePrincipal(bytes ?? new Uint8Array())
  } catch (error) {
    throw new ApiError(ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE, (error as Error).message)
  }
}

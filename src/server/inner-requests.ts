import { messageCodec, requestCodec, responseCodec } from '#protocol/codec.js'
import { ApiError, ErrorCode, ProtocolError } from '#protocol/errors.js'
import { encodeResponse, FRAME_SIZE_BYTES, requestHeaderVersion } from '#protocol/frame.js'
import { RequestHeader } from '#protocol/header.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import { Reader } from '#protocol/reader.js'
import type { Api, DecodedFields, Encodable, Fields, ListenerKind } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import type { InnerRequests } from '../handlers/envelope.js'
import { FORWARDABLE_KEYS, WatchedController } from '../handlers/support/forwarded.js'
import type { LocalRequests } from '../peers/controller-channel.js'
import { type AnyHandler, type ServedApi, servedApis } from '../request/api-table.js'
import { ownRequestContext, type RequestContext } from '../request/request-context.js'
import { RequestRunner } from '../request/request-runner.js'
import type { Logger } from '../runtime/ports.js'

export interface HandledRequestsParts<Services extends { readonly controller: ControllerRequests }> {
  readonly handlers: readonly AnyHandler<Services>[]
  /** The kind of listener whose APIs are handled; 'controller' by default. */
  readonly kind?: ListenerKind
  /** Returns the services. It is a function because the services contain this object and are created after it. */
  readonly services: () => Services
  readonly unstableVersions: boolean
  /** The listener name in the context of requests from this process. */
  readonly listenerName: string
  readonly logger: Logger
}

const HEADER_BYTES_MIN = 8
/** APIs whose in-process messages need no copy, because both sides set all fields and keep no reference to them. */
const UNCOPIED_KEYS: ReadonlySet<number> = new Set([WriteTxnMarkers.key])

/**
 * Handles requests that have no connection of their own: requests forwarded in an Envelope, and in-process requests,
 * such as from a broker to the controller on the same node. The responses are the same as over a connection.
 */
export class HandledRequests<Services extends { readonly controller: ControllerRequests }>
  implements InnerRequests, LocalRequests
{
  readonly #parts: HandledRequestsParts<Services>
  readonly #runner: RequestRunner
  readonly #errors = { errors: 0 }
  readonly #kind: ListenerKind
  readonly #served: readonly (ServedApi<Services> | undefined)[]

  constructor(parts: HandledRequestsParts<Services>) {
    this.#parts = parts
    this.#kind = parts.kind ?? 'controller'
    this.#runner = new RequestRunner(parts.logger)
    this.#served = servedApis(parts.handlers, this.#kind, parts.unstableVersions)
  }

  async handle(data: Buffer, context: RequestContext): Promise<Buffer> {
    const { served, version } = this.#find(data)
    const { api } = served
    const reader = new Reader(data)
    let body: unknown
    let correlationId: number
    let clientId: string | null
    try {
      const header = messageCodec(RequestHeader, requestHeaderVersion(api, version)).read(reader)
      correlationId = header.correlationId
      clientId = header.clientId
      body = requestCodec(api, version).read(reader)
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      throw new ApiError(ErrorCode.UNSUPPORTED_VERSION, error.message)
    }
    const inner = { ...context, apiVersion: version, correlationId, clientId }
    const response = await this.#run(served, body, inner)
    const frame = Buffer.concat(encodeResponse(api, version, correlationId, response as never))
    return frame.subarray(FRAME_SIZE_BYTES)
  }

  async call<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>> {
    const served = this.#served[api.key]
    if (served === undefined) throw new ApiError(ErrorCode.UNSUPPORTED_VERSION, `${api.name} is not served here`)
    const { versionMax: version } = served
    const context = ownRequestContext(this.#parts.listenerName, this.#kind, version)
    if (UNCOPIED_KEYS.has(api.key)) return (await this.#run(served, request, context)) as DecodedFields<R>
    const body = copyMessage(requestCodec(api, version), request)
    const response = await this.#run(served, body, context)
    return copyMessage(responseCodec(api, version), response as Encodable<R>)
  }

  #find(data: Buffer): { readonly served: ServedApi<Services>; readonly version: number } {
    if (data.length < HEADER_BYTES_MIN)
      throw new ApiError(ErrorCode.INVALID_REQUEST, 'the envelope contains no request')
    const served = this.#served[data.readInt16BE(0)]
    const version = data.readInt16BE(2)
    if (served === undefined || !FORWARDABLE_KEYS.has(served.api.key)) {
      throw new ApiError(ErrorCode.INVALID_REQUEST, `API ${data.readInt16BE(0)} is not forwarded`)
    }
    if (version < served.versionMin || version > served.versionMax) {
      throw new ApiError(ErrorCode.UNSUPPORTED_VERSION, `${served.api.name} version ${version} is not served`)
    }
    return { served, version }
  }

  async #run(served: ServedApi<Services>, body: unknown, context: RequestContext): Promise<object> {
    const services = this.#parts.services()
    const controller = new WatchedController(services.controller)
    const response = await this.#runner.run(served, { ...services, controller }, body, context, this.#errors)
    if (controller.wasLost) throw new ApiError(ErrorCode.NOT_CONTROLLER)
    return response
  }
}

/** Deep-copies a message by encoding and decoding it, so that sender and receiver share no objects. */
function copyMessage<Out, In>(
  codec: { read(reader: Reader): Out; write(writer: Writer, value: In): void },
  value: In,
): Out {
  const writer = new Writer()
  codec.write(writer, value)
  return codec.read(new Reader(Buffer.concat(writer.finish())))
}

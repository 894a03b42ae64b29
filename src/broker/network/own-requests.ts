import { requestCodec } from '#protocol/codec.js'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import { decodeResponse, encodeResponse, FRAME_SIZE_BYTES } from '#protocol/frame.js'
import { Reader } from '#protocol/reader.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'
import { brokerHandlers } from '../../handlers/broker.js'
import { type BrokerClients, OWN_CLIENT_ID } from '../../peers/broker-clients.js'
import type { LocalRequests } from '../../peers/controller-channel.js'
import { type ServedApi, servedApis } from '../../request/api-table.js'
import { ownRequestContext } from '../../request/request-context.js'
import { RequestRunner } from '../../request/request-runner.js'
import type { Network } from '../../runtime/ports.js'
import type { Turn } from '../../runtime/turn.js'
import { type BrokerConnectionParts, connectBrokers } from './broker-connections.js'
import { OwnChannel } from './own-channel.js'
import type { NodeServices } from './serving.js'

/** The maximum number of requests in progress to one other broker. */
const CALLS_MAX = 10_000

export interface OwnRequestsParts extends Omit<BrokerConnectionParts, 'ownRequests'> {
  readonly toBrokers: Network
  readonly turn: Turn
}

/**
 * Sends requests with this node's permissions: to other brokers over the inter-broker listener, and to this broker
 * directly. Direct requests bypass the dispatcher, so quotas, faults, traces and request metrics do not see them.
 */
export class OwnRequests {
  readonly #parts: OwnRequestsParts
  readonly #services: NodeServices
  readonly #served: readonly (ServedApi<NodeServices> | undefined)[]
  readonly #runner: RequestRunner
  readonly #brokers: BrokerClients
  readonly #inProgress = new Set<OwnChannel>()

  constructor(parts: OwnRequestsParts, services: NodeServices) {
    this.#parts = parts
    this.#services = services
    const handlers = parts.config().node.roles.broker ? brokerHandlers : []
    this.#served = servedApis<NodeServices>(handlers, 'broker', false)
    this.#runner = new RequestRunner(parts.ports.logger.child({ component: 'server' }))
    const ports = { ...parts.ports, network: parts.toBrokers }
    const ownRequests: LocalRequests = { call: (api, request) => this.#callHere(api, request) }
    this.#brokers = connectBrokers({ ...parts, ports, ownRequests }, OWN_CLIENT_ID, { callsMax: CALLS_MAX })
  }

  call<Q extends Fields, R extends Fields>(
    nodeId: number,
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    return this.#brokers.call(nodeId, api, 0, request)
  }

  /** Rejects the requests in progress and all later ones. */
  close(): void {
    this.#brokers.close()
    for (const channel of this.#inProgress) channel.refuse('this broker is stopping')
  }

  async #callHere<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    const served = this.#served[api.key]
    if (served === undefined) throw new ApiError(ErrorCode.UNSUPPORTED_VERSION, `${api.name} is not served here`)
    const writer = new Writer()
    requestCodec(api, served.versionMax).write(writer, request)
    const channel = new OwnChannel(this.#parts.config().node.interBrokerListenerName)
    const { turn } = this.#parts
    turn.enter()
    try {
      this.#handle(served, Buffer.concat(writer.finish()), channel)
    } finally {
      turn.leave()
    }
    this.#inProgress.add(channel)
    try {
      return decodeResponse(api, served.versionMax, (await channel.frame).subarray(FRAME_SIZE_BYTES)).response
    } finally {
      this.#inProgress.delete(channel)
    }
  }

  #handle(served: ServedApi<NodeServices>, buffer: Buffer, channel: OwnChannel): void {
    const { api, handler, versionMax: apiVersion } = served
    const context = () => ({
      ...ownRequestContext(channel.listenerName, 'broker', apiVersion),
      onClose: (forget: () => void) => channel.onceClosed(forget),
    })
    if ('handleRaw' in handler) {
      const header = { apiVersion, correlationId: 0, clientIdAt: 0, clientIdBytes: -1 }
      handler.handleRaw(this.#services, { ...header, buffer, start: 0, end: buffer.length, channel, context })
      return
    }
    const body = requestCodec(api, apiVersion).read(new Reader(buffer))
    Promise.resolve(this.#runner.run(served, this.#services, body, context(), { errors: 0 }))
      .then(response => channel.send(encodeResponse(api, apiVersion, 0, response as never)))
      .catch((error: Error) => channel.refuse(`cannot encode a response to ${api.name}: ${error.message}`))
  }
}

import { decodeResponse, encodeRequest } from '#protocol/frame.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import type { FakeTransport } from './network/fake-network.js'

/** A client on a connection of the test. It sends requests and decodes responses. */
export class WireClient {
  readonly transport: FakeTransport
  clientId: string | null = 'test'
  #correlationId = 0
  #received: Buffer = Buffer.alloc(0)

  constructor(transport: FakeTransport) {
    this.transport = transport
  }

  /** Encodes a request. Returns its bytes and correlation id. */
  frame<Q extends Fields, R extends Fields>(api: Api<Q, R>, version: number, request: Encodable<Q>): Buffer {
    const envelope = { version, correlationId: this.#correlationId++, clientId: this.clientId }
    return Buffer.concat(encodeRequest(api, envelope, request))
  }

  send<Q extends Fields, R extends Fields>(api: Api<Q, R>, version: number, request: Encodable<Q>): void {
    this.transport.feed(this.frame(api, version, request))
  }

  /** Whether the next response has arrived completely. */
  get hasFrame(): boolean {
    this.#received = Buffer.concat([this.#received, this.transport.take()])
    return this.#received.length >= 4 && this.#received.length >= 4 + this.#received.readInt32BE(0)
  }

  /** The next response if it has arrived completely. */
  receiveFrame(): Buffer | null {
    if (!this.hasFrame) return null
    const size = this.#received.readInt32BE(0)
    const frame = Buffer.from(this.#received.subarray(4, 4 + size))
    this.#received = this.#received.subarray(4 + size)
    return frame
  }

  /** Decodes the next response. Throws if there is none. */
  receive<Q extends Fields, R extends Fields>(api: Api<Q, R>, version: number): DecodedFields<R> {
    const frame = this.receiveFrame()
    if (frame === null) throw new Error(`no answer to ${api.name}`)
    return decodeResponse(api, version, frame).response
  }

  /** Sends a request and returns the immediate response. */
  ask<Q extends Fields, R extends Fields>(api: Api<Q, R>, version: number, request: Encodable<Q>): DecodedFields<R> {
    this.send(api, version, request)
    return this.receive(api, version)
  }
}

/** Prefixes the bytes with a 4-byte size field. By default, that field has their true length. */
export function sized(bytes: Buffer, size = bytes.length): Buffer {
  const frame = Buffer.concat([Buffer.alloc(4), bytes])
  frame.writeInt32BE(size)
  return frame
}

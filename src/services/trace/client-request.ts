import { messageCodec, requestCodec } from '#protocol/codec.js'
import { ProtocolError } from '#protocol/errors.js'
import { decodeResponse, requestHeaderVersion } from '#protocol/frame.js'
import { RequestHeader } from '#protocol/header.js'
import { Reader } from '#protocol/reader.js'
import { type Api, inRange } from '#protocol/schema.js'
import { CLIENT_APIS, isFromNode, OPENING_APIS } from './client-apis.js'

// biome-ignore lint/suspicious/noExplicitAny: decoded messages of all APIs
export type ApiBody = Record<string, any>

/** A client request's header, and the node that received the request. */
export interface ClientRequest {
  readonly nodeId: number
  readonly api: Api
  readonly version: number
  readonly correlationId: number
  readonly clientId: string | null
}

/** The session epoch of a Fetch that wants no session. */
export const SESSIONLESS = -1
const SESSIONS_FROM = 7
/** The session epoch's offset in a Fetch request body. Before version 15, the body starts with a replica id. */
const sessionEpochAt = (version: number): number => (version < 15 ? 21 : 17)

const CLIENT_ID_AT = 10
/** The limits on array elements in a request. They match the dispatcher's limits. */
const ELEMENTS_MAX = 500_000
const LOGIN_ELEMENTS_MAX = 100

const BY_KEY = new Map([...CLIENT_APIS.values()].map(api => [api.key, api]))

/** Reads a request header; `frame` has no size prefix. Returns null for inter-node or unsupported requests. */
export function readClientRequest(nodeId: number, frame: Buffer): ClientRequest | null {
  if (frame.length < CLIENT_ID_AT) return null
  const api = BY_KEY.get(frame.readInt16BE(0))
  const version = frame.readInt16BE(2)
  if (api === undefined || !inRange(api.versions, version)) return null
  const idBytes = frame.readInt16BE(8)
  const clientId = idBytes < 0 ? null : frame.toString('utf8', CLIENT_ID_AT, CLIENT_ID_AT + idBytes)
  if (isFromNode(api, version, clientId ?? '')) return null
  return { nodeId, api, version, correlationId: frame.readInt32BE(4), clientId }
}

/** Decodes a request, or returns null if it is malformed. Byte fields are views of the frame. */
export function readRequestBody(request: ClientRequest, frame: Buffer): ApiBody | null {
  return unlessMalformed(() => requestCodec(request.api, request.version).read(bodyReader(request, frame)))
}

export function readResponseBody({ api, version }: ClientRequest, frame: Buffer): ApiBody | null {
  const read = (as: number) => unlessMalformed(() => decodeResponse(api, as, frame).response)
  return read(version) ?? (api.name === 'ApiVersions' ? read(0) : null)
}

/** Whether the request gets a response. Only Produce with acks=0 gets none. */
export function expectsResponse(request: ClientRequest, frame: Buffer): boolean {
  if (request.api.name !== 'Produce') return true
  const acks = unlessMalformed(() => {
    const reader = bodyReader(request, frame)
    const idBytes = inRange(request.api.flexible, request.version) ? reader.unsignedVarint() - 1 : reader.int16()
    reader.take(Math.max(idBytes, 0))
    return reader.int16()
  })
  return acks !== 0
}

/** Reads the session epoch of a Fetch without decoding the whole request. */
export function readSessionEpoch(request: ClientRequest, frame: Buffer): number {
  if (request.version < SESSIONS_FROM) return SESSIONLESS
  const epoch = unlessMalformed(() => {
    const reader = bodyReader(request, frame)
    reader.take(sessionEpochAt(request.version))
    return reader.int32()
  })
  return epoch ?? SESSIONLESS
}

function bodyReader({ api, version }: ClientRequest, frame: Buffer): Reader {
  const reader = new Reader(frame, 0, frame.length, OPENING_APIS.has(api.name) ? LOGIN_ELEMENTS_MAX : ELEMENTS_MAX)
  messageCodec(RequestHeader, requestHeaderVersion(api, version)).read(reader)
  return reader
}

function unlessMalformed<T>(read: () => T): T | null {
  try {
    return read()
  } catch (error) {
    if (error instanceof ProtocolError) return null
    throw error
  }
}

/** A request filter, used by both fault injection and tracing. An undefined field matches everything. */
export interface RequestFilter {
  readonly apis: ReadonlySet<string> | undefined
  readonly topic: string | undefined
  readonly group: string | undefined
  readonly clientId: string | undefined
  readonly nodeId: number | undefined
}

/** Whether a request passes the filters that need only its header. */
export function matchesHeader({ apis, clientId, nodeId }: RequestFilter, request: ClientRequest): boolean {
  return (apis?.has(request.api.name) ?? true) && passes(clientId, request.clientId) && passes(nodeId, request.nodeId)
}

export function passes(wanted: string | number | undefined, actual: unknown): boolean {
  return wanted === undefined || wanted === actual
}

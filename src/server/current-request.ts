import { isSoundText, Reader } from '#protocol/reader.js'
import type { RawRequest } from '../request/raw-handler.js'
import type { RequestContext } from '../request/request-context.js'
import type { ServerConnection } from './connection.js'

const SHORT_ID_BYTES_MAX = 512

/** Reads the client id of the request at `start`. Truncates the id, because each connection keeps a copy. */
export function shortClientId(buffer: Buffer, start: number): string {
  return buffer.toString('utf8', start + 10, start + 10 + Math.min(buffer.readInt16BE(start + 8), SHORT_ID_BYTES_MAX))
}

/** The request being handled. One object is reused for all requests, to avoid allocations on the hot path. */
export class CurrentRequest implements RawRequest {
  buffer: Buffer = Buffer.alloc(0)
  start = 0
  end = 0
  apiVersion = 0
  correlationId = 0
  clientIdAt = 0
  clientIdBytes = -1
  channel!: ServerConnection

  /** Parses the header up to the end of the client id. Returns false if the id is truncated or is not UTF-8. */
  begin(channel: ServerConnection, buffer: Buffer, start: number, end: number): boolean {
    this.channel = channel
    this.buffer = buffer
    this.end = end
    this.apiVersion = (buffer[start + 2]! << 8) | buffer[start + 3]!
    this.correlationId =
      (buffer[start + 4]! << 24) | (buffer[start + 5]! << 16) | (buffer[start + 6]! << 8) | buffer[start + 7]!
    const bytes = ((buffer[start + 8]! << 24) | (buffer[start + 9]! << 16)) >> 16
    this.clientIdAt = start + 10
    this.clientIdBytes = bytes
    this.start = this.clientIdAt + Math.max(bytes, 0)
    if (bytes < -1 || this.start > end || !isSoundText(buffer, this.clientIdAt, this.start)) return false
    if (channel.clientId === null && channel.gate === null) channel.clientId = shortClientId(buffer, start)
    return true
  }

  /** Skips the tagged fields at the end of a flexible header. Returns false if they are longer than the request. */
  skipTaggedFields(): boolean {
    if (this.start < this.end && this.buffer[this.start] === 0) {
      this.start++
      return true
    }
    try {
      const reader = new Reader(this.buffer, this.start, this.end)
      for (let left = reader.unsignedVarint(); left > 0; left--) {
        reader.unsignedVarint()
        reader.take(reader.unsignedVarint())
      }
      this.start = reader.position
      return true
    } catch {
      // The caller closes the connection and logs the reason.
      return false
    }
  }

  context(): RequestContext {
    const { apiVersion, correlationId, channel, clientIdAt, clientIdBytes } = this
    return {
      apiVersion,
      correlationId,
      clientId: clientIdBytes < 0 ? null : this.buffer.utf8Slice(clientIdAt, clientIdAt + clientIdBytes),
      listenerName: channel.listenerName,
      listenerKind: channel.listenerKind,
      clientAddress: channel.clientAddress,
      session: channel.session,
      login: channel.login,
      connection: channel,
      isForwarded: false,
      connectionId: channel.id,
      onClose: forget => channel.onceLeft(() => forget(channel.isClosedByClient, channel.isReset)),
    }
  }
}

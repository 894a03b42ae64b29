import { encodeMessage, messageCodec } from '../codec.js'
import { ApiError, ErrorCode, ProtocolError } from '../errors.js'
import { Reader } from '../reader.js'
import type { DecodedFields, Encodable, Fields, Message, UnknownTaggedField } from '../schema.js'

/** A message, or a struct within one, that can carry tagged fields which its schema does not declare. */
export interface Tagged {
  readonly unknownTaggedFields?: UnknownTaggedField[]
}

/**
 * A tagged field that Ottla adds to a Kafka message. Its tag number is far above those that Kafka uses, so Kafka
 * ignores it. To add the field, spread `request` or the result of `write` into the message.
 */
export interface PrivateTag<In, Out> {
  /** The tagged field with an empty value. A request includes it to ask for the field in the response. */
  readonly request: Tagged
  isIn(message: Tagged): boolean
  write(value: In): Tagged
  /** Decodes the field. Returns null if the message does not have it. */
  read(message: Tagged | undefined): Out | null
}

export function privateTag<In, Out = In>(
  tag: number,
  codec: { encode(value: In): Uint8Array; decode(data: Buffer): Out | null },
): PrivateTag<In, Out> {
  const find = (message: Tagged | undefined) => message?.unknownTaggedFields?.find(field => field.tag === tag)
  return {
    request: { unknownTaggedFields: [{ tag, data: new Uint8Array(0) }] },
    isIn: message => find(message) !== undefined,
    write: value => ({ unknownTaggedFields: [{ tag, data: codec.encode(value) }] }),
    read(message) {
      const data = find(message)?.data
      return data === undefined ? null : codec.decode(Buffer.from(data.buffer, data.byteOffset, data.length))
    },
  }
}

/**
 * Defines a tagged field that holds a message. `read` ignores one above `bytesMax`. If the message is malformed, `read`
 * throws INVALID_REQUEST, so that every handler answers it as the sender's mistake.
 */
export function privateMessageTag<F extends Fields>(tag: number, schema: Message<F>, bytesMax = Infinity) {
  return privateTag<Encodable<F>, DecodedFields<F>>(tag, {
    encode: value => encodeMessage(schema, 0, value),
    decode(data) {
      try {
        return data.length > bytesMax ? null : messageCodec(schema, 0).read(new Reader(data))
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error
        throw new ApiError(ErrorCode.INVALID_REQUEST, `Malformed ${schema.name} in tag ${tag}: ${error.message}`)
      }
    },
  })
}

/** Defines a tagged field that holds JSON. `read` returns null if the text is malformed, or if `check` throws. */
export function privateJsonTag<T>(tag: number, check: (parsed: T) => T | null) {
  return privateTag<T>(tag, {
    encode: value => Buffer.from(JSON.stringify(value)),
    decode(data) {
      try {
        return check(JSON.parse(data.toString()))
      } catch {
        return null
      }
    },
  })
}

/** Combines the tagged fields of one message. Pass them in the order of their tags. */
export function joinTags(...parts: readonly Tagged[]): Tagged {
  const unknownTaggedFields = parts.flatMap(part => part.unknownTaggedFields ?? [])
  return unknownTaggedFields.length === 0 ? {} : { unknownTaggedFields }
}

import { ProtocolError } from '#protocol/errors.js'
import { Reader } from '#protocol/reader.js'
import { StoreFailure } from '../../object-store/object-store.js'
import type { RemoteSegment } from '../remote-segment.js'

const PREFIX_TAG = 1
const NAME_TAG = 2

/** The location at which Aiven's plugin has stored a segment. A field is null if it has the default value. */
export interface CustomPlace {
  readonly prefix: string | null
  /** The key without its prefix and suffix. */
  readonly name: string | null
}

/** Decodes the location from the tagged fields in a segment's custom metadata. Throws StoreFailure if malformed. */
export function decodeCustomPlace({ customMetadata, id }: RemoteSegment): CustomPlace {
  let prefix: string | null = null
  let name: string | null = null
  if (customMetadata === null || customMetadata.length === 0) return { prefix, name }
  try {
    const reader = new Reader(customMetadata)
    for (let left = reader.count(reader.unsignedVarint()); left > 0; left--) {
      const tag = reader.unsignedVarint()
      const field = new Reader(reader.bytes(reader.unsignedVarint()))
      if (tag === PREFIX_TAG) prefix = field.string(field.unsignedVarint() - 1)
      else if (tag === NAME_TAG) name = field.string(field.unsignedVarint() - 1)
    }
    reader.finish()
  } catch (cause) {
    if (!(cause instanceof ProtocolError)) throw cause
    const message = `The custom metadata of the remote segment ${id} is not that of Aiven's plugin: ${cause.message}`
    throw new StoreFailure('damaged', message, { cause })
  }
  return { prefix, name }
}

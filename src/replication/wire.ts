import { ProtocolError } from '#protocol/errors.js'
import type { Reader } from '#protocol/reader.js'

/* Shared by the readers in this folder that parse requests and responses without the generic codec. */

/** Skips tagged fields. Throws ProtocolError if they are malformed. */
export function skipTaggedFields(reader: Reader): void {
  readTaggedFields(reader, (_tag, size) => {
    reader.take(size)
  })
}

/** Passes each tagged field to `read`, which must consume exactly its size. Throws ProtocolError. */
export function readTaggedFields(reader: Reader, read: (tag: number, size: number) => void): void {
  let previous = -1
  for (let left = reader.count(reader.unsignedVarint()); left > 0; left--) {
    const tag = reader.unsignedVarint()
    const size = reader.unsignedVarint()
    if (tag <= previous) throw new ProtocolError(`tag ${tag} after tag ${previous}`)
    previous = tag
    const at = reader.position
    read(tag, size)
    if (reader.position !== at + size)
      throw new ProtocolError(`tag ${tag} does not have the ${size} bytes it announces`)
  }
}

/*
 * The leader epoch of a replica's last record in ListOffsets, so that `elect-leaders --unclean` ranks replicas as the
 * controller does. It is a tagged field with one int32, which a broker adds only if the request has the tag too.
 */
import type { UnknownTaggedField } from '#protocol/schema.js'

interface Tagged {
  readonly unknownTaggedFields?: UnknownTaggedField[]
}

const TAG = 30_000

export const ASK_FOR_LAST_EPOCH: Tagged = { unknownTaggedFields: [{ tag: TAG, data: new Uint8Array(0) }] }

export function asksForLastEpoch(request: Tagged): boolean {
  return request.unknownTaggedFields?.some(({ tag }) => tag === TAG) === true
}

export function encodeLastEpoch(epoch: number | undefined): Tagged {
  if (epoch === undefined) return {}
  const data = Buffer.alloc(4)
  data.writeInt32BE(epoch)
  return { unknownTaggedFields: [{ tag: TAG, data }] }
}

/** Null if the broker does not tell it, or the log is empty. */
export function decodeLastEpoch(partition: Tagged | undefined): number | null {
  const data = partition?.unknownTaggedFields?.find(({ tag }) => tag === TAG)?.data
  return data?.length === 4 ? Buffer.from(data).readInt32BE() : null
}

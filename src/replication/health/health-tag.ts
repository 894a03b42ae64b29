/**
 * The health of a log directory in DescribeLogDirs, for `ottla doctor`. Kafka has no field for it, so it is a tagged
 * field far above Kafka's numbers. A directory gets it only if the request has the tag too, so other clients never see
 * it. Kafka ignores the tag.
 *
 *   int8 state (index in DIRECTORY_STATES) | int32 replicas that are handed over
 */
import type { UnknownTaggedField } from '#protocol/schema.js'
import { DIRECTORY_STATES, type DirectoryState } from './directory-health.js'

export interface ToldHealth {
  readonly state: DirectoryState
  readonly handedOver: number
}

interface Tagged {
  readonly unknownTaggedFields?: UnknownTaggedField[]
}

const TAG = 30_000
const BYTES = 5

/** The fields with which a request asks for the health. */
export const ASK_FOR_HEALTH: Tagged = { unknownTaggedFields: [{ tag: TAG, data: new Uint8Array(0) }] }

export function asksForHealth(request: Tagged): boolean {
  return request.unknownTaggedFields?.some(({ tag }) => tag === TAG) === true
}

export function healthFields({ state, handedOver }: ToldHealth): Tagged {
  const data = Buffer.alloc(BYTES)
  data[0] = DIRECTORY_STATES.indexOf(state)
  data.writeInt32BE(handedOver, 1)
  return { unknownTaggedFields: [{ tag: TAG, data }] }
}

/** Null if the broker does not tell it. */
export function healthOf(result: Tagged): ToldHealth | null {
  const data = result.unknownTaggedFields?.find(({ tag }) => tag === TAG)?.data
  const state = data === undefined || data.length < BYTES ? undefined : DIRECTORY_STATES[data[0]!]
  return state === undefined ? null : { state, handedOver: Buffer.from(data!).readInt32BE(1) }
}

/**
 * The state of a tiered partition in DescribeLogDirs, for the commands, the doctor and the console. Like the health of
 * a directory, it is a tagged field far above Kafka's numbers, which a leader adds only if the request has the tag too.
 *
 *   one int64 for each of NUMBERS | int16 length of the failure, or -1 | the failure in UTF-8
 */
import type { UnknownTaggedField } from '#protocol/schema.js'
import type { TierStatus } from './tiered/tier.js'

interface Tagged {
  readonly unknownTaggedFields?: UnknownTaggedField[]
}

const TAG = 30_001
const NUMBERS = [
  'remoteBytes',
  'remoteSegments',
  'copyLagBytes',
  'copyLagSegments',
  'copyLagMs',
  'deleteLagBytes',
  'deleteLagSegments',
] as const
const LENGTH_AT = 8 * NUMBERS.length
const FAILURE_AT = LENGTH_AT + 2
const FAILURE_LENGTH_MAX = 500

export type ToldTier = Pick<TierStatus, (typeof NUMBERS)[number] | 'failure'>

/** The fields with which a request asks for the state. */
export const ASK_FOR_TIER: Tagged = { unknownTaggedFields: [{ tag: TAG, data: new Uint8Array(0) }] }

export function asksForTier(request: Tagged): boolean {
  return request.unknownTaggedFields?.some(({ tag }) => tag === TAG) === true
}

export function tierFields(status: ToldTier): Tagged {
  const failure = Buffer.from(status.failure?.slice(0, FAILURE_LENGTH_MAX) ?? '')
  const data = Buffer.concat([Buffer.alloc(FAILURE_AT), failure])
  for (const [at, name] of NUMBERS.entries()) data.writeBigInt64BE(BigInt(Math.round(status[name])), 8 * at)
  data.writeInt16BE(status.failure === null ? -1 : failure.length, LENGTH_AT)
  return { unknownTaggedFields: [{ tag: TAG, data }] }
}

/** Null if the broker does not tell it. */
export function tierOf(partition: Tagged): ToldTier | null {
  const field = partition.unknownTaggedFields?.find(({ tag }) => tag === TAG)
  if (field === undefined || field.data.length < FAILURE_AT) return null
  const data = Buffer.from(field.data)
  const numbers = NUMBERS.map((name, at) => [name, Number(data.readBigInt64BE(8 * at))])
  const length = data.readInt16BE(LENGTH_AT)
  const failure = length < 0 ? null : data.toString('utf8', FAILURE_AT, FAILURE_AT + length)
  return { ...Object.fromEntries(numbers), failure }
}

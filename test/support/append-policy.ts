import type { AppendPolicy } from '#protocol/records/validate.js'

/** The policy of a topic with default options. */
export const DEFAULT_POLICY: AppendPolicy = {
  messageBytesMax: 1_048_588,
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: Number('9223372036854775807'),
  timestampAfterMaxMs: 3_600_000,
  isCompacted: false,
  compression: 'producer',
  recordBytesMax: 2_147_483_639,
  inflatedBytesMax: 100_000_000,
}

/** A private tagged field of OffsetFetch, with which the doctor tells a stopped group from an abandoned one. */

import { int64, message } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

const CommitTime = message({
  name: 'CommitTime',
  versions: '0',
  flexible: '0+',
  /** When the group last committed an offset, in ms since 1970, or -1 if it has none. */
  fields: { lastCommitMs: int64 },
})

export const COMMIT_TIME_TAG = privateMessageTag(30_000, CommitTime)

/** A private tagged field of DescribeLogDirs, with which brokers ask each other for times, digests and records. */

import {
  bool,
  bytes,
  type DecodedFields,
  type Encodable,
  int32,
  int64,
  message,
  string,
  uint32,
  uuid,
  ZERO_UUID,
} from '../schema.js'
import { privateMessageTag } from './private-tag.js'

const QuestionMessage = message({
  name: 'RepairQuestion',
  versions: '0',
  flexible: '0+',
  fields: {
    /**
     * What the sender asks for:
     *
     * - time: the receiver's wall clock;
     * - read: intact batches from `fromOffset` on, whether they are committed or not;
     * - digest: a digest of the committed batches in the range, if the receiver is in sync in `leaderEpoch`;
     * - start: the log start offset, returned as `nextOffset`. The answer's kind is `absent` if the log ends before
     *   `fromOffset`, and `damaged` if the log has lost the file that lists its segments;
     * - check: the receiver should check its log for damage, because it has sent bad batches for `fromOffset`.
     */
    action: string,
    topicId: uuid.default(ZERO_UUID),
    partition: int32.default(-1),
    leaderEpoch: int32.default(-1),
    fromOffset: int64.default(0),
    toOffset: int64.default(0),
    /** With `read`: the receiver checks the batches, but sends only their size. */
    omitsBatches: bool.tagged(0).default(false),
  },
})

const AnswerMessage = message({
  name: 'RepairAnswer',
  versions: '0',
  flexible: '0+',
  fields: {
    /** The time of the broker's own clock. */
    wallTime: int64.default(-1),
    /** The time that the broker uses, if other brokers have confirmed it; otherwise -1. */
    confirmedTime: int64.default(-1),
    /**
     * `kind`, `nextOffset` and `batches` hold the result of a read, and are documented in IntactBatches. If `kind` is
     * `unavailable`, the sender acts as if the broker had not answered.
     */
    kind: string.default('absent'),
    nextOffset: int64.default(-1),
    batches: bytes.nullable().default(null),
    digest: uint32.default(0),
    offsetCount: int64.default(0),
    /** The offset up to which the log is compacted. */
    cleanedBelow: int64.default(0),
    /** The offset after the last tombstone or transaction marker that compaction has removed. */
    purgedBelow: int64.default(0),
    /** The base offset of the first segment. */
    baseOffset: int64.default(0),
    /** The offset below which records were deleted on purpose, as with DeleteRecords. */
    deletedBelow: int64.default(0),
    /** The high watermark, or 0 if the replica is not in sync. */
    committedBelow: int64.default(0),
    /** The size of the batches that a read has omitted. */
    omittedBytes: int32.tagged(0).default(0),
    /** Whether the replica knows of damage anywhere in its log. */
    isDamaged: bool.tagged(1).default(false),
    /** The offset up to which the files at the beginning of the log are gone. */
    lostBelow: int64.tagged(2).default(0),
    /** The offset below which the compaction of any replica may have removed records from this log. */
    thinnedBelow: int64.tagged(3).default(0),
    /** The leader epoch in which the replica leads, or in which its leader has confirmed that their logs match. */
    matchedEpoch: int32.tagged(4).default(-1),
  },
})

export type Question = DecodedFields<typeof QuestionMessage.fields>
export type QuestionFields = Encodable<typeof QuestionMessage.fields>
export type Answer = DecodedFields<typeof AnswerMessage.fields>
export type AnswerFields = Encodable<typeof AnswerMessage.fields>

export const QUESTION_TAG = privateMessageTag(30_021, QuestionMessage)
export const ANSWER_TAG = privateMessageTag(30_021, AnswerMessage)

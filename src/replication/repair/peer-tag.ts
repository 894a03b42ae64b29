/** A private tagged field of DescribeLogDirs, with which brokers ask each other for second opinions and for records. */

import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import {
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
} from '#protocol/schema.js'
import { privateMessageTag } from '../../base/private-tag.js'
import type { BrokerClients } from '../../peers/broker-clients.js'

const QuestionMessage = message({
  name: 'RepairQuestion',
  versions: '0',
  flexible: '0+',
  fields: {
    /**
     * - time: only the wall clock;
     * - read: intact batches from `fromOffset` on, whether they are committed or not;
     * - digest: a digest of the committed batches in the range, if the replica is in sync in this leader epoch;
     * - start: the log start offset as `nextOffset`. The kind is `absent` if the log ends before `fromOffset`, and
     *   `damaged` if it has lost its integrity record;
     * - check: nothing, but the sender has got damaged batches for `fromOffset`.
     */
    action: string,
    topicId: uuid.default(ZERO_UUID),
    partition: int32.default(-1),
    leaderEpoch: int32.default(-1),
    fromOffset: int64.default(0),
    toOffset: int64.default(0),
  },
})

const AnswerMessage = message({
  name: 'RepairAnswer',
  versions: '0',
  flexible: '0+',
  fields: {
    /** The broker's own clock, and the time that it uses if other brokers have confirmed that. */
    wallTime: int64.default(-1),
    confirmedTime: int64.default(-1),
    /** `kind`, `nextOffset` and `batches` are those of IntactBatches. The kind `unavailable` is no answer. */
    kind: string.default('absent'),
    nextOffset: int64.default(-1),
    batches: bytes.nullable().default(null),
    digest: uint32.default(0),
    offsetCount: int64.default(0),
    /** How far compaction has come, and where it last removed a tombstone or a marker. */
    cleanedBelow: int64.default(0),
    purgedBelow: int64.default(0),
    /** The base offset of the first segment, and the offset below which somebody has deleted the records. */
    baseOffset: int64.default(0),
    deletedBelow: int64.default(0),
    /** The high watermark, or 0 if the replica is not in sync. */
    committedBelow: int64.default(0),
  },
})

export type Question = DecodedFields<typeof QuestionMessage.fields>
export type Answer = DecodedFields<typeof AnswerMessage.fields>
export type AnswerFields = Encodable<typeof AnswerMessage.fields>

export const QUESTION_TAG = privateMessageTag(30_021, QuestionMessage)
export const ANSWER_TAG = privateMessageTag(30_021, AnswerMessage)

export type Peers = Pick<BrokerClients, 'call'>

/** Resolves with null if the broker cannot answer now, or does not know the field. Never rejects. */
export async function askPeer(
  peers: Peers,
  nodeId: number,
  question: Encodable<typeof QuestionMessage.fields>,
  onSilence?: () => void,
): Promise<Answer | null> {
  try {
    const response = await peers.call(nodeId, DescribeLogDirs, 2, { topics: [], ...QUESTION_TAG.write(question) })
    const answer = ANSWER_TAG.read(response)
    return answer?.kind === 'unavailable' ? null : answer
  } catch {
    onSilence?.()
    return null
  }
}

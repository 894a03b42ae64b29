/**
 * A private tagged field that carries a node's history. Kafka ignores it. A response has the field only if its request
 * has it. In DescribeQuorum, the field lists the nodes with a conflicting history.
 */

import { array, bool, int32, int64, message, struct } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

export const Spans = array(
  struct({
    epoch: int32,
    startOffset: int64,
    endOffset: int64,
    timeMs: int64,
    isFromStart: bool,
    lost: array(int32).nullable(),
  }),
)

const HistoryField = message({
  name: 'HistoryField',
  versions: '0',
  flexible: '0+',
  fields: { nodeId: int32, committedOffset: int64, followsRecovery: bool, spans: Spans },
})

const ForeignNodesField = message({
  name: 'ForeignNodesField',
  versions: '0',
  flexible: '0+',
  fields: { nodeIds: array(int32) },
})

/** History fields above this size are ignored, to bound comparison work. A real history is under 3 KiB. */
const FIELD_BYTES_MAX = 16 * 1024

export const HISTORY_TAG = privateMessageTag(30_010, HistoryField, FIELD_BYTES_MAX)
/** In a request, an empty list asks for the ids. */
export const FOREIGN_NODES_TAG = privateMessageTag(30_010, ForeignNodesField, FIELD_BYTES_MAX)

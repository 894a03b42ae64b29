/**
 * Histories travel in a tagged field far above Kafka's numbers, which Kafka and earlier versions skip. A response has
 * the field only if its request has it. In DescribeQuorum, the field lists the nodes that have another history.
 */
import { encodeMessage, messageCodec } from '#protocol/codec.js'
import { Reader } from '#protocol/reader.js'
import { array, bool, int32, int64, message, struct, type UnknownTaggedField } from '#protocol/schema.js'
import type { NodeHistory } from './history.js'

export interface Tagged {
  readonly unknownTaggedFields?: UnknownTaggedField[]
}

const TAG = 30_010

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

/** Limits the work of a comparison. The largest history that a node sends has less than 3 KiB. */
const FIELD_BYTES_MAX = 16 * 1024

function readerOf({ unknownTaggedFields }: Tagged): Reader | null {
  const data = unknownTaggedFields?.find(({ tag }) => tag === TAG)?.data
  return data === undefined || data.length > FIELD_BYTES_MAX ? null : new Reader(Buffer.from(data))
}

export function hasHistoryTag({ unknownTaggedFields }: Tagged): boolean {
  return unknownTaggedFields?.some(({ tag }) => tag === TAG) === true
}

export function historyFields(history: NodeHistory): Tagged {
  return { unknownTaggedFields: [{ tag: TAG, data: encodeMessage(HistoryField, 0, history) }] }
}

/** Null if the peer does not tell its history. Throws ProtocolError if the field is damaged. */
export function readHistoryField(tagged: Tagged): NodeHistory | null {
  const reader = readerOf(tagged)
  return reader && messageCodec(HistoryField, 0).read(reader)
}

/** A request asks with an empty list. */
export function foreignNodesFields(nodeIds: readonly number[]): Tagged {
  return { unknownTaggedFields: [{ tag: TAG, data: encodeMessage(ForeignNodesField, 0, { nodeIds }) }] }
}

export function readForeignNodes(tagged: Tagged): number[] {
  const reader = readerOf(tagged)
  return reader === null ? [] : messageCodec(ForeignNodesField, 0).read(reader).nodeIds
}

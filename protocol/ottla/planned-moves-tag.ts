/** Private tagged fields of BrokerHeartbeat, with which the controller and a leader agree on a planned leader move. */
import { array, type DecodedFields, int32, int64, message, struct, uuid } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

const moves = array(
  struct({
    topicId: uuid,
    partition: int32,
    leaderEpoch: int32,
    successorId: int32,
    /** The end of the metadata log when the move was planned. It tells the move from one that was dropped. */
    plannedAtOffset: int64,
  }),
)

const ReadyMoves = message({ name: 'ReadyMoves', versions: '0', flexible: '0+', fields: { moves } })

const PlannedMoves = message({
  name: 'PlannedMoves',
  versions: '0',
  flexible: '0+',
  fields: {
    moves,
    /** A move that is not listed has happened by this metadata offset, or will never happen. */
    metadataOffset: int64,
  },
})

export type PlannedMove = DecodedFields<typeof ReadyMoves.fields>['moves'][number]

/** In the request: the moves whose successors have every record that the sender has accepted. */
export const READY_MOVES_TAG = privateMessageTag(30_002, ReadyMoves)

/** In the response: all moves that wait for the broker. Without any, the list is empty. */
export const PLANNED_MOVES_TAG = privateMessageTag(30_002, PlannedMoves)

export function isSameMove(one: PlannedMove, other: PlannedMove | undefined): boolean {
  return one.plannedAtOffset === other?.plannedAtOffset && one.successorId === other.successorId
}

/** The errors and log messages for a conflict between metadata histories. */
import { nodesText } from '../../runtime/text.js'
import { type Conflict, type LogHistory, missedRecoveries, type NodeHistory } from './history.js'

/** The node cannot continue without losing committed metadata. The message gives the cause and the remedies. */
export class OtherHistoryError extends Error {
  override readonly name = 'OtherHistoryError'
}

const KEPT = 'This node keeps its metadata and logs, and stops.'
const MANUAL = 'See "Another history" in docs/operate/quorum.md.'
const WAYS_OUT =
  'If the other voters run without their data, stop them, mount their volumes, and start all nodes. If their data is ' +
  'gone, stop and empty them, and run `ottla recover-quorum` with the metadata of this node. To give up the data of ' +
  'this node instead, move its log directories away and start it empty.'

export const NOT_FOUNDING_TEXT =
  'this voter and another one are empty, but a third has metadata, so they found no new cluster. If no leader is ' +
  `elected, mount their volumes or recover the quorum. ${MANUAL}`

function describeConflict(conflict: Conflict): string {
  return conflict === 'otherFounding'
    ? 'a cluster with this id was founded twice, as when most voters start with empty disks'
    : 'the cluster went on in two ways, after a recovery or after voters started with empty or old disks'
}

export function foreignNodeText(nodeId: number, conflict: Conflict): string {
  return `ignoring node ${nodeId}, which has another history of the metadata: ${describeConflict(conflict)}. ${MANUAL}`
}

export function foreignVotersError(
  voters: readonly number[],
  conflict: Conflict,
  own: LogHistory,
  peer: LogHistory,
): OtherHistoryError {
  const cause = `there is another history of the metadata on ${nodesText(voters)}: ${describeConflict(conflict)}.`
  const isYounger = conflict === 'otherFounding' && own.spans[0]!.timeMs > peer.spans[0]!.timeMs
  const hint = isYounger ? ' Its cluster is the younger one, so first check that its own volume is mounted.' : ''
  return new OtherHistoryError(`${cause} ${KEPT}${hint} ${WAYS_OUT} ${MANUAL}`)
}

export function incompleteLeaderError(leaderId: number, { committedOffset }: LogHistory): OtherHistoryError {
  const cause =
    `node ${leaderId} leads another history of the metadata: it lacks committed records below offset ` +
    `${committedOffset}, so voters with empty or old disks have elected it.`
  return new OtherHistoryError(`${cause} ${KEPT} ${WAYS_OUT} ${MANUAL}`)
}

export function leftOutError(own: NodeHistory, peer: NodeHistory): OtherHistoryError {
  const isLost = missedRecoveries(own, peer).some(({ lost }) => lost!.includes(own.nodeId))
  const what = isLost ? 'declared this node lost' : 'started from older metadata than this node has'
  return new OtherHistoryError(
    `node ${peer.nodeId} has another history of the metadata: \`ottla recover-quorum\` ${what}. ${KEPT} If the ` +
      'recovery was a mistake, stop the nodes that follow it, move their log directories away, and start the old ' +
      'voters first. To accept it, and give up what only this node has, run `ottla recover-quorum FILE --follow` ' +
      `here. ${MANUAL}`,
  )
}

/** Formats reassignment plans and their progress as text. */

import { nameOf } from '../../../kafka-client/partitions.js'
import type { Move } from '../../../planner/goal.js'
import { copiedBytes } from '../../../planner/outcome.js'
import { copiesOf } from '../../../planner/schedule.js'
import type { MoveProgress } from '../../../tools/balance/progress.js'
import type { Summary } from '../../../tools/balance/summary.js'
import { counted, durationText, sizeText, table } from '../table.js'

const SHOWN_MOVES_MAX = 10

export function planLines(summary: Summary, throttle: number | null): string[] {
  const { moves, inProgress, estimatedMs } = summary
  const waiting = inProgress > 0 ? [`First waits for ${counted(inProgress, 'move')} in progress.`] : []
  if (moves.length === 0) return waiting
  const reorders = moves.filter(({ from, to }) => to.length === from.length).filter(one => copiesOf(one).length === 0)
  const share = reorders.length > 0 ? ` (${reorders.length} only of the preferred leader)` : ''
  const pace =
    throttle === null
      ? 'without a throttle'
      : `about ${durationText(Math.max(estimatedMs!, 1000))} at ${sizeText(throttle)}/s`
  const copy = summary.copiedBytes > 0 ? `${sizeText(summary.copiedBytes)} to copy, ${pace}` : 'nothing to copy'
  return [
    ...moveLines(moves),
    '',
    ...loadLines(summary),
    '',
    ...waiting,
    `${counted(moves.length, 'move')}${share}: ${copy}.`,
  ]
}

function moveLines(moves: readonly Move[]): string[] {
  const rest = moves.length - SHOWN_MOVES_MAX
  const shown = rest > 0 ? moves.toSorted((a, b) => copiedBytes(b) - copiedBytes(a)).slice(0, SHOWN_MOVES_MAX) : moves
  const lines = table(shown, {
    PARTITION: nameOf,
    FROM: 'from',
    TO: ({ to, directories }) => to.map((id, at) => (directories[at] ? `${id}:${directories[at]}` : id)),
    COPIES: move => (copiesOf(move).length > 0 ? sizeText(copiedBytes(move)) : null),
  })
  return rest > 0 ? [...lines, `and ${rest} more; --dry-run --json lists all`] : lines
}

/** Formats the load before and after the plan: a row per node, and per directory if the node has several. */
function loadLines({ before, after }: Summary): string[] {
  const change = (from: string | number, to: string | number) => (from === to ? `${from}` : `${from} -> ${to}`)
  const rows = before.flatMap(node => {
    const next = after.find(one => one.node === node.node) ?? { replicas: 0, leaders: 0, bytes: 0, directories: [] }
    const disks = node.directories.length > 1 ? node.directories : []
    return [
      { name: `${node.node}`, from: node, to: next, leaders: change(node.leaders, next.leaders) },
      ...disks.map((from, at) => ({ name: `  ${from.path}`, from, to: next.directories[at]!, leaders: null })),
    ]
  })
  return table(rows, {
    NODE: 'name',
    REPLICAS: ({ from, to }) => change(from.replicas, to.replicas),
    LEADERS: 'leaders',
    SIZE: ({ from, to }) => change(sizeText(from.bytes), sizeText(to.bytes)),
  })
}

export function progressText(progress: MoveProgress): string {
  const { doneMoves, totalMoves, runningMoves, copiedBytes: copied, totalBytes, bytesPerSecond, remainingMs } = progress
  const parts = [`${doneMoves} of ${counted(totalMoves, 'move')} done`, `${runningMoves} running`]
  if (totalBytes > 0) parts.push(`${sizeText(copied)} of ${sizeText(totalBytes)}`)
  if (totalBytes > 0 && bytesPerSecond !== null) parts.push(`${sizeText(bytesPerSecond)}/s`)
  if (remainingMs !== null) parts.push(`${durationText(Math.max(remainingMs, 1000))} left`)
  return parts.join(', ')
}

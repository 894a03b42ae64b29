import type { Load, LoadChange, TaskPreview } from '#src/services/console/api/nodes/types.js'
import { type Column, formatBytes, formatCount, formatNumber, Notice, Table } from '../../ui/index.js'
import { partitionName } from '../shared/lists.js'

type Move = TaskPreview['moves'][number]

const MOVE_COLUMNS: readonly Column<Move>[] = [
  { title: 'Partition', cell: partitionName, hasNames: true },
  { title: 'From', cell: row => row.previous.join(', ') },
  {
    title: 'To',
    cell: row => row.replicas.map((id, at) => (row.directories[at] ? `${id} (${row.directories[at]})` : id)).join(', '),
    hasNames: true,
  },
  { title: 'Size', cell: row => formatBytes(row.bytes), isNumeric: true, isOptional: true },
]

/** Shows the load of each broker before and after a plan, and lists the planned moves. */
export function PlanView({ of: preview }: { of: TaskPreview }) {
  const { loads, moves, moveCount, movingCount, copiedBytes, obstacles, shortfalls, takesOver } = preview
  const columns: Column<LoadChange>[] = [
    {
      title: 'Broker',
      cell: ({ broker, directory }) =>
        directory === null ? <span class="nowrap">Broker {broker}</span> : <code>{directory}</code>,
      hasNames: true,
    },
    changeColumn('Replicas', loads, load => load.replicas, formatNumber),
    { ...changeColumn('Leaders', loads, load => load.leaders, formatNumber), isOptional: true },
    changeColumn('Size', loads, load => load.bytes, formatBytes),
  ]
  return (
    <>
      {obstacles.map(text => (
        <Notice key={text} tone="bad">
          {text}
        </Notice>
      ))}
      {shortfalls.length > 0 && <Notice>{shortfalls.join(' ')}</Notice>}
      {takesOver && (
        <Notice>This run replaces an earlier run. If the earlier run is still in progress, it stops.</Notice>
      )}
      {movingCount > 0 && <Notice>The run first waits for {formatCount(movingCount, 'move')} in progress.</Notice>}
      {moveCount === 0 && movingCount === 0 && obstacles.length + shortfalls.length === 0 && (
        <Notice tone="good">No partition needs to move.</Notice>
      )}
      <Table
        label="Before and after"
        prefix="loads"
        pageSize={10}
        rows={loads}
        rowKey={row => `${row.broker} ${row.directory}`}
        columns={columns}
      />
      {moveCount > 0 && (
        <details class="plan-moves">
          <summary>
            The plan changes {formatCount(moveCount, 'partition')} and copies {formatBytes(copiedBytes)}.
          </summary>
          {moves.length < moveCount && (
            <p class="hint">
              The list shows the first {formatNumber(moves.length)} moves. The commands list all with{' '}
              <code>--dry-run --json</code>.
            </p>
          )}
          <Table label="Moves" prefix="moves" pageSize={8} rows={moves} rowKey={partitionName} columns={MOVE_COLUMNS} />
        </details>
      )}
    </>
  )
}

/** Builds a column with the values before and after, each with a bar. All its bars have the same scale. */
function changeColumn(
  title: string,
  loads: readonly LoadChange[],
  read: (load: Load) => number | null,
  format: (value: number) => string,
): Column<LoadChange> {
  const most = Math.max(1, ...loads.flatMap(({ before, after }) => [read(before) ?? 0, read(after) ?? 0]))
  const cell = (row: LoadChange) => {
    const [before, after] = [read(row.before), read(row.after)]
    if (before === null || after === null) return null
    return (
      <div class="change">
        {before !== after && <span class="muted">{format(before)} → </span>}
        <span class="nowrap">{format(after)}</span>
        <div class="bar before" style={{ width: `${(100 * before) / most}%` }} />
        <div class="bar" style={{ width: `${(100 * after) / most}%` }} />
      </div>
    )
  }
  return { title, cell }
}

import type { GroupLags } from '#src/services/console/api/groups/types.js'
import { type Column, formatCount, formatNumber } from '../../ui/index.js'

/** The column with the lag of a group. It also shows, and sorts by, the messages that the lag does not count. */
export const GROUP_LAG: Column<GroupLags> = {
  title: 'Lag',
  isNumeric: true,
  value: ({ lag, lagAtLeast, uncommitted }) => {
    const known = lag ?? lagAtLeast ?? null
    return uncommitted?.messages ? (known ?? 0) + uncommitted.messages : known
  },
  cell: row => <Lag {...row} />,
}

function Lag({ lag, lagAtLeast, uncommitted }: GroupLags) {
  const known = lagAtLeast === undefined ? formatNumber(lag) : `at least ${formatNumber(lagAtLeast)}`
  if (uncommitted === undefined || uncommitted.messages === 0) return <>{known}</>
  const { messages, partitions } = uncommitted
  return (
    <>
      {known}
      <div class="hint warning uncommitted">
        {messages === null ? 'plus the messages' : `plus up to ${formatNumber(messages)}`} in{' '}
        {formatCount(partitions, 'partition')} without a committed offset
      </div>
    </>
  )
}

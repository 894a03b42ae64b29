import type { GroupListing, GroupRow } from '#src/services/console/api/groups/types.js'
import {
  Badge,
  type Column,
  Empty,
  Gaps,
  Loaded,
  links,
  Select,
  Table,
  type Tone,
  url,
  useData,
  useParam,
  visibleName,
} from '../../ui/index.js'
import { GROUP_LAG } from '../shared/group-lag.js'
import { ShortList } from '../shared/short-list.js'

/** The label for the empty group id, with which old clients may commit offsets. */
export const NO_NAME = '(no name)'

/** The badge colours of group states. Unlisted states, which indicate a rebalance, are shown as warnings. */
const TONES: Readonly<Record<string, Tone>> = { Stable: 'good', Empty: 'neutral', Dead: 'neutral' }
const TOPICS_SHOWN_MAX = 5
const TYPES = [{ value: '', label: 'All types' }, 'classic', 'consumer', 'share', 'streams']

const COLUMNS: readonly Column<GroupRow>[] = [
  {
    title: 'Group',
    hasNames: true,
    value: row => row.group,
    cell: row => <a href={links.group(row.group)}>{visibleName(row.group) || NO_NAME}</a>,
  },
  { title: 'State', value: row => row.state, cell: row => <GroupState state={row.state} /> },
  { title: 'Type', value: row => row.type, isOptional: true },
  {
    title: 'Topics',
    hasNames: true,
    value: row => topicsOf(row).join(', '),
    cell: row => <ShortList of={topicsOf(row)} shownMax={TOPICS_SHOWN_MAX} />,
    isOptional: true,
  },
  { title: 'Members', value: row => row.members, isNumeric: true, isOptional: true },
  GROUP_LAG,
]

function topicsOf({ topics, assignedOnly = [] }: GroupRow): string[] {
  return [...topics, ...assignedOnly]
}

export function GroupState({ state }: { state: string }) {
  return <Badge tone={TONES[state] ?? 'warning'}>{state || 'Unknown'}</Badge>
}

/** Lists the groups. With `topic`, lists only the groups that read that topic, and their lag in it. */
export function GroupList({ topic }: { topic?: string }) {
  const listing = useData<GroupListing>(url('/api/groups', { topic }), { pollMs: 3000 })
  const [type, setType] = useParam('type')
  return (
    <Loaded of={listing}>
      {({ groups, gaps }) => (
        <>
          <Gaps gaps={gaps} />
          <Table
            label="Groups"
            filterLabel="Filter groups"
            rows={groups.filter(row => type === '' || row.type === type)}
            rowKey={row => row.group}
            columns={COLUMNS}
            sort="group"
            toolbar={<Select label="Type" hidesLabel options={TYPES} value={type} onChange={setType} />}
            empty={<Empty title="No groups">A group appears when a consumer joins it, if you may describe it.</Empty>}
          />
        </>
      )}
    </Loaded>
  )
}

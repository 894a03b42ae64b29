/** The notices about what a group's lag does not show. */
import type { GroupDetail } from '#src/services/console/api/groups/types.js'
import { formatCount, Notice } from '../../ui/index.js'
import { partitionName } from '../shared/lists.js'
import { ShortList } from '../shared/short-list.js'
import { offsetName } from './lag.js'

const PARTITIONS_NAMED_MAX = 5

export function LagNotices({ group }: { group: GroupDetail }) {
  return (
    <>
      <BeyondEndNotice group={group} />
      <DeletedNotice group={group} />
      <UncommittedNotice group={group} />
      <UnassignedNotice group={group} />
    </>
  )
}

function BeyondEndNotice({ group }: { group: GroupDetail }) {
  const names = group.partitions.filter(({ isBeyondEnd }) => isBeyondEnd).map(partitionName)
  if (names.length === 0) return null
  const title = `${formatCount(names.length, 'committed offset is', 'committed offsets are')} out of range`
  return (
    <Notice tone="warning" title={title}>
      The offset is beyond the end of <ShortList of={names} shownMax={PARTITIONS_NAMED_MAX} />, so a lag of 0 does not
      mean that the group has read everything. <ResetRule /> To choose where it continues, reset the offsets.
    </Notice>
  )
}

function DeletedNotice({ group }: { group: GroupDetail }) {
  const affected = group.partitions.filter(({ deleted }) => deleted !== undefined)
  if (affected.length === 0) return null
  const count = affected.reduce((total, { deleted }) => total + deleted!, 0)
  // "Up to", because some of the deleted offsets may have been transaction markers or compacted messages.
  const title = `Up to ${formatCount(count, 'unread message was', 'unread messages were')} deleted`
  return (
    <Notice tone="warning" title={title}>
      The group's offset is before the start of{' '}
      <ShortList of={affected.map(partitionName)} shownMax={PARTITIONS_NAMED_MAX} />.{' '}
      {group.type !== 'share' && (
        <>
          The lag still counts the deleted messages. <ResetRule />
        </>
      )}
    </Notice>
  )
}

function ResetRule() {
  return (
    <>
      A consumer that starts at this offset follows its <code>auto.offset.reset</code>: it skips to the end (latest),
      goes to the first message (earliest) or fails (none).
    </>
  )
}

function UncommittedNotice({ group }: { group: GroupDetail }) {
  if (group.uncommitted === undefined || group.uncommitted.messages === 0) return null
  const { partitions, messages } = group.uncommitted
  const subject = formatCount(partitions, 'assigned partition has', 'assigned partitions have')
  return (
    <Notice tone="warning" title={`${subject} no ${group.type === 'share' ? 'start' : 'committed'} offset`}>
      <MoreUnread group={group} messages={messages} />
    </Notice>
  )
}

function UnassignedNotice({ group }: { group: GroupDetail }) {
  if (group.unassigned === undefined || group.unassigned.messages === 0) return null
  const { partitions, messages } = group.unassigned
  const subject = `${formatCount(partitions, 'partition')} of the group's topics ${partitions === 1 ? 'has' : 'have'}`
  return (
    <Notice title={`${subject} neither ${offsetName(group)} nor a member`}>
      <MoreUnread group={group} messages={messages} />
    </Notice>
  )
}

function MoreUnread({ group, messages }: { group: GroupDetail; messages: number | null }) {
  const amount = messages === null ? 'more unread messages' : `up to ${formatCount(messages, 'more unread message')}`
  return (
    <>
      The group may have {amount} than its lag shows. Without {offsetName(group)}, a consumer starts where{' '}
      <code>{group.type === 'share' ? 'share.auto.offset.reset' : 'auto.offset.reset'}</code> says.
    </>
  )
}

/** What the pages say when a group's lag alone would mislead. */
import '../fake-browser.js'
import { test } from 'node:test'
import type { GroupDetail } from '#src/services/console/api/groups/types.js'
import type { TopicDetail } from '#src/services/console/api/topics/types.js'
import { GroupList } from '../../../web/views/groups/group-list.js'
import { LagStats } from '../../../web/views/groups/lag.js'
import { LagNotices } from '../../../web/views/groups/notices.js'
import { EmptyDialog } from '../../../web/views/topics/dialogs.js'
import { takeRequest } from '../fake-browser.js'
import { see, show } from '../screen.js'

const group: GroupDetail = {
  group: 'g',
  type: 'classic',
  state: 'Empty',
  lag: 0,
  members: [],
  partitions: [],
  history: [],
  gaps: [],
}

test('the notices explain offsets out of range, deleted messages and partitions without an offset', async () => {
  const partitions = [
    { topic: 't', partition: 0, offset: 5000, end: 100, lag: 0, isBeyondEnd: true },
    { topic: 't', partition: 1, offset: 10, end: 100, lag: 90, deleted: 80 },
  ] as const
  await show(LagNotices, { group: { ...group, partitions, unassigned: { partitions: 2, messages: 200 } } })
  see('1 committed offset is out of range', 'beyond the end of t-0', 'auto.offset.reset')
  see('80 unread messages were deleted', 'before the start of t-1')
  see('neither a committed offset nor a member', 'up to 200 more unread messages')
})

test('the lag of a share group is described without committed offsets', async () => {
  await show(LagStats, { group: { ...group, type: 'share', lag: null, lagAtLeast: 200 }, timeLag: {} as never })
  see('At least 200', 'messages that still need processing', 'No partition that you may see has a start offset.')
})

test('the list shows assigned topics, and the known part of a lag', async () => {
  const row = { ...group, members: 1, lag: null, lagAtLeast: 200, topics: ['a'], assignedOnly: ['b'] }
  await show(GroupList, {})
  await takeRequest().respond({ groups: [row], gaps: [] })
  see('a, b', 'at least 200')
})

test('emptying a topic warns of unread messages that the lag does not count', async () => {
  const detail = { id: 'id', topic: { name: 't' }, groups: [{ lag: 0, mayHaveUnread: true }] }
  await show(EmptyDialog, { detail: detail as unknown as TopicDetail, onClose() {} })
  await takeRequest().respond({ deleted: 200, kept: 0 })
  see('Some groups have not read all of these messages')
})

/** Groups of types that are not served here. Only the keys of their records are kept, to reserve and delete them. */
import { ErrorCode } from '#protocol/errors.js'
import type { GroupBase, ModernGroupRules, ModernGroupType } from './group-rules.js'
import { dropGroup } from './group-table.js'
import type { TableContent } from './record-table.js'

type Content = TableContent & { readonly key: Buffer }

interface OtherGroup extends GroupBase {
  readonly type: ModernGroupType
  state: string
  readonly members: Map<string, Content>
  readonly records: Map<string, Content>
}

const MEMBER_TYPES = [5, 10, 19]
/** The record that defines the group is deleted last. */
const REMOVAL_ORDER = [8, 7, 6, 5, 16, 4, 3, 22, 21, 20, 19, 23, 17]

export function otherRules(type: ModernGroupType): ModernGroupRules<OtherGroup, Content> {
  const offsetsError = type === 'share' ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.NONE
  return {
    create: groupId => ({ type, groupId, state: 'Empty', members: new Map(), records: new Map() }),
    replay(tables, group, content) {
      const id = content.key.toString('latin1')
      for (const map of MEMBER_TYPES.includes(Number(content.kind))
        ? [group.records, group.members]
        : [group.records]) {
        if (content.value === null) map.delete(id)
        else map.set(id, content)
      }
      group.state = group.members.size === 0 ? 'Empty' : 'Stable'
      if (group.records.size === 0) dropGroup(tables, group.groupId)
    },
    protocolType: () => type,
    epoch: () => 0,
    member: (_, memberId) => ({ memberId, instanceId: null, clientId: '', clientHost: '', partitions: null }),
    admitCommit(_, group, command) {
      const isAnonymous = command.type !== 'commit' && command.memberId === '' && command.groupInstanceId === null
      const isAllowed = command.generationId < 0 && (isAnonymous || group.state === 'Empty')
      return isAllowed || type === 'share' ? offsetsError : ErrorCode.UNKNOWN_MEMBER_ID
    },
    fetchError: () => ErrorCode.NONE,
    deleteOffsetsError: () => offsetsError,
    isSubscribedTo: group => group.state !== 'Empty',
    retentionStartMs: () => null,
    expires: () => false,
    tombstones: group =>
      [...group.records.values()]
        .sort((a, b) => REMOVAL_ORDER.indexOf(Number(a.kind)) - REMOVAL_ORDER.indexOf(Number(b.kind)))
        .map(content => ({ key: content.key, value: null, content: { ...content, value: null } })),
    onLoaded() {},
    onDisconnected() {},
    clearDeadlines() {},
    bytesOf: () => 0,
  }
}

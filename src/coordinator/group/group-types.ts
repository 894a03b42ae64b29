/** The types of groups, and the rules of each. */
import type { ClassicGroup } from './classic/group.js'
import { classicRules } from './classic/rules.js'
import type { GroupBase, GroupRules, GroupSummary, ModernGroupRules, ModernGroupType } from './group-rules.js'
import { otherRules } from './other-groups.js'
import type { TableContent } from './record-table.js'
import { shareRules } from './share/rules.js'
import { streamsRules } from './streams/rules.js'
import type { TopicView } from './topic-view.js'

export type ModernGroup = GroupBase & { readonly type: ModernGroupType }
export type Group = ClassicGroup | ModernGroup

export function modernRulesOf(type: ModernGroupType): ModernGroupRules<ModernGroup, TableContent> {
  if (type === 'share') return shareRules
  if (type === 'streams') return streamsRules
  return otherRules(type)
}

export function rulesOf(group: Group): GroupRules<Group> {
  return group.type === 'classic' ? classicRules : modernRulesOf(group.type)
}

export function summaryOf(group: Group, topics: TopicView): GroupSummary {
  const rules = rulesOf(group)
  const members = Array.from(group.members.keys(), memberId => rules.member(group, memberId, topics))
  return { type: group.type, groupId: group.groupId, state: group.state, epoch: rules.epoch(group), members }
}

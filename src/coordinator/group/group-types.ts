/** The types of groups, and the rules of each. */
import type { ClassicGroup } from './classic/group.js'
import { classicRules } from './classic/rules.js'
import type { ConsumerGroup } from './consumer/group.js'
import { consumerRules } from './consumer/rules.js'
import type { GroupRules, ModernGroupRules, ModernGroupType } from './group-rules.js'
import type { TableContent } from './record-table.js'
import type { ShareGroup } from './share/group.js'
import { shareRules } from './share/rules.js'
import type { StreamsGroup } from './streams/group.js'
import { streamsRules } from './streams/rules.js'

export type ModernGroup = ConsumerGroup | ShareGroup | StreamsGroup
export type Group = ClassicGroup | ModernGroup

export function modernRulesOf(type: ModernGroupType): ModernGroupRules<ModernGroup, TableContent> {
  if (type === 'share') return shareRules
  if (type === 'streams') return streamsRules
  return consumerRules
}

export function rulesOf(group: Group): GroupRules<Group> {
  return group.type === 'classic' ? classicRules : modernRulesOf(group.type)
}

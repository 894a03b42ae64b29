import { backupNameOf } from './backup-groups.js'
import { mirrorOfGroup } from './mirror-marks.js'

/** Whether the group only holds the mark of a backup or a mirror. It consumes nothing, so it has no consumer lag. */
export function isToolGroup(group: string): boolean {
  return backupNameOf(group) !== null || mirrorOfGroup(group) !== null
}

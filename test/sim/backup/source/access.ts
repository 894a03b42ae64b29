import type { SeededRandom } from '../../../support/random.js'
import type { Habit } from './habits.js'

const TOPICS = ['archive', 'events', 'table', 'jobs', 'scratch', 'app-changelog', 'app-repartition']
const INTERNAL_TOPICS = ['__consumer_offsets', '__share_group_state']
const GROUPS = ['app', 'old-readers', 'readers', 'workers', 'future-workers', 'trial', 'ottla-backup.model']

/** The resources that the source's ACLs make visible to the principal that backups and mirrors authenticate as. */
export interface Access {
  /** The topics and groups that the principal may describe. Null stands for a wildcard ACL. */
  readonly topics: readonly string[] | null
  readonly groups: readonly string[] | null
  /**
   * Whether the principal has Describe on the cluster, which reveals the ACLs and the names of all groups. Null if the
   * source has no authorizer.
   */
  readonly describesCluster: boolean | null
}

export const FULL_ACCESS: Access = { topics: null, groups: null, describesCluster: null }

/**
 * Chooses the principal's permissions at random. Some principals get wildcard ACLs: nothing is hidden from them, so a
 * report of hidden topics or groups would be a false alarm.
 */
export function drawAccess(habits: ReadonlySet<Habit>, random: SeededRandom): Access {
  if (!habits.has('hidden-topics') && !habits.has('hidden-groups')) return FULL_ACCESS
  const allBut = (names: readonly string[], hidden: readonly string[]) => names.filter(name => !hidden.includes(name))
  const topics = allBut([...TOPICS, ...INTERNAL_TOPICS], random.pick([['archive'], ['jobs', 'scratch'], ['table']]))
  const groups = allBut(GROUPS, random.pick([GROUPS, GROUPS, ['readers'], ['old-readers', 'workers']]))
  const hasWildcards = random.below(5) === 0
  return {
    topics: habits.has('hidden-topics') && !hasWildcards ? topics : null,
    groups: habits.has('hidden-groups') && !hasWildcards ? groups : null,
    describesCluster: random.below(3) === 0,
  }
}

import type { SeededRandom } from '../../../support/random.js'
import type { Habit } from './habits.js'

const TOPICS = ['archive', 'events', 'table', 'jobs', 'scratch', 'app-changelog', 'app-repartition']
const INTERNAL_TOPICS = ['__consumer_offsets', '__share_group_state']
const GROUPS = ['app', 'old-readers', 'readers', 'workers', 'future-workers', 'trial', 'ottla-backup.model']

/** What the ACLs of the source let the user of backups and mirrors describe. */
export interface Access {
  /** The names that have an ACL. Null stands for the wildcard. */
  readonly topics: readonly string[] | null
  readonly groups: readonly string[] | null
  /** Describe on the cluster shows the ACLs, and the names of all groups. Null if the source has no authorizer. */
  readonly describesCluster: boolean | null
}

export const FULL_ACCESS: Access = { topics: null, groups: null, describesCluster: null }

/** Some restricted users have wildcards, so that nothing is hidden from them and no problem may say so. */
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

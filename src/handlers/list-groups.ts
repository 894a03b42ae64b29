import { ListGroups } from '#protocol/messages/list-groups.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { handler } from '../request/handler.js'

/**
 * ListGroups 0-5.
 * Behaviour: lists the groups that this broker coordinates. COORDINATOR_LOAD_IN_PROGRESS until all of them are loaded.
 *            Filters ignore case; an unknown state or type matches nothing.
 * Needs:     DESCRIBE on the cluster; otherwise lists only groups with DESCRIBE.
 * Versions:  1 throttle time, 3 flexible, 4 states in filter and response (KIP-518), 5 types (KIP-848).
 */
export const listGroups = handler(
  ListGroups,
  async ({ groups }: { readonly groups: GroupCoordinator }, request, _context, permissions) => {
    const listed = await groups.list({
      states: new Set(request.statesFilter.map(state => state.toLowerCase().trim())),
      types: new Set(request.typesFilter.map(type => type.toLowerCase())),
    })
    if (permissions.allowsQuietly('DESCRIBE', 'CLUSTER')) return listed
    const visible = listed.groups.filter(({ groupId }) => permissions.allowsQuietly('DESCRIBE', 'GROUP', groupId))
    return { ...listed, groups: visible }
  },
)

import { moveLeaders } from '../mixed/leaders.js'
import { membersContinue, replaceMembers, startGroups } from './all-groups.js'
import type { Part, PartContext } from './part.js'
import { OFFSETS, SHARE_STATE } from './requests.js'
import { BACKLOG, ShareBacklog } from './share-backlog.js'

const [KAFKA, OTTLA, OTHER_OTTLA] = [1, 2, 3]

/**
 * The nodes of the group coordinators, the share coordinators and the leaders. All eight combinations of kinds occur.
 * The leader changes each time, so that it has to read the state from the share coordinator.
 */
const PLACEMENTS = [
  [KAFKA, KAFKA, OTTLA],
  [KAFKA, OTTLA, KAFKA],
  [KAFKA, OTTLA, OTHER_OTTLA],
  [OTTLA, KAFKA, KAFKA],
  [OTTLA, KAFKA, OTTLA],
  [OTTLA, OTHER_OTTLA, KAFKA],
  [OTTLA, OTHER_OTTLA, OTTLA],
  [KAFKA, KAFKA, KAFKA],
] as const

export const mixedPart: Part = {
  name: 'mixed',
  about: 'group coordinators, share coordinators and leaders move between Kafka and Ottla',
  nodes: ['kafka', 'ottla', 'ottla'],
  partitions: 3,
  run,
}

async function run(context: PartContext): Promise<void> {
  const { cluster, clients, step } = context
  const backlog = await ShareBacklog.create(cluster)
  await step('groups of all types read', () => startGroups(context))
  for (const [index, placement] of PLACEMENTS.entries()) {
    const [groups, state, records] = placement
    const leaders = { [OFFSETS]: groups, [SHARE_STATE]: state, [BACKLOG]: records, [clients.topic]: records }
    const names = placement.map(id => cluster.node(id).name)
    await step(`groups on ${names[0]}, share state on ${names[1]}, records on ${names[2]}`, async () => {
      await membersContinue(context, () => moveLeaders(cluster, Object.keys(leaders), topic => leaders[topic]!))
      await backlog.round()
      await backlog.administer()
      if (groups !== PLACEMENTS[index - 1]?.[0]) await replaceMembers(context)
    })
  }
  await step('every group has read every record', () => clients.drain())
}

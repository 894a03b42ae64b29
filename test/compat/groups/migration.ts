import type { MemberKind } from './clients.js'
import type { Part, PartContext } from './part.js'
import { type GroupType, untilStable } from './requests.js'

const SIZE = 10
/** There is one group for each way in which classic members rebalance. It is also the group's id. */
const GROUPS = ['eager', 'cooperative'] as const

export const migrationPart: Part = {
  name: 'migration',
  about: 'ten consumers move to the consumer protocol and back, one by one, under load',
  nodes: ['ottla'],
  partitions: 12,
  run,
}

async function run({ cluster, clients, step }: PartContext): Promise<void> {
  const settled = async (type: GroupType) => {
    await Promise.all(GROUPS.map(group => untilStable(cluster, group, type, SIZE)))
    await clients.untilAllRead()
  }
  const replaceOldest = async (group: string, kind: MemberKind) => {
    await clients.stop(clients.members(group)[0]!.name)
    clients.join(group, kind)
  }
  await step('ten eager and ten cooperative members form classic groups', async () => {
    for (const group of GROUPS) for (let count = 0; count < SIZE; count++) clients.join(group, group)
    await settled('classic')
  })
  await step('the groups are consumer groups from the first new member on', async () => {
    for (let count = 1; count <= SIZE; count++) {
      await Promise.all(GROUPS.map(group => replaceOldest(group, 'consumer')))
      await settled('consumer')
    }
  })
  await step('the groups are classic again when the last new member has left', async () => {
    for (let count = 1; count <= SIZE; count++) {
      await Promise.all(GROUPS.map(group => replaceOldest(group, group)))
      await settled(count < SIZE ? 'consumer' : 'classic')
    }
  })
  await step('both groups have read every record', () => clients.drain())
}

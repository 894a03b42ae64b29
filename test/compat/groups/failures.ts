import { moveLeaders } from '../mixed/leaders.js'
import { membersContinue, startGroups } from './all-groups.js'
import type { Part, PartContext } from './part.js'
import { OFFSETS, SHARE_STATE } from './requests.js'
import { BACKLOG, ShareBacklog } from './share-backlog.js'

export const failuresPart: Part = {
  name: 'failures',
  about: 'groups of all types and share state survive the loss of each of three nodes',
  nodes: ['ottla', 'ottla', 'ottla'],
  partitions: 3,
  run,
}

async function run(context: PartContext): Promise<void> {
  const { cluster, clients, step } = context
  const topics = [clients.topic, BACKLOG, OFFSETS, SHARE_STATE]
  const backlog = await ShareBacklog.create(cluster)
  await step('groups of all types read', () => startGroups(context))
  for (const node of cluster.nodes) {
    await step(`node ${node.id} leads and coordinates everything`, async () => {
      await moveLeaders(cluster, topics, () => node.id)
      await backlog.round()
    })
    await step(`members continue after kill -9 of node ${node.id}`, () =>
      membersContinue(context, async () => {
        await node.kill()
        await cluster.untilInSync(topics, 2)
      }),
    )
    await step(`share state is exact without node ${node.id}`, () => backlog.round())
    await node.start()
    await cluster.untilInSync(topics, 3)
  }
  await step('every group has read every record', () => clients.drain())
}

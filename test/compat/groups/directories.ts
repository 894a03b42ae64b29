import { membersContinue, replaceMembers, startGroups } from './all-groups.js'
import type { Part, PartContext } from './part.js'
import { BACKLOG, ShareBacklog } from './share-backlog.js'

export const directoriesPart: Part = {
  name: 'directories',
  about: 'Kafka and Ottla take turns on one directory while members of all group types run',
  nodes: ['kafka'],
  partitions: 3,
  run,
}

async function run(context: PartContext): Promise<void> {
  const { cluster, clients, tested, step } = context
  const node = cluster.node(1)
  const backlog = await ShareBacklog.create(cluster)
  await step('Kafka writes groups of all types', async () => {
    await startGroups(context)
    await backlog.round()
  })
  for (const [name, end, kind] of [
    ['Ottla after a clean stop of Kafka', 'stop', tested],
    ['Kafka after kill -9 of Ottla', 'kill', 'kafka'],
    ['Ottla after kill -9 of Kafka', 'kill', tested],
  ] as const) {
    await step(`${name}: members continue`, () =>
      membersContinue(context, async () => {
        await node[end]()
        await node.startAs(kind)
        await cluster.untilInSync([BACKLOG], 1)
      }),
    )
    await step(`${name}: share state is exact`, () => backlog.round())
    await step(`${name}: members leave and join`, () => replaceMembers(context))
  }
  await step('every group has read every record', () => clients.drain())
}

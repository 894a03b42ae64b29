import { existsSync, renameSync } from 'node:fs'
import type { Operator } from './operator.js'
import { procedure } from './procedure.js'
import { launchVoters, startCluster } from './situations.js'

async function mountVolume(operator: Operator, id: number): Promise<void> {
  const { data } = operator.site.node(id)
  if (!existsSync(`${data}.volume`)) return
  await operator.destroy(id)
  renameSync(`${data}.volume`, data)
}

export const otherHistoryProcedure = procedure({
  name: 'volumes that were not mounted',
  sections: ['quorum.md: Another history'],
  async prepare(operator: Operator) {
    const { site } = await startCluster(operator)
    await site.stop()
    for (const { data } of [site.node(1), site.node(2)]) renameSync(data, `${data}.volume`)
    await site.start(1, 2)
    return operator
  },
  steps: {
    'stop and mount 1': operator => mountVolume(operator, 1),
    'stop and mount 2': operator => mountVolume(operator, 2),
    'start all': operator => operator.start(3, 1, 2),
  },
  mistakes: [{ leftOut: 'stop and mount 2' }, { swapped: ['stop and mount 1', 'start all'] }],
  async resume(operator) {
    for (const id of [1, 2]) await mountVolume(operator, id)
    launchVoters(operator)
  },
})

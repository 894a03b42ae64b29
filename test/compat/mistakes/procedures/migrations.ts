/** The procedures that replace Apache Kafka. */

import { run } from '../../../harness/process.js'
import { installPrograms } from '../../mixed/programs.js'
import { backupFolder, restore, restoreAgain } from './disasters.js'
import { type Operator, Refusal } from './operator.js'
import { type Procedure, procedure } from './procedure.js'
import { checkStop, installFourth, launchVoters, startCluster, VOTERS } from './situations.js'

const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qg'
/** The node that stands for the hosted cluster. A backup uses only the protocol, so it is one of Ottla. */
const HOSTED = 4

function backUpHosted(operator: Operator): Promise<string> {
  return operator.ottla(`backup -b ${operator.site.node(HOSTED).address}`, backupFolder(operator))
}

async function readEnds(operator: Operator, id: number): Promise<string> {
  const [topic] = JSON.parse(await operator.ottla(`topics describe orders --json -b ${operator.site.node(id).address}`))
  return topic.partitions.map(({ end }: { end: number | null }) => String(end)).join()
}

export const migrationProcedures: readonly Procedure[] = [
  procedure({
    name: 'move the last node from Kafka',
    sections: ['operations.md: Migrate from Kafka in place'],
    async prepare(operator: Operator) {
      const programs = await installPrograms()
      await startCluster(operator, async site => {
        site.node(3).kind = 'kafka'
        site.node(3).launchWith({ programs })
        await site.node(3).format(CLUSTER_ID)
        for (const id of [1, 2]) await operator.ottla(`format --cluster-id ${CLUSTER_ID}`, site.node(id).file)
      })
      await operator.createSolo(3)
      return operator
    },
    steps: {
      check: operator => checkStop(operator, 3, '--accept-downtime'),
      'stop Kafka': ({ site }) => site.stop(3),
      'start Ottla': async operator => {
        const node = operator.site.node(3)
        node.kind = 'ottla'
        if (!node.isRunning) return operator.start(3)
        const second = await run(process.execPath, [node.script, 'start', node.file], {
          timeoutMs: operator.patienceMs,
        })
        if (!second.timedOut) throw new Refusal(second.stderr + second.stdout)
      },
    },
    mistakes: [{ leftOut: 'stop Kafka' }, { swapped: ['check', 'stop Kafka'] }],
    async resume(operator) {
      await operator.site.stop(3)
      operator.site.node(3).kind = 'ottla'
      await operator.start(3)
    },
  }),

  procedure({
    name: 'move from a hosted Kafka',
    sections: ['move-from-kafka.md: Migrate with a backup'],
    async prepare(operator: Operator) {
      await operator.site.install(3, { 'offsets.topic.num.partitions': '3' })
      const hosted = await installFourth(operator.site, 'broker,controller', {
        'offsets.topic.replication.factor': '1',
      })
      hosted.properties['controller.quorum.voters'] = `${HOSTED}@${hosted.controllerAddress}`
      operator.clientNodes = [HOSTED]
      await operator.start(HOSTED)
      await operator.ledger.create('orders', 3, 1)
      return operator
    },
    steps: {
      'first backup': backUpHosted,
      'stop the clients': operator => {
        operator.areClientsRunning = false
      },
      'last backup': backUpHosted,
      restore: operator => restore(operator, VOTERS),
      'start the nodes': operator => operator.start(...VOTERS),
      'compare the ends': async operator => {
        await operator.waitFor('all leaders', async () => !(await readEnds(operator, 1)).includes('null'))
        const [restored, hosted] = [await readEnds(operator, 1), await readEnds(operator, HOSTED)]
        if (restored !== hosted) throw new Refusal(`the partitions end at ${restored} instead of ${hosted}`)
      },
      'move the clients': operator => {
        operator.clientNodes = VOTERS
        operator.areClientsRunning = true
      },
    },
    mistakes: [{ leftOut: 'last backup' }, { swapped: ['stop the clients', 'last backup'] }],
    async resume(operator) {
      if (operator.clientNodes === VOTERS) return launchVoters(operator)
      await backUpHosted(operator)
      await restoreAgain(operator)
      operator.clientNodes = VOTERS
    },
  }),
]

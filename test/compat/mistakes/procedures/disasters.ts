/** The procedures that bring a cluster on machines back after the loss of most disks. */
import { cpSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import type { IsStated } from './ledger.js'
import { type Operator, statedByElection } from './operator.js'
import { type Procedure, procedure } from './procedure.js'
import {
  electUnclean,
  installFourth,
  launchVoters,
  recoverLostQuorum,
  recoverOnFirst,
  startCluster,
  VOTERS,
} from './situations.js'

export const backupFolder = ({ site }: Operator) => join(site.folder, 'backups')
const metadataCopy = ({ site }: Operator) => join(site.folder, 'best-metadata')

export async function restore(operator: Operator, ids: readonly number[], label = 'first'): Promise<void> {
  for (const { file } of ids.map(id => operator.site.node(id))) {
    await operator.ottla(`restore --brokers 1,2,3 --label ${label}`, backupFolder(operator), '--config', file)
  }
}

/** Begins again with empty disks. */
export async function restoreAgain(operator: Operator): Promise<void> {
  await operator.destroy(...VOTERS)
  await restore(operator, VOTERS, 'second')
  await operator.start(...VOTERS)
}

export const disasterProcedures: readonly Procedure[] = [
  procedure({
    name: 'a lost quorum',
    sections: ['operations.md: A lost quorum'],
    async prepare(operator: Operator) {
      await startCluster(operator)
      await operator.destroy(2, 3)
      return operator
    },
    steps: {
      stop: ({ site }) => site.stop(1),
      recover: operator => recoverOnFirst(operator),
      'start the survivor': operator => operator.start(1),
      elect: electUnclean,
      'start the replacements': operator => operator.start(2, 3),
      'add voter 2': operator => operator.confirm('cluster add-voter 2'),
      'add voter 3': operator => operator.confirm('cluster add-voter 3'),
    },
    mistakes: [
      { leftOut: 'recover' },
      { swapped: ['start the survivor', 'start the replacements'] },
      { swapped: ['elect', 'start the replacements'] },
    ],
    resume: launchVoters,
    lastResort: operator => recoverLostQuorum(operator),
  }),

  procedure({
    name: 'a lost quorum whose best metadata is on a broker',
    sections: ['quorum.md: A lost quorum'],
    async prepare(operator: Operator) {
      await startCluster(operator, site => installFourth(site, 'broker'))
      await operator.site.stop(1)
      // Node 1 misses this topic, so some of its partitions have records only on the lost nodes.
      const isStated: IsStated = (questions, partition, offset) =>
        statedByElection('late')(questions, partition, offset) ||
        (/; 1 topic\n/.test(questions) && /Records are lost if their topic is newer/.test(questions))
      await operator.ledger.create('late', 3, 3, isStated)
      await operator.destroy(2, 3)
      return operator
    },
    steps: {
      'stop the broker': ({ site }) => site.kill(4),
      'copy its metadata': operator => {
        for (const name of ['meta.properties', '__cluster_metadata-0']) {
          cpSync(join(operator.site.node(4).data, name), join(metadataCopy(operator), name), { recursive: true })
        }
      },
      recover: operator =>
        recoverOnFirst(operator, ...(existsSync(metadataCopy(operator)) ? ['--from', metadataCopy(operator)] : [])),
      'start the controller': operator => operator.start(1),
      'start the broker': operator => operator.start(4),
      elect: electUnclean,
      'start the replacements': operator => operator.start(2, 3),
    },
    mistakes: [
      { leftOut: 'stop the broker' },
      { leftOut: 'copy its metadata' },
      { swapped: ['start the broker', 'elect'] },
    ],
    resume: operator => operator.launch(1, 4),
    async lastResort(operator) {
      const { site } = operator
      if (!operator.questions.includes('the only voter'))
        return recoverLostQuorum(operator, '--from', site.node(4).data)
      await site.kill(4)
      await operator.confirm('recover-quorum --follow', site.node(4).file)
      await operator.start(4)
      await electUnclean(operator)
    },
  }),

  procedure({
    name: 'a lost cluster',
    sections: ['operations.md: A lost cluster'],
    async prepare(operator: Operator) {
      await startCluster(operator)
      await operator.ottla('backup', backupFolder(operator))
      await operator.destroy(2, 3)
      operator.areClientsRunning = false
      return operator
    },
    steps: {
      'stop the last node': ({ site }) => site.kill(1),
      'move its directory away': operator => operator.removeDisk(operator.site.node(1).data),
      'restore 1': operator => restore(operator, [1]),
      'restore 2': operator => restore(operator, [2]),
      'restore 3': operator => restore(operator, [3]),
      'start the nodes': operator => operator.start(...VOTERS),
      'start the clients': operator => {
        operator.areClientsRunning = true
      },
      'take the backups over': operator => operator.ottla('backup --take-over', backupFolder(operator)),
    },
    mistakes: [{ leftOut: 'restore 1' }, { swapped: ['restore 2', 'start the nodes'] }],
    resume: launchVoters,
    lastResort: restoreAgain,
  }),
]

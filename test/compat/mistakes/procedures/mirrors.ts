/** The guides that use a mirror, with the commands of their pages. A mirror's source is any Kafka, so here it is Ottla. */
import assert from 'node:assert/strict'
import { backupFolder } from './disasters.js'
import { Guide } from './guide.js'
import { type Operator, Refusal } from './operator.js'
import { type Procedure, procedure } from './procedure.js'

/** Each of these nodes is a cluster. The clients begin on the first. */
const FIRST = 1
const SECOND = 2
const LOST = 'never-mirrored'

async function startClusters(operator: Operator, page: string): Promise<Guide> {
  const { site } = operator
  await site.install(2, {
    'default.replication.factor': '1',
    'min.insync.replicas': '1',
    'offsets.topic.replication.factor': '1',
    'offsets.topic.num.partitions': '3',
  })
  for (const node of site.nodes) node.properties['controller.quorum.voters'] = `${node.id}@${node.controllerAddress}`
  await site.start()
  operator.clientNodes = [FIRST]
  await operator.ledger.create('orders', 3, 1)
  const [first, second] = [site.node(FIRST).address, site.node(SECOND).address]
  await operator.ottla(`consume orders --group billing --commit -b ${first}`)
  return new Guide(operator, page, {
    OLD: first,
    NEW: second,
    MAIN: first,
    STANDBY: second,
    SAVED: backupFolder(operator),
  })
}

function stopClients({ operator }: Guide): void {
  operator.areClientsRunning = false
}

/** The clients can write there, and the group continues after the first write, which is all that it has read. */
async function moveClients({ operator }: Guide, node: number): Promise<void> {
  const previous = operator.clientNodes
  operator.clientNodes = [node]
  if (!(await operator.ledger.write('orders', `${operator.patienceMs}ms`))) {
    operator.clientNodes = previous
    throw new Refusal('the producers are refused')
  }
  operator.areClientsRunning = true
  const { stdout } = await operator.runClient('groups describe billing --json')
  assert.deepEqual(stdout.match(/(?<="offset": ?)\d+/g), ['20', '20', '20'])
}

/** Loses the main cluster with one record that the standby lacks, fails over, and starts the main cluster again. */
async function failOver(operator: Operator): Promise<Guide> {
  const { site } = operator
  const guide = await startClusters(operator, 'standby.md')
  guide.launch('set-it-up')
  await guide.waitFor(/following/, 'watch-it')
  await operator.waitFor('a healthy standby', async () =>
    /^ok +mirrors and restores +mirror default \(1 topic, following\)$/m.test(
      await operator.ottla(`doctor ${site.node(SECOND).address}`),
    ),
  )
  await site.kill(site.nodes.at(-1)!.id)
  assert.equal((await operator.runClient('produce orders', `${LOST}\n`)).code, 0)
  await site.kill(FIRST)
  assert.match(await operator.ottla(`mirror promote --dry-run -b ${site.node(SECOND).address}`), /may be missing/)
  await assert.rejects(guide.confirm('failover'), /the topics are writable, but something may be missing/)
  await moveClients(guide, SECOND)
  await operator.start(FIRST)
  return guide
}

export const mirrorProcedures: readonly Procedure[] = [
  procedure({
    name: 'move with a mirror',
    sections: ['Copy the cluster', 'Switch the clients', 'Give up, or start over'].map(
      title => `move-from-kafka.md: ${title}`,
    ),
    runsAsWritten: true,
    prepare: operator => startClusters(operator, 'move-from-kafka.md'),
    steps: {
      mirror: guide => guide.launch('copy-the-cluster'),
      wait: guide => guide.waitFor(/following/, 'copy-the-cluster', 1),
      verify: guide => guide.read('copy-the-cluster', 2),
      'stop the clients': stopClients,
      promote: guide => guide.confirm('switch-the-clients'),
      'compare the ends': async guide => {
        const tables = await guide.read('switch-the-clients', 1)
        const [old, moved] = tables.map(table => table.match(/\d+(?= +ok$)/gm)!.join())
        if (old !== moved) throw new Refusal(`the partitions end at ${moved} instead of ${old}`)
      },
      'move the clients': guide => moveClients(guide, SECOND),
    },
    mistakes: [{ leftOut: 'promote' }, { swapped: ['stop the clients', 'promote'] }],
    async resume(guide) {
      const { clientNodes, site } = guide.operator
      const mirror = site.nodes.find(({ command }) => command !== null)
      if (clientNodes!.includes(SECOND) || mirror === undefined) return
      await site.stop(mirror.id)
      await guide.confirm('give-up-or-start-over')
    },
  }),

  procedure({
    name: 'fail over to a mirror and go back',
    sections: ['standby.md: Failover', 'standby.md: Failback', 'standby.md: Recover what the failover lost'],
    runsAsWritten: true,
    prepare: failOver,
    steps: {
      'save and delete the topics': guide => guide.confirm('failback'),
      'mirror back': guide => guide.launch('failback', 1),
      wait: guide => guide.waitFor(/following/, 'failback', 2),
      'switch the clients': async guide => {
        await guide.confirm('failback', 3)
        await moveClients(guide, FIRST)
      },
      'empty the standby': guide => guide.confirm('failback', 4),
      'mirror again': async guide => {
        guide.launch('set-it-up')
        await guide.waitFor(/following/, 'watch-it')
      },
      'recover the lost record': async guide => {
        await guide.confirm('recover-what-the-failover-lost')
        const hasLost = async (topic: string) =>
          (await guide.operator.runClient(`consume ${topic}`)).stdout.includes(LOST)
        assert.deepEqual([await hasLost('orders'), await hasLost('orders-before-failover')], [false, true])
      },
    },
    mistakes: [{ leftOut: 'save and delete the topics' }, { swapped: ['switch the clients', 'empty the standby'] }],
    resume: () => {},
  }),
]

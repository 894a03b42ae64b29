import { check, type SuiteContext } from '../../harness/checks.js'
import { checkUncleanElection } from '../../src/cli/admin/elections/unclean-case.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { NodeGroup } from '../node-group.js'

/** The controller and the broker that must be elected are Kafka's. The other two are Ottla's, which start faster. */
export async function checkElectionOnKafka(context: SuiteContext): Promise<void> {
  await check(context, 'an unclean election states its loss, and takes the longest log', async () => {
    const nodes = [
      { id: 1, kind: 'kafka', roles: 'broker,controller' },
      { id: 2, kind: 'ottla', roles: 'broker' },
      { id: 3, kind: 'kafka', roles: 'broker' },
      { id: 4, kind: 'ottla', roles: 'broker' },
    ] as const
    const options = [
      'offsets.topic.replication.factor=1',
      'broker.heartbeat.interval.ms=500',
      'broker.session.timeout.ms=4000',
      'auto.leader.rebalance.enable=false',
    ]
    const plan = { name: 'unclean', listeners: { PLAINTEXT: 'PLAINTEXT' }, nodes, options } as const
    await using group = await NodeGroup.start(plan, [1])
    const bootstrapServers = group.address('PLAINTEXT', 1)
    const { ok } = commandsFor({ bootstrapServers })
    // The topic of the groups is created while only node 1 runs.
    await ok('topics create first')
    await ok('groups reset-offsets first --topic first --to 0 --yes')
    const ids = [2, 3, 4] as const
    await Promise.all(ids.map(id => group.node(id).start()))
    await checkUncleanElection({
      bootstrapServers,
      ids,
      stop: id => group.node(id).kill(),
      start: id => group.node(id).start(),
    })
  })
}

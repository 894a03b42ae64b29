/** The doctor finds a problem, and the commands that it names remove it. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { claimValue } from '#src/planner/throttles.js'
import { voterFindings } from '#src/tools/doctor/quorum.js'
import { run } from '../../../harness/process.js'
import { hangTransaction, UNVERIFIED } from '../../../support/hanging-transaction.js'
import { startBrokerFor, startClusterFor } from '../../../support/system/started-nodes.js'
import { eventually } from '../../../support/wait.js'
import { expectParses } from '../../cli/admin/dry-program.js'
import { commandsFor } from '../../cli/admin/run.js'
import { createTopic, diagnose, expectFindings } from '../../cli/doctor/setups.js'

async function expectRepaired(address: string, expected: string, problem: RegExp): Promise<void> {
  const finding = await eventually(async () => expectFindings(await diagnose(address), expected))
  assert.match(finding.problem, problem)
  const { ok } = commandsFor({ bootstrapServers: address })
  for (const command of finding.commands!) await ok(`${command.replace('ottla ', '')} --yes`)
  await eventually(async () => expectFindings(await diagnose(address)))
}

test('an empty node, unless it is cordoned, and a cordoned one that is not empty', async context => {
  const kafka = await startClusterFor(context, { brokers: 1 })
  const address = kafka.brokers[0]!
  const { ok } = commandsFor({ bootstrapServers: address })
  await ok('topics create orders -p 8')
  await kafka.addNode()
  await ok('cluster drain 2 --yes')
  await eventually(async () => expectFindings(await diagnose(address)))
  await ok('cluster uncordon 2 --yes')
  await expectRepaired(address, 'warning unbalanced', /node 2 has 0 replicas instead of 4/)
  await ok('configs set --broker 2 cordoned.log.dirs=*')
  await expectRepaired(address, 'warning unfinished-drain', /not empty: node 2/)
})

test('a node that is gone, and a topic with too few replicas', async context => {
  const kafka = await startClusterFor(context, { brokers: 1 })
  const address = kafka.brokers[0]!
  const [, , gone] = [await kafka.addNode(), await kafka.addNode(), await kafka.addNode()]
  await gone.stop()
  await expectRepaired(address, 'warning broker-down', /^Node 4 /)
  await createTopic(address, 'strict', [1, 2], 2)
  await expectRepaired(address, 'warning min-isr', /strict/)
})

test('a node that is down leaves a way to write, and a way to elect a stale replica', async context => {
  const kafka = await startClusterFor(context, { brokers: 1 })
  const address = kafka.brokers[0]!
  const [second, third] = [await kafka.addNode(), await kafka.addNode()]
  await createTopic(address, 'strict', [1, 3], 2)
  await createTopic(address, 'stale', [2, 3])
  await second.stop()
  await kafka.produce('stale', ['only on node 3'])
  await third.stop()
  await second.start()
  const { steps } = await eventually(async () => {
    const [cause] = (await diagnose(address)).causes
    assert.match(cause!.problem, /^Node 3 /)
    return cause!
  })
  const commands = steps.flatMap(({ commands = [] }) => commands)
  assert.deepEqual(commands, [
    'ottla cluster elect-leaders --unclean --dry-run',
    'ottla configs set --topic strict min.insync.replicas=1',
  ])
  for (const command of commands) await commandsFor({ bootstrapServers: address }).ok(command.replace('ottla ', ''))
  await kafka.produce('strict', ['one copy'])
})

test("the throttles of a command and of Kafka's tool, but not one for all replicas", async context => {
  const { bootstrapServers } = await startBrokerFor(context, { topics: ['moved', 'limited'] })
  const { ok } = commandsFor({ bootstrapServers })
  await ok(`configs set --cluster replica.alter.log.dirs.io.max.bytes.per.second=${claimValue(1)}`)
  await expectRepaired(bootstrapServers, 'warning leftover-throttle', /A command/)
  await ok('configs set --broker 1 leader.replication.throttled.rate=1000000')
  await ok('configs set --topic limited leader.replication.throttled.replicas=*')
  await ok('configs set --topic moved leader.replication.throttled.replicas=0:1')
  await expectRepaired(bootstrapServers, 'warning leftover-throttle', /^Replicas of moved are/)
})

test('a hanging transaction, with a command that names the examined cluster', async context => {
  const { bootstrapServers } = await startBrokerFor(context, { options: UNVERIFIED, topics: ['orders'] })
  await hangTransaction(bootstrapServers, 'late', 'orders')
  const { stdout } = await run(process.execPath, ['dist/bundle/main.cjs', 'doctor', bootstrapServers])
  const command = `ottla transactions abort --topic orders --partition 0 --start-offset 2 -b ${bootstrapServers}`
  assert.ok(stdout.includes(`\n    ${command}\n`), stdout)
  await expectRepaired(bootstrapServers, 'error hanging-transaction', /orders-0 at offset 2/)
})

test('a voter whose disk was replaced, but not one whose old disk is still listed', () => {
  const now = 1e12
  const replica = (replicaId: number, replicaDirectoryId: string, agoMs: number) => {
    const time = now - agoMs
    return { replicaId, replicaDirectoryId, logEndOffset: 0, lastFetchTimestamp: time, lastCaughtUpTimestamp: time }
  }
  const voters = [replica(1, 'a', 0), replica(2, 'old', 60_000), replica(3, 'new', 100)]
  const observers = [replica(2, 'new', 100), replica(3, 'old', 5000), replica(4, 'b', 100)]
  const findings = [...voterFindings({ leaderId: 1, leaderTime: now, aheadMs: 0, voters, observers })]
  assert.deepEqual(
    findings.map(({ id, commands }) => [id, commands]),
    [['voter-replaced', ['ottla cluster add-voter 2']]],
  )
  findings[0]!.commands!.forEach(expectParses)
})

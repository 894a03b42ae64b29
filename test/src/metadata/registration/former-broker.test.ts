/** Whole nodes that change their roles, with no setting for replicas. */

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { type Broker, createBroker } from '#src/broker/create-broker.js'
import { format } from '#src/metadata/format/bootstrap.js'
import { buildFormatOptions } from '#src/metadata/format/node-format.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { freePort } from '../../../harness/ports.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { eventually, waitFor } from '../../../support/wait.js'
import { commandsFor, numbered } from '../../cli/admin/run.js'
import { diagnose } from '../../cli/doctor/setups.js'
import { started } from '../../config/recorded.js'
import { CLUSTER_ID } from '../../controller/support.js'

const VOTERS = [1, 2, 3]

/** Starts three combined nodes and broker 4, and then restarts the three as controllers only. */
async function begin(t: TestContext) {
  const directory = makeTemporaryDirectory()
  const port = await freePort(8)
  const nodes = new Map<number, Broker>()
  t.after(() => {
    for (const node of nodes.values()) node.abandon()
    return directory.remove()
  })
  const addressOf = (id: number, role: string) => `127.0.0.1:${port + 2 * (id - 1) + Number(role === 'controller')}`
  const start = (id: number, ...roles: string[]) => {
    const listenerOf = (role: string) => `${role === 'broker' ? 'PLAINTEXT' : 'CONTROLLER'}://${addressOf(id, role)}`
    const config = started({
      'node.id': String(id),
      'process.roles': roles.join(),
      'controller.quorum.voters': VOTERS.map(voter => `${voter}@${addressOf(voter, 'controller')}`).join(),
      'controller.listener.names': 'CONTROLLER',
      listeners: roles.map(listenerOf).join(),
      'log.dirs': `${directory.path}/${id}`,
      'offsets.topic.num.partitions': '2',
    })
    const ports = { ...embeddedPorts(true), isDataTemporary: true, logger: keepingLogger() }
    const choices = { clusterId: CLUSTER_ID, quorum: { kind: 'static' }, ignoreFormatted: true } as const
    const formatPorts = { disk: ports.disk, wallTime: ports.clock.wallTime, uuid: ports.random.uuid }
    format(buildFormatOptions(config, choices), formatPorts)
    nodes.set(id, createBroker(config, ports))
    return nodes.get(id)!.start()
  }
  const stop = (id: number) => nodes.get(id)!.stop()
  const restart = async (id: number, ...roles: string[]) => {
    const incarnation = () => nodes.get(4)!.parts!.image().cluster.controllers.get(id)?.incarnationId
    await waitFor('the first registration', () => incarnation() !== undefined)
    const before = incarnation()
    await stop(id)
    await start(id, ...roles)
    await waitFor('the new registration', () => incarnation() !== before)
  }

  await Promise.all([...VOTERS.map(id => start(id, 'broker', 'controller')), start(4, 'broker')])
  for (const id of VOTERS) await restart(id, 'controller')
  const address = addressOf(4, 'broker')
  const commands = commandsFor({ bootstrapServers: address })
  const replicasOfNew = async (topic: string): Promise<number[]> => {
    await commands.ok(`topics create ${topic}`)
    return (await commands.json(`topics describe ${topic}`))[0].partitions[0].replicas.toSorted()
  }
  return { address, restart, stop, replicasOfNew, ...commands }
}

test('nodes that have become controllers only get no replicas, but a broker that is down does', async t => {
  const { restart, stop, replicasOfNew, ok } = await begin(t)
  assert.deepEqual(await replicasOfNew('orders'), [4])
  await ok('produce orders', { input: numbered(5) })
  assert.equal(await ok('consume orders --group shop --count 5'), numbered(5))

  await restart(1, 'broker', 'controller')
  await stop(1)
  assert.deepEqual(await replicasOfNew('during-restart'), [1, 4])
})

test('the doctor names a command that removes the former brokers, and leaves their votes', async t => {
  const { address, ok, json } = await begin(t)
  const before = await ok('cluster describe')
  assert.doesNotMatch(before, /all healthy/)
  assert.match(before, /nodes 1, 2 and 3/)

  const command = 'cluster remove 1 2 3 --keep-voter'
  await eventually(async () => {
    const { findings } = await diagnose(address)
    assert.deepEqual(
      findings.flatMap(({ commands }) => commands),
      [`ottla ${command}`],
    )
  })
  await ok(`${command} --yes`)
  assert.match(await ok(command), /Nothing to do/)
  assert.match(await ok('cluster describe'), /all healthy/)
  const voters = (await json('cluster quorum')).filter(({ role }: { role: string }) => role !== 'observer')
  assert.equal(voters.length, 3)
})

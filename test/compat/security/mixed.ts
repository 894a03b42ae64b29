import assert from 'node:assert/strict'
import { check } from '../../harness/checks.js'
import type { NodeGroup } from '../node-group.js'
import type { SecurityContext } from './context.js'
import { underLoad } from './load.js'
import { loginOf } from './login.js'
import { PREFIX, securedPlan, withNodes } from './plan.js'

/** Clusters of Ottla and Apache Kafka with SASL_SSL. While only one broker runs, it forwards all admin requests. */
export async function mixedChecks(context: SecurityContext): Promise<void> {
  const kafkaController = securedPlan('kafka-controller', [
    { kind: 'kafka', id: 1, roles: 'controller' },
    { kind: 'ottla', id: 2, roles: 'broker' },
  ])
  await withNodes(kafkaController, nodes => forwarding(context, nodes, 'Ottla forwards to Kafka'))
  const ottlaController = securedPlan('ottla-controller', [
    { kind: 'ottla', id: 1, roles: 'controller' },
    { kind: 'kafka', id: 2, roles: 'broker' },
    { kind: 'ottla', id: 3, roles: 'broker' },
  ])
  const checks = async (nodes: NodeGroup) => {
    await forwarding(context, nodes, 'Kafka forwards to Ottla')
    await nodes.node(3).start()
    await check(context, 'brokers of both kinds replicate transactions from each other', () =>
      replication(context, nodes),
    )
  }
  await withNodes(ottlaController, checks, [1, 2])
}

async function forwarding(context: SecurityContext, nodes: NodeGroup, direction: string): Promise<void> {
  const { tools } = context
  const [admin, alice, bob] = [loginOf(nodes, 'admin'), loginOf(nodes, 'alice'), loginOf(nodes, 'bob')]
  await tools.allowAlice(admin)
  await check(context, `${direction}: the controller applies the ACLs of the client`, async () => {
    await tools.succeed(alice, `topics --create --topic ${PREFIX}alice`)
    await tools.fail(alice, 'topics --create --topic other', /Authorization failed/)
    await tools.fail(bob, `topics --create --topic ${PREFIX}bob`, /Authorization failed/)
    await tools.untilPrints(admin, 'topics --list', new RegExp(`^${PREFIX}alice\\n$`))
    await tools.untilPrints(bob, 'topics --list', /^\s*$/)
  })
  await check(context, `${direction}: a delegation token belongs to the client and has its permissions`, async () => {
    const token = await tools.createToken(alice)
    await tools.untilPrints(
      admin,
      'delegation-tokens --describe --owner-principal User:alice',
      /User:alice\s+User:alice/,
    )
    await tools.succeed(token, `topics --create --topic ${PREFIX}token`)
    await tools.fail(token, 'topics --create --topic other', /Authorization failed/)
  })
  await check(context, `${direction}: a new user and a quota reach the broker`, async () => {
    const carol = loginOf(nodes, 'carol')
    const configs = 'configs --entity-type users --entity-name carol'
    await tools.succeed(admin, `${configs} --alter --add-config SCRAM-SHA-256=[password=${carol.password}]`)
    await tools.succeed(admin, `${configs} --alter --add-config producer_byte_rate=1000`)
    await tools.untilPrints(admin, `${configs} --describe`, /producer_byte_rate=1000/)
    await tools.untilPrints(carol, 'cluster cluster-id', /Cluster ID/)
  })
}

async function replication({ tools }: SecurityContext, nodes: NodeGroup): Promise<void> {
  const alice = loginOf(nodes, 'alice')
  await tools.untilPrints(alice, 'cluster list-endpoints', /(unfenced.*){2}/s)
  const coordinators = new Set<string>()
  // The topic is also the transactional id. Continue until each kind of broker has been the coordinator.
  for (let number = 0; number < 5 && coordinators.size < 2; number++) {
    const topic = `${PREFIX}mixed-${number}`
    await tools.succeed(
      alice,
      `topics --create --topic ${topic} --replica-assignment 2:3,3:2,2:3 --config min.insync.replicas=2`,
    )
    await tools.untilPrints(alice, `get-offsets --topic ${topic}`, /(:\d:0.*){3}/s)
    assert.deepEqual(await underLoad(alice, topic, progress => progress()), [])
    coordinators.add(/^\d/m.exec(await tools.succeed(alice, `transactions describe --transactional-id ${topic}`))![0])
  }
  assert.equal(coordinators.size, 2)
}

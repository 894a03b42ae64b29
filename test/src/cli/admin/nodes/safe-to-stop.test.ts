import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBrokerFor, startClusterFor } from '../../../../support/system/started-nodes.js'
import { commandsFor } from '../run.js'

const reasonsOf = (stdout: string) => JSON.parse(stdout).reasons.map(({ reason }: { reason: string }) => reason)

test('safe-to-stop follows a rolling restart', async context => {
  const kafka = await startClusterFor(context, { brokers: 3 })
  const { ok, fails, json } = commandsFor(kafka)
  await ok('topics create orders -p 3 -r 3 -c min.insync.replicas=2')
  assert.deepEqual(await json('cluster safe-to-stop 1'), { nodes: [1], safe: true, reasons: [] })
  const both = await fails('cluster safe-to-stop 1 2 --wait --json', 1, /not safe to stop nodes 1 and 2/)
  assert.deepEqual(reasonsOf(both.stdout), ['too-many-nodes', 'too-many-nodes'])
  assert.equal((await fails('cluster safe-to-stop 7 --wait', 1, /not safe/)).stdout, 'The cluster has no node 7.\n')

  // Right after its death, a node is in all ISRs and has no lag.
  const [dead, next] = kafka.nodes.filter(({ nodeId }) => nodeId !== kafka.activeControllerId)
  dead!.kill()
  const { stdout } = await fails(`cluster safe-to-stop ${next!.nodeId} --json`, 1, /not safe/)
  assert.deepEqual(reasonsOf(stdout), ['quorum', 'under-min-isr'])
  assert.match(stdout, new RegExp(`3 partitions \\(orders-0, orders-1, orders-2\\).*Not in sync: node ${dead!.nodeId}`))
  assert.match(stdout, /\(no answer: .*127\.0\.0\.1:\d+/)

  let started: Promise<void> | undefined
  const onOutput = () => {
    started ??= dead!.start()
  }
  assert.match(await ok(`cluster safe-to-stop ${next!.nodeId} --wait 2m`, { onOutput }), /^It is safe to stop node/)
  await started
  assert.match(await ok('cluster describe'), /all healthy/)

  // A broker that is cut off goes on reporting that all is well.
  const [other, cut] = kafka.nodes.filter(({ nodeId }) => nodeId !== kafka.activeControllerId)
  kafka.partition([cut!.nodeId], [other!.nodeId, kafka.activeControllerId])
  const stale = await commandsFor(cut!).fails(`cluster safe-to-stop ${other!.nodeId} --json`, 1, /not safe/)
  assert.deepEqual(reasonsOf(stale.stdout), ['quorum', 'under-min-isr'])
  kafka.heal()
})

test('safe-to-stop does not wait for a spare that does not exist', async context => {
  const kafka = await startBrokerFor(context)
  const { ok, fails } = commandsFor(kafka)
  await ok('topics create orders')
  const { stdout } = await fails('cluster safe-to-stop 1 --wait --json', 1, /not safe/)
  assert.deepEqual(reasonsOf(stdout), ['no-spare-voter', 'no-spare-replica'])
  await ok('cluster safe-to-stop 1 --accept-downtime')
  await fails('cluster safe-to-stop one', 2, /whole numbers/)
  await kafka.close()
  await fails('cluster safe-to-stop 1', 3, /cannot connect/)
})

test('safe-to-stop does not overlook topics that the user cannot see', async context => {
  const options = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': true }
  const kafka = await startBrokerFor(context, { options })
  const { ok, fails } = commandsFor(kafka)
  await ok('topics create secret opaque')
  await ok('acls create --principal bob --operation all --topic secret')
  await ok('acls create --principal ANONYMOUS --operation describe --topic opaque')
  const { stdout } = await fails('cluster safe-to-stop 1 --accept-downtime --wait', 1, /not safe/)
  assert.match(stdout, /^This user cannot check 2 topics \(opaque, secret\)/)
})

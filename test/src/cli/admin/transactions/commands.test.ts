import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { judge, openTransactions } from '#src/kafka-client/admin/hanging-transactions.js'
import { clientFor } from '../../../../support/clients/kafka-client.js'
import { hangTransaction, UNVERIFIED } from '../../../../support/hanging-transaction.js'
import { startBrokerFor, startClusterFor } from '../../../../support/system/started-nodes.js'
import { readCommitted, startProducer } from '../../../../support/transactional-producer.js'
import { eventually } from '../../../../support/wait.js'
import { commandsFor } from '../run.js'
import { CASES } from './cases.js'

const kafka = await startBrokerFor({ after }, { options: UNVERIFIED })

test('a cluster without transactions has none, and gets no topic for them', async () => {
  const { ok, fails, json } = commandsFor(kafka)
  assert.deepEqual([await json('transactions'), await json('transactions hanging')], [[], []])
  await fails('transactions describe a', 1, /transactional id 'a' does not exist/)
  assert.doesNotMatch(await ok('topics list --internal'), /__transaction_state/)
  for (const rest of ['', ' a --topic b', ' --topic b -p 0', ' --topic b -p 0 --start-offset 0 --fence']) {
    await fails(`transactions abort${rest}`, 2, /name either/)
  }
  await fails('transactions hanging -p 0', 2, /needs the name of a topic/)
  await fails('transactions list --state running', 2, /Allowed are open, Empty/)
})

for (const [name, run] of Object.entries(CASES)) test(name, () => run(kafka.bootstrapServers))

test('a transaction that ends between the looks at its partition and at its coordinator does not hang', async context => {
  const client = await clientFor(context, kafka.bootstrapServers)
  await commandsFor(kafka).ok('topics create ending')
  const producer = await startProducer(() => kafka.brokers, 'ending', 0)
  await producer.send('ending', 0, ['a'])
  const open = await openTransactions(client, [{ topic: 'ending', partition: 0 }])
  await producer.end(true)
  await producer.init()
  assert.deepEqual([open.length, await judge(client, open)], [1, []])
})

test('a transaction whose id has expired is aborted', async context => {
  const kafka = await startBrokerFor(context, { options: UNVERIFIED, topics: ['old'], clock: 'virtual' })
  const { ok, json } = commandsFor(kafka)
  await hangTransaction(kafka.bootstrapServers, 'old', 'old')
  await kafka.clock.advance('8d')
  await eventually(async () => assert.deepEqual(await json('transactions'), []))
  const { transactionalId, fenced } = await json('transactions abort --topic old -p 0 --start-offset 2 --yes')
  assert.deepEqual([transactionalId, fenced], [null, false])
  assert.match(await ok('transactions hanging'), /^No transaction hangs/)
})

test('a transaction whose id the user may not describe does not seem to hang', async context => {
  const options = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
  const kafka = await startBrokerFor(context, { options, topics: ['secret'] })
  const { ok, fails, json } = commandsFor(kafka)
  const producer = await startProducer(() => kafka.brokers, 'team-a', 2)
  await producer.send('secret', 0, ['open'])
  await ok('acls create --principal alice --operation all --transactional-id team- --prefixed')
  await eventually(async () => assert.deepEqual(await json('transactions'), []))
  await fails('transactions hanging', 1, /may not describe all transactional ids/)
  await fails('transactions abort --topic secret -p 0 --start-offset 0 --yes', 1, /may not describe all/)
})

test('a transaction whose coordinator is down does not seem to hang', async context => {
  const options = { 'transaction.state.log.replication.factor': '1', 'transaction.state.log.min.isr': '1' }
  const kafka = await startClusterFor(context, { brokers: 3, options })
  const { ok, fails, json } = commandsFor(kafka)
  await ok('topics create orders -p 1 -r 3')
  const producer = await startProducer(() => kafka.brokers, 'away', 2)
  await producer.send('orders', 0, ['open'])
  const node = kafka.nodes[(await json('transactions'))[0].coordinator - 1]!
  await node.stop()
  await eventually(async () => {
    await fails('transactions list --timeout 1s', 1, /incomplete.*no leader/)
    await fails('transactions hanging orders --timeout 500ms', 1, /cannot tell which transactions hang/)
  }, 60_000)
  await fails('transactions abort --topic orders -p 0 --start-offset 0 --yes --timeout 500ms', 1, /./)
  await node.start()
  await producer.end(true)
  await eventually(async () => assert.deepEqual(await readCommitted(() => kafka.brokers, 'orders', 0), ['open']))
})

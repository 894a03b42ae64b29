import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBroker, startCluster } from '#src/index.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { storeRawAcls } from '../../../support/clients/raw-acls.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { eventually } from '../../../support/wait.js'
import { commandsFor } from './run.js'

const kafka = await startBrokerFor(
  { after },
  {
    options: { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' },
  },
)
const { run, ok, fails, json } = commandsFor(kafka)
const OPEN = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': true }

test('delete takes only exact matches, and only with consent', async () => {
  await ok('acls create --principal ann --producer --topic orders --topic * --transactional-id tx')
  await ok('acls create --principal ann --operation read --topic orders --prefixed')
  await fails('acls delete --yes', 2, /add --principal/)
  await fails('acls delete --principal= --yes', 2, /must not be empty/)
  await fails('acls delete --topic orders', 2, /add --yes to delete 3 ACLs/)
  await ok('acls delete --topic orders --dry-run')
  assert.deepEqual(await json('acls delete --topic orders --deny -y'), [])
  await ok('acls delete --topic orders --operation write,create -y')
  const left = (await json('acls list --principal ann')).map(
    (acl: Record<string, string>) => `${acl.name} ${acl.operation}`,
  )
  assert.equal(left.join(), '* create,* describe,* write,orders describe,orders read,tx describe,tx write')
})

test('operations and hosts get the form that brokers compare', async () => {
  await ok('acls create --principal User:bob --cluster --operation DescribeConfigs --host ::1 --deny')
  assert.deepEqual(await json('acls list --cluster'), [
    {
      principal: 'User:bob',
      resourceType: 'cluster',
      name: 'kafka-cluster',
      pattern: 'literal',
      permission: 'deny',
      operation: 'describe-configs',
      host: '0:0:0:0:0:0:0:1',
    },
  ])
  await fails('acls create --principal bob --topic a --operation raed', 2, /Did you mean 'read'/)
  await fails('acls create --principal bob --topic a --operation read --host laptop', 2, /IP address/)
  await fails('acls create --principal bob --topic a', 2, /add --operation/)
  await fails('acls create --principal bob --topic a --consumer', 2, /needs --topic and --group/)
})

test('an ACL that would match nothing is refused with the right form, and nothing is stored', async () => {
  const create = 'acls create --deny --operation read --principal'
  await fails(`${create} eve --topic fine --topic orders*`, 2, /Write orders, and add --prefixed\n/)
  await fails(`${create} eve --topic a,b`, 2, /one ACL for each: 'a', 'b'/)
  await fails(`${create} user:eve --topic a`, 2, /Write 'User:eve'/)
  await fails(`${create} eve --transactional-id tx`, 2, /no operation 'read'/)
  await fails(`${create} eve --group shop-* --yes`, 2, /add --prefixed. If you mean it, add --force/)
  assert.deepEqual(await json('acls list --principal eve'), [])
  await ok(`${create} Group:staff --group a,b --force`)
})

test('each resource gets those of the operations that it has', async () => {
  const created = await json('acls create --principal joe --operation read,write --topic t --group g')
  assert.deepEqual(
    created.map((acl: Record<string, string>) => `${acl.operation} ${acl.name}`),
    ['read g', 'read t', 'write t'],
  )
})

test('a stored ACL that matches nothing is listed with a warning, and can be deleted', async context => {
  const client = await clientFor(context, kafka.bootstrapServers)
  const principal = 'user:old'
  await storeRawAcls(client, { principal, host: '::1' }, { principal, host: 'laptop', resourceName: 'a*' })
  assert.match((await run(`acls list --principal ${principal}`)).stderr, /^Warning: .* Write 'User:old'/)
  for (const flags of ['--host ::1', '--host laptop --topic a*']) {
    assert.match(await ok(`acls delete --principal ${principal} ${flags} --yes`), /Deleted 1 ACL/)
  }
})

test("the ACLs of a principal include those of all users, but deleting hers leaves everybody's", async () => {
  for (const name of ['alice', 'alice2', 'Alice', '*'])
    await ok(`acls create --principal ${name} --producer --topic own`)
  const principals = async () =>
    new Set((await json('acls list --principal alice')).map((acl: Record<string, string>) => acl.principal))
  assert.deepEqual(await principals(), new Set(['User:*', 'User:alice']))
  await ok('acls delete --principal alice --yes')
  assert.deepEqual(await principals(), new Set(['User:*']))
  assert.equal((await run('acls list --principal alice')).stderr, '')
  assert.match((await run('acls list --principal ANONYMOUS')).stderr, /User:ANONYMOUS is a super user/)
})

test('a super user may deny everybody everything on the cluster without a question', async () => {
  assert.equal((await run('acls create --principal * --deny --operation all --cluster')).stderr, '')
  await ok('acls delete --principal * --cluster --yes')
})

test('an administrator cannot lock themselves out without --force', async () => {
  await using open = await startBroker({ options: OPEN })
  const { ok, fails } = commandsFor(open)
  const lockedOut = /you \(User:ANONYMOUS\) could no longer manage ACLs.*add --force/
  await fails('acls create --principal bob --operation describe --cluster --yes', 2, lockedOut)
  await fails('acls create --principal ANONYMOUS --operation alter --cluster --host 192.0.2.1', 2, lockedOut)
  await ok('acls create --principal ANONYMOUS --operation alter --cluster --host 127.0.0.0/8')
  await ok('acls create --principal bob --operation all --cluster')

  await fails('acls create --principal * --deny --operation all --cluster', 2, lockedOut)
  await fails('acls create --principal ANONYMOUS --deny --operation describe --cluster', 2, lockedOut)
  await fails('acls delete --principal ANONYMOUS --yes', 2, lockedOut)
  await ok('acls create --principal * --deny --operation all --cluster --host 192.0.2.1')
  await ok('acls delete --principal bob --yes')
  await ok('acls delete --principal ANONYMOUS --yes --force')
  await fails('acls list', 1, /CLUSTER_AUTHORIZATION_FAILED/)
})

test('brokers that are not super users cannot be cut off while they run', async () => {
  await using cluster = await startCluster({ brokers: 1, options: OPEN })
  const added = await cluster.addNode()
  const { ok, fails } = commandsFor(cluster)
  const cutOff = /POLICY_VIOLATION.*would lose CLUSTER_ACTION.*2 as User:ANONYMOUS/
  await fails('acls create --principal ANONYMOUS --operation alter --cluster --force', 1, cutOff)
  await ok('acls create --principal ANONYMOUS --operation alter,cluster-action,create --cluster')
  await eventually(async () => assert.match(await ok('acls list'), /cluster-action/))
  await fails('acls delete --cluster --operation cluster-action --yes', 1, cutOff)
  await added.stop()
  await ok('acls delete --cluster --operation cluster-action --yes')
})

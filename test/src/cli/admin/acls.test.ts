import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { startBroker } from '#src/index.js'
import { commandsFor } from './run.js'

const kafka = await startBroker({
  options: { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' },
})
after(() => kafka.close())
const { ok, fails, json } = commandsFor(kafka)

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

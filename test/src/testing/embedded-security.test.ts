import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker, startCluster } from '#src/index.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { scramClient } from '#src/security/sasl/scram/client.js'
import { parseAclRules } from '#src/tools/apply/file/acl-rules.js'

import { creatableTopics } from '../../support/clients/creatable-topics.js'

test('every node of a cluster knows all users and rules as soon as it is started', async t => {
  const [user, password] = ['alice@example.com', 'a "b" \\ c;,=ü\n']
  await using kafka = await startCluster({
    tls: true,
    users: { [user]: password, root: 'secret' },
    superUsers: ['root'],
    acls: [
      { user, allow: ['create', 'write'], topic: 'orders-*' },
      { user: '*', deny: 'all', topic: 'orders-secret' },
    ],
  })
  const { ca, brokers } = kafka
  const names = ['orders-1', 'orders-secret', 'letters']
  const mechanisms = [plainClient(user, password), ...SCRAM_MECHANISMS.map(scram => scramClient(scram, user, password))]
  for (const address of brokers) {
    for (const mechanism of mechanisms)
      assert.deepEqual(await creatableTopics(t, address, { ca, mechanism }, names), ['orders-1'])
  }
  const added = await kafka.addNode()
  assert.deepEqual(
    await creatableTopics(t, added.bootstrapServers, { ca, mechanism: plainClient('root', 'secret') }, names),
    names,
  )
  await assert.rejects(
    creatableTopics(t, brokers[0]!, { ca, mechanism: plainClient('root', 'guess') }, names),
    /Invalid username or password/,
  )
  await assert.rejects(creatableTopics(t, kafka.nodes[0]!.bootstrapControllers, { ca }, names), /closed the connection/)
})

test('without users, a certificate identifies a client', async t => {
  await using kafka = await startBroker({
    tls: true,
    acls: [
      { user: 'alice', allow: 'create', cluster: true },
      { user: 'User:ANONYMOUS', allow: 'all', topic: 'b' },
    ],
  })
  const { ca, bootstrapServers } = kafka
  assert.deepEqual(kafka.brokers, [`127.0.0.1:${kafka.port}`])
  assert.deepEqual(
    await creatableTopics(t, bootstrapServers, { ca, certificate: kafka.clientCertificate('alice') }, ['a', 'b']),
    ['a', 'b'],
  )
  assert.deepEqual(await creatableTopics(t, bootstrapServers, { ca }, ['a', 'b']), ['b'])
})

test('an empty list of rules allows nothing', async t => {
  await using kafka = await startBroker({ acls: [] })
  assert.deepEqual(await creatableTopics(t, kafka.bootstrapServers, {}, ['a']), [])
  assert.throws(() => kafka.clientCertificate('alice'), /tls: true/)
})

test('a rule gets the form that the authorizer compares, and may insist on an odd name', () => {
  const creations = parseAclRules([
    { user: 'a', deny: ['read', 'write'], topic: 't', group: 'a,b', host: '::1', force: true },
  ])
  assert.deepEqual(
    creations.map(({ resourceName }) => resourceName),
    ['t', 't', 'a,b'],
  )
  assert.equal(creations[0]!.host, '0:0:0:0:0:0:0:1')
})

test('mistakes in the arguments are errors', async () => {
  const rule = { user: 'a', allow: 'read', topic: 't' }
  const cases: [object, RegExp][] = [
    [{ tls: 'yes' }, /tls: allowed is true or false/],
    [{ users: ['alice'] }, /users: allowed is an object/],
    [{ users: { alice: undefined } }, /alice needs a password/],
    [{ superUsers: ['a;User:b'] }, /superUsers/],
    [{ acls: [rule, { ...rule, hots: '::1' }] }, /acls\[1\]: hots is not known/],
    [{ acls: [{ ...rule, allow: 'consume' }] }, /consume is no operation/],
    [{ acls: [{ ...rule, topic: undefined }] }, /needs topic/],
    [{ acls: [{ ...rule, host: '127.0.0.1/99' }] }, /acls\[0\]: the host/],
    [{ acls: [{ ...rule, host: 'localhost' }] }, /127\.0\.0\.1/],
    [{ acls: [{ ...rule, topic: 'eu-*-orders' }] }, /Only a final '\*' makes a prefix, as in 'eu-\*'/],
    [{ acls: [{ ...rule, user: 'user:a' }] }, /Write 'User:a'/],
    [{ acls: [{ ...rule, group: 'a,b' }] }, /add force: true/],
    [{ acls: [{ user: 'a', allow: 'write', group: 'g' }] }, /a group has no operation 'write'/],
    [{ acls: [{ user: 'a', deny: 'write', topic: 't', group: 'g' }] }, /a group has no operation 'write'/],
    [{ tls: true, options: { listeners: 'PLAINTEXT://127.0.0.1:0' } }, /listeners cannot be combined/],
  ]
  for (const [options, message] of cases) await assert.rejects(startBroker(options), message)
})

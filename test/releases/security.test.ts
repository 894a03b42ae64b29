/**
 * A data directory of the first release with security. Never change it to make the test pass. It was written by
 * `startBroker({ users: { alice: 'secret' }, acls: [{ user: 'alice', allow: 'create', topic: 'kept-*' }] })`.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type AclRule, type EmbeddedTls, type SecurityOptions, startBroker } from '#src/index.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { scramClient } from '#src/security/sasl/scram/client.js'
import { creatableTopics } from '../support/clients/creatable-topics.js'
import { unpackedFolder } from '../support/system/scratch-folder.js'

test('release with security: stored users and ACLs apply together with those of the arguments', async t => {
  const directory = unpackedFolder(t, 'test/releases/security.tar.gz')
  const acls: AclRule[] = [
    { user: 'alice', allow: ['create', 'read'], topic: 'new', group: '*', transactionalId: 'a*', host: '127.0.0.0/8' },
    { user: '*', deny: 'create', topic: 'kept-out', cluster: true },
  ]
  const security: SecurityOptions = { tls: true, users: { root: 'secret' }, superUsers: ['root'], acls }
  const options = { 'num.partitions': 2, 'delete.topic.enable': false, 'log.cleanup.policy': ['delete'] }
  await using kafka = await startBroker({ ...security, options, dataDirectory: directory, keepAlive: true })
  const { ca }: EmbeddedTls = kafka
  const names = ['kept-1', 'new', 'kept-out', 'other']
  for (const scram of SCRAM_MECHANISMS) {
    const of = (user: string) =>
      creatableTopics(t, kafka.brokers[0]!, { ca, mechanism: scramClient(scram, user, 'secret') }, names)
    assert.deepEqual(await of('alice'), ['kept-1', 'new'])
    assert.deepEqual(await of('root'), names)
  }
  const { cert, key } = kafka.clientCertificate('bob')
  assert.match(cert + key, /BEGIN CERTIFICATE.*PRIVATE KEY/s)
})

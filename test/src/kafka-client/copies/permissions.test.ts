import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { configResource } from '#src/kafka-client/admin/configs.js'
import { mirrorTopicOf } from '#src/kafka-client/admin/mirror-marks.js'
import { Client } from '#src/kafka-client/client.js'
import { CopyAppender } from '#src/kafka-client/copies/copy-appender.js'
import { claimCopies, fencedClient, releaseCopies, requireCopySupport } from '#src/kafka-client/copies/copy-topics.js'
import { accessOfFile } from '#src/kafka-client/dial-security.js'
import { fetchFromLeader } from '#src/kafka-client/leader-requests.js'
import { nameOf } from '#src/kafka-client/partitions.js'
import type { HostedTopic } from '#src/replication/partition/topic-index.js'
import { ALL_PERMISSIONS } from '#src/security/acl/authorizer.js'
import { accessCode } from '#src/share-delivery/acknowledgements.js'
import { startBroker } from '#src/testing/start-broker.js'
import { plainLogin } from '../../../support/clients/kafka-client.js'
import { newCopy } from './support.js'

async function logIn(t: TestContext, kafka: { bootstrapServers: string }, user: string) {
  const properties = plainLogin(user, 'secret')
  const settings = await loadClientSettings({ bootstrapServer: kafka.bootstrapServers, timeout: 60_000 })
  const client = new Client({ ...settings, security: await accessOfFile(user, Buffer.from(properties)) }, () => {})
  t.after(() => client.close())
  return client
}

test('copies need ALTER on the cluster, and writes also need WRITE on the topic', async t => {
  await using kafka = await startBroker({
    users: { owner: 'secret', copier: 'secret' },
    acls: [
      { user: 'owner', allow: 'all', topic: '*' },
      { user: 'copier', allow: 'alter', cluster: true },
      { user: 'copier', allow: 'all', topic: '*' },
      { user: 'copier', deny: 'write', topic: 'closed' },
    ],
  })
  const [owner, copier] = [await logIn(t, kafka, 'owner'), await logIn(t, kafka, 'copier')]
  const { writer, first } = await newCopy(copier, 't', { replicationFactor: 1 })
  for (const request of [
    requireCopySupport,
    (by: Client) => newCopy(by, 'other', { replicationFactor: 1 }),
    (by: Client) => new CopyAppender(by, writer).append([first]),
    (by: Client) => configResource(fencedClient(by, 't', writer), 'topic', 't').change([], false),
    (by: Client) => claimCopies(by, ['t'], { ...writer, epoch: 2 }),
    (by: Client) => releaseCopies(by, ['t']),
  ]) {
    await assert.rejects(request(owner), { code: ErrorCode.CLUSTER_AUTHORIZATION_FAILED })
    await request(copier)
  }
  const closed = await newCopy(copier, 'closed', { replicationFactor: 1 })
  await assert.rejects(closed.write(), { code: ErrorCode.TOPIC_AUTHORIZATION_FAILED })
})

test('staged records need ALTER on the cluster, also after the promotion, and the state of a mirror does not', async t => {
  const topic = mirrorTopicOf('default')
  await using kafka = await startBroker({
    topics: { [topic]: { partitions: 2 }, plain: { partitions: 2 } },
    users: { alice: 'secret', copier: 'secret', admin: 'secret' },
    acls: [
      { user: 'alice', allow: 'read', topic: '*' },
      { user: 'copier', allow: 'read', topic: '*' },
      { user: 'copier', allow: 'alter', cluster: true },
      { user: 'admin', allow: 'alter', cluster: true },
    ],
  })
  const fetchAs = async (user: string) => {
    const client = await logIn(t, kafka, user)
    const copier = await logIn(t, kafka, 'copier')
    const positions = (await copier.topics([topic, 'plain'])).flatMap(({ id, partitions }) =>
      partitions.map(({ topic, partition, leader }) => ({ topic, partition, leader, topicId: id, offset: 0 })),
    )
    await client.metadata([])
    const results = await fetchFromLeader(client, positions, { isCommitted: false, waitMs: 0, partitionBytes: 1 })
    const denied = positions.filter((_, at) => results[at]!.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    return denied.map(nameOf)
  }
  assert.deepEqual(await fetchAs('alice'), [`${topic}-1`])
  assert.deepEqual(await fetchAs('copier'), [])
  assert.equal((await fetchAs('admin')).length, 4)
})

test('share consumers need the same permission for staged records', () => {
  const topic = { name: mirrorTopicOf('default'), partitionCount: 2, isRemoved: false } as HostedTopic
  const reader = { ...ALL_PERMISSIONS, allows: (operation: string) => operation === 'READ' }
  assert.deepEqual(
    [accessCode(topic, 0, reader), accessCode(topic, 1, reader), accessCode(topic, 1, ALL_PERMISSIONS)],
    [ErrorCode.NONE, ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.NONE],
  )
})

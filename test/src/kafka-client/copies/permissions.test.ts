import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { configResource } from '#src/kafka-client/admin/configs.js'
import { Client } from '#src/kafka-client/client.js'
import { CopyAppender } from '#src/kafka-client/copies/copy-appender.js'
import { claimCopies, fencedClient, releaseCopies, requireCopySupport } from '#src/kafka-client/copies/copy-topics.js'
import { accessOfFile } from '#src/kafka-client/dial-security.js'
import { startBroker } from '#src/testing/start-broker.js'
import { newCopy } from './support.js'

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
  const logIn = async (user: string) => {
    const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="secret";`
    const properties = `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login}`
    const settings = await loadClientSettings({ bootstrapServer: kafka.bootstrapServers, timeout: 60_000 })
    const client = new Client({ ...settings, security: await accessOfFile(user, Buffer.from(properties)) }, () => {})
    t.after(() => client.close())
    return client
  }
  const [owner, copier] = [await logIn('owner'), await logIn('copier')]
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

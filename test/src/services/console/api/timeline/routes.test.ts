import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Metadata } from '#protocol/messages/metadata.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import { startBroker, startCluster } from '#src/index.js'
import type { ClientList, Timeline } from '#src/services/console/api/timeline/types.js'
import { connectTo } from '../../../../../support/cluster-client.js'
import { metadataOf } from '../../../../../support/plain-requests.js'
import { bearer, webCall } from '../../../../../support/web-call.js'

test('the list has idle clients, but not the other nodes', async t => {
  await using cluster = await startCluster({
    console: true,
    topics: { a: { partitions: 2, replicationFactor: 2 } },
  })
  const node = cluster.nodes[0]!
  const peer = await connectTo(node.bootstrapServers)
  t.after(() => peer.close())
  await peer.send(Metadata, 12, { topics: [] })
  const { clients } = (await webCall(`${node.consoleUrl}/api/clients`)).body as unknown as ClientList
  assert.deepEqual(
    clients.filter(({ clientId }) => clientId !== 'ottla-console'),
    [{ clientId: 'test', connections: 1, users: ['ANONYMOUS'], addresses: ['127.0.0.1'], software: [] }],
  )
})

test('a timeline works next to the trace of an embedded broker, and starts anew after a reset', async () => {
  await using kafka = await startBroker({ console: true })
  const apis = async () =>
    ((await webCall(`${kafka.consoleUrl}/api/timeline?client=test`)).body as unknown as Timeline).entries.map(
      ({ api, state }) => `${api} ${state}`,
    )
  for (let round = 0; round < 2; round++) {
    assert.deepEqual(await apis(), [])
    await metadataOf(kafka.bootstrapServers)
    assert.deepEqual(await apis(), ['Metadata responded'])
    assert.notEqual(kafka.trace({ clientId: 'test' }).requests[0]!.response, null)
    await kafka.reset()
  }
  assert.equal((await webCall(`${kafka.consoleUrl}/api/timeline`)).status, 400)
})

test('both routes need Alter on the cluster, and a login is shown without its size', async () => {
  const acls = [
    { user: 'ann', allow: 'alter', cluster: true },
    { user: 'bob', allow: 'describe', cluster: true },
  ] as const
  await using kafka = await startBroker({ console: true, users: { ann: 'secret', bob: 'secret', eve: 'secret' }, acls })
  const get = async (username: string, path: string) => {
    const { body } = await webCall(`${kafka.consoleUrl}/api/session`, {}, { username, password: 'secret' })
    return webCall(`${kafka.consoleUrl}/api/${path}`, bearer(body.key))
  }
  for (const [user, status] of Object.entries({ ann: 200, bob: 403, eve: 403 })) {
    for (const path of ['clients', 'timeline?client=test']) assert.equal((await get(user, path)).status, status)
  }
  const peer = await connectTo(kafka.bootstrapServers)
  await peer.send(SaslHandshake, 1, { mechanism: 'PLAIN' })
  await peer.send(SaslAuthenticate, 1, { authBytes: Buffer.from('\0bob\0wrong') })
  peer.close()
  const { entries } = (await get('ann', 'timeline?client=test')).body as unknown as Timeline
  const { api, errors, bytes } = entries.at(-1)!
  assert.deepEqual([api, errors, bytes], ['SaslAuthenticate', ['SASL_AUTHENTICATION_FAILED'], null])
})

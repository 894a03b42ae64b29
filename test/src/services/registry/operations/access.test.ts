import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avroRecord, type Json } from '../../../../support/registry/registry-api.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { jsonOf } from '../../../../support/web-call.js'

test('the ACLs of topics apply to their subjects', async context => {
  const broker = await startBrokerFor(context, {
    registry: true,
    users: Object.fromEntries(['root', 'producer', 'consumer', 'owner', 'nobody'].map(user => [user, 'password'])),
    superUsers: ['root'],
    acls: [
      { user: 'producer', allow: 'write', topic: 'orders' },
      { user: 'consumer', allow: 'read', topic: 'orders' },
      { user: 'owner', allow: 'all', topic: 'orders' },
    ],
  })
  async function send(status: number, user: string, line: string, body?: object): Promise<Json> {
    const [method = '', path] = line.split(' ')
    const response = await fetch(`${broker.registryUrl}${path}`, {
      method,
      headers: { authorization: `Basic ${btoa(`${user}:password`)}`, 'content-type': 'application/json' },
      body: method.startsWith('P') ? JSON.stringify(body) : null,
    })
    return jsonOf(response, status, `${user} ${line}`)
  }
  const register = (status: number, user: string, subject: string, body: object) =>
    send(status, user, `POST /subjects/${subject}/versions`, body)
  const wrapper = (name: string, type: string, subject: string, version = 1) => ({
    schema: JSON.stringify({ type: 'record', name, fields: [{ name: 'f', type }] }),
    references: [{ name: type, subject, version }],
  })
  const money = { schema: avroRecord('cents') }
  await register(200, 'root', 'money', money)
  await register(200, 'root', 'item', wrapper('Item', 'R', 'money'))
  for (const subject of ['audit-value', 'orders-value'])
    await register(200, 'root', subject, wrapper('Order', 'Item', 'item'))
  const hidden = await register(200, 'root', 'money', { schema: avroRecord('cents', 'hidden?') })
  await register(200, 'root', ':.private:wages-value', money)

  await context.test(
    'a consumer reads the schemas of its topic and exactly the versions that they refer to',
    async () => {
      assert.equal((await send(200, 'consumer', 'GET /schemas/ids/3')).subject, 'orders-value')
      await send(200, 'consumer', 'GET /subjects/money/versions/1')
      await send(200, 'consumer', 'GET /config')
      for (const version of ['2', '3', 'latest']) await send(403, 'consumer', `GET /subjects/money/versions/${version}`)
      await send(403, 'consumer', `GET /schemas/ids/${hidden.id}?subject=orders-value`)
      await send(403, 'consumer', `GET /schemas/guids/${hidden.guid}`)
      await send(403, 'consumer', 'POST /subjects/money', { schema: hidden.schema })
      await register(403, 'consumer', 'orders-key', money)
    },
  )

  await context.test('lists are filtered before they are cut into pages', async () => {
    const list = (path: string) => send(200, 'consumer', `GET ${path}`)
    assert.deepEqual(await list('/subjects?limit=1'), ['orders-value'])
    assert.deepEqual(await list('/schemas/ids/3/subjects'), ['orders-value'])
    assert.equal((await list('/schemas?subjectPrefix=:*:')).length, 1)
    assert.deepEqual(await list('/contexts'), ['.'])
    assert.deepEqual(await list('/subjects/money/versions/1/referencedby'), [])
    assert.deepEqual(await list(`/schemas/guids/${hidden.guid}/ids`), [])
  })

  await context.test(
    'a producer registers its schemas and their known references, and changes nothing else',
    async () => {
      assert.equal((await register(200, 'producer', 'money', money)).id, 1)
      await register(403, 'producer', 'money', { schema: avroRecord() })
      await register(403, 'producer', 'orders-key', wrapper('Key', 'R', 'money', 2))
      await register(200, 'producer', 'orders-key', wrapper('Key', 'R', 'money'))
      await send(200, 'producer', 'PUT /config/orders-key', { compatibility: 'BACKWARD' })
      await send(403, 'producer', 'PUT /config/orders-key', { compatibility: 'NONE' })
      await send(403, 'producer', 'POST /subjects/orders-key/versions?force=true', { schema: '"int"' })
      await send(403, 'owner', 'PUT /mode/:.__GLOBAL:', { mode: 'READONLY' })
      await send(403, 'owner', 'DELETE /mode?recursive=true')
      await send(404, 'producer', 'GET /config/orders-key')
      await send(403, 'producer', 'DELETE /subjects/orders-key')
    },
  )

  await context.test('the owner of a topic reaches no other subject, global setting or id', async () => {
    await send(200, 'owner', 'DELETE /subjects/orders-key')
    await send(200, 'owner', 'PUT /config/orders-key', { alias: 'money' })
    await send(403, 'owner', 'GET /subjects/orders-key/versions/2')
    assert.equal((await send(200, 'owner', 'GET /schemas?aliases=true&subjectPrefix=orders-key')).length, 0)
    for (const scope of ['', ':.orders:']) await send(403, 'owner', `PUT /config/${scope}`, { compatibility: 'NONE' })
    await send(403, 'owner', 'PUT /mode/orders-value?force=true', { mode: 'IMPORT' })
    await send(200, 'root', 'PUT /mode/orders-value?force=true', { mode: 'IMPORT' })
    await register(403, 'owner', 'orders-value', { ...money, id: 99 })
  })

  await context.test('a user without ACLs is refused, whether the subject exists or not', async () => {
    const paths = {
      '/subjects/S': 'POST DELETE',
      '/subjects/S?permanent=true': 'DELETE',
      '/subjects/S/metadata': 'GET',
      '/subjects/S/versions': 'GET POST',
      '/subjects/S/versions/1': 'GET DELETE',
      '/subjects/S/versions/1/schema': 'GET',
      '/subjects/S/versions/1/referencedby': 'GET',
      '/subjects/S/versions/1/tags': 'POST',
      '/compatibility/subjects/S/versions': 'POST',
      '/compatibility/subjects/S/versions/1?verbose=true': 'POST',
      '/config/S': 'GET PUT DELETE',
      '/mode/S': 'GET PUT DELETE',
      '/config': 'GET PUT DELETE',
      '/mode': 'GET PUT',
      '/schemas/ids/1/schema': 'GET',
      '/schemas/ids/1/versions': 'GET',
    }
    const lines = Object.entries(paths).flatMap(([path, methods]) => methods.split(' ').map(name => `${name} ${path}`))
    for (const line of lines.flatMap(line => ['/money', '/unknown'].map(name => line.replace('/S', name)))) {
      assert.equal((await send(403, 'nobody', line, { ...money, mode: 'READONLY' })).error_code, 40301)
    }
  })
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import type { AclListing, ScramUser } from '#src/services/console/api/access/types.js'
import { callerOf, startGuarded } from '../callers.js'

const { admin, guest } = await startGuarded([{ allow: 'read', topic: 'other' }])

const ACL = {
  principal: 'User:ann',
  resourceType: 'topic',
  name: 'jobs',
  pattern: 'literal',
  permission: 'allow',
  operation: 'read',
  host: '*',
}
const USER = { user: 'ann', password: 'first', mechanisms: ['SCRAM-SHA-256', 'SCRAM-SHA-512'], iterations: 4096 }
const acls = async () =>
  new Set((await admin.ok<AclListing>('access/acls')).acls.filter(({ name }) => name !== 'other'))

test('a new password replaces the old one for all mechanisms', async () => {
  const ann = async () => (await admin.ok<ScramUser[]>('access/users')).find(({ user }) => user === 'ann')
  await admin.ok('access/users', { ...USER, isNew: true })
  await admin.fails(409, /exists already/, 'access/users', { ...USER, password: 'other', isNew: true })
  await admin.ok('session', { username: 'ann', password: 'first' })
  await admin.ok('access/users', { ...USER, password: 'second', mechanisms: ['SCRAM-SHA-512'], iterations: 5000 })
  assert.deepEqual(await ann(), { user: 'ann', credentials: [{ mechanism: 'SCRAM-SHA-512', iterations: 5000 }] })
  await admin.fails(401, /wrong/, 'session', { username: 'ann', password: 'first' })
  await admin.ok('session', { username: 'ann', password: 'second' })
  await admin.fails(400, /iterations: expected/, 'access/users', { ...USER, iterations: 1e9 })
  await admin.ok('access/users/delete', { user: 'ann' })
  assert.equal(await ann(), undefined)
  await admin.fails(404, /does not exist/, 'access/users/delete', { user: 'ann' })
})

test('deleting an ACL leaves those that differ in one field, also if it has wildcards', async () => {
  const differences = [
    { name: '*' },
    { principal: 'User:*' },
    { operation: 'all' },
    { pattern: 'prefixed' },
    {},
    { host: '127.0.0.1' },
    { permission: 'deny' },
    { resourceType: 'group' },
  ]
  const all = differences.map(difference => ({ ...ACL, ...difference }))
  await admin.ok('access/acls', { acls: all })
  for (const vague of [{ pattern: 'match' }, { operation: 'any' }, { name: null }, { host: undefined }]) {
    await admin.fails(400, /expected/, 'access/acls/delete', { acl: { ...ACL, ...vague } })
  }
  await admin.fails(404, /does not exist/, 'access/acls/delete', { acl: { ...ACL, host: '' } })
  while (all.length > 0) {
    await admin.ok('access/acls/delete', { acl: all.shift() })
    assert.deepEqual(await acls(), new Set(all))
  }
})

test('changing an ACL keeps the old one if the new one is the same or is refused', async () => {
  await admin.ok('access/acls', { acls: [ACL] })
  await admin.ok('access/acls', { acls: [{ ...ACL, principal: 'ann' }], replaces: ACL })
  await admin.fails(400, /IP address/, 'access/acls', { acls: [{ ...ACL, host: 'localhost' }], replaces: ACL })
  await admin.fails(400, /INVALID_REQUEST/, 'access/acls', {
    acls: [{ ...ACL, resourceType: 'cluster' }],
    replaces: ACL,
  })
  assert.deepEqual(await acls(), new Set([ACL]))
  await admin.ok('access/acls', { acls: [{ ...ACL, operation: 'write' }], replaces: ACL })
  assert.deepEqual(await acls(), new Set([{ ...ACL, operation: 'write' }]))
})

test('a change of a quota touches only its entity and the limits that it names', async () => {
  const pair = {
    entity: { user: 'ann', 'client-id': null },
    values: { producer_byte_rate: 1, request_percentage: 2.5 },
  }
  const user = { entity: { user: 'ann' }, values: { producer_byte_rate: 3 } }
  const ip = { entity: { ip: '127.0.0.9' }, values: { connection_creation_rate: 4 } }
  for (const quota of [pair, user, ip]) await admin.ok('access/quotas', quota)
  for (const { entity } of [pair, user])
    await admin.ok('access/quotas', { entity, values: { producer_byte_rate: null } })
  assert.deepEqual(
    new Set(await admin.ok<unknown[]>('access/quotas')),
    new Set([ip, { ...pair, values: { request_percentage: 2.5 } }]),
  )
  await admin.fails(400, /positive/, 'access/quotas', { ...user, values: { producer_byte_rate: 0 } })
  await admin.fails(400, /entity: expected/, 'access/quotas', { ...user, entity: {} })
  await admin.fails(400, /IP address/, 'access/quotas', { ...ip, entity: { ip: 'localhost' } })
})

test('each route needs a permission on the cluster', async () => {
  const changes = {
    users: USER,
    'users/delete': { user: 'admin' },
    acls: { acls: [ACL] },
    'acls/delete': { acl: ACL },
    quotas: { entity: { user: null }, values: { producer_byte_rate: 1 } },
  }
  for (const path of ['users', 'acls', 'quotas']) await guest.fails(403, /CLUSTER_AUTH/, `access/${path}`)
  for (const [path, body] of Object.entries(changes)) await guest.fails(403, /CLUSTER_AUTH/, `access/${path}`, body)
})

test('a cluster without an authorizer says so', async context => {
  const kafka = await startBroker({ console: true })
  context.after(() => kafka.close())
  const anybody = callerOf(kafka.consoleUrl!)
  assert.deepEqual(await anybody.ok('access/acls'), { hasAuthorizer: false, acls: [] })
  await anybody.fails(400, /authorizer.class.name/, 'access/acls', { acls: [ACL] })
})

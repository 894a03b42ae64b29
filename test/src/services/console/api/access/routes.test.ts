import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AclListing, ScramUser } from '#src/services/console/api/access/types.js'
import { storeRawAcls } from '../../../../../support/clients/raw-acls.js'
import { startBrokerFor } from '../../../../../support/system/started-nodes.js'
import { callerOf, startGuarded } from '../callers.js'

const { admin, guest, client } = await startGuarded([{ allow: 'read', topic: 'other' }])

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
  await admin.fails(400, /always named 'kafka-cluster'/, 'access/acls', {
    acls: [{ ...ACL, resourceType: 'cluster' }],
    replaces: ACL,
  })
  assert.deepEqual(await acls(), new Set([ACL]))
  await admin.ok('access/acls', { acls: [{ ...ACL, operation: 'write' }], replaces: ACL })
  assert.deepEqual(await acls(), new Set([{ ...ACL, operation: 'write' }]))
})

test('an ACL that would match nothing is refused, and one with an odd name needs force', async () => {
  const before = await acls()
  const refuses = (status: number, advice: RegExp, change: object) =>
    admin.fails(status, advice, 'access/acls', { acls: [ACL, { ...ACL, ...change }] })
  await refuses(400, /Write 'orders', and match it as a prefix/, { name: 'orders*' })
  await refuses(400, /one ACL for each: 'a', 'b'/, { name: 'a, b' })
  await refuses(400, /Write 'User:bob'/, { principal: 'user:bob' })
  await refuses(400, /Write 'User:bob'/, { principal: 'User: bob' })
  await refuses(400, /A group has no operation 'write'/, { resourceType: 'group', operation: 'write' })
  const odd = { ...ACL, resourceType: 'group', name: 'a,b' }
  await refuses(409, /is no list/, odd)
  assert.deepEqual(await acls(), before)
  await admin.ok('access/acls', { acls: [odd], force: true })
  await admin.ok('access/acls/delete', { acl: odd })
})

test('a stored ACL that matches nothing is marked, and can be deleted', async () => {
  await storeRawAcls(client, { resourceName: 'orders*', host: '::1' })
  const { mistakes } = await admin.ok<AclListing>('access/acls')
  assert.deepEqual(
    mistakes!.map(({ acl, isCertain }) => [acl.name, isCertain]),
    [['orders*', true]],
  )
  await admin.ok('access/acls/delete', { acl: mistakes![0]!.acl })
})

test('the ACLs of a user are her own and those of all users', async () => {
  const principals = ['User:*', 'User:alice', 'User:alice2', 'User:Alice']
  await admin.ok('access/acls', { acls: principals.map(principal => ({ ...ACL, principal })) })
  const listing = await admin.ok<AclListing>('access/acls?principal=User:alice')
  assert.deepEqual(
    listing.acls.map(({ principal }) => principal),
    ['User:*', 'User:alice'],
  )
  assert.equal(listing.isSuperUser, false)
  assert.equal((await admin.ok<AclListing>('access/acls?principal=User:admin')).isSuperUser, true)
})

test('a change that locks the user out needs force', async () => {
  const own = { ...ACL, principal: 'User:guest', resourceType: 'cluster', name: 'kafka-cluster', operation: 'alter' }
  await admin.ok('access/acls', { acls: [own] })
  const lockedOut = /^You \(User:guest\) could no longer manage ACLs/
  await guest.fails(409, lockedOut, 'access/acls', { acls: [{ ...own, principal: 'User:*', permission: 'deny' }] })
  await guest.fails(409, lockedOut, 'access/acls', { acls: [{ ...own, operation: 'describe' }], replaces: own })
  await guest.fails(409, lockedOut, 'access/acls/delete', { acl: own })
  const wider = { ...own, host: '127.0.0.0/8' }
  await guest.ok('access/acls', { acls: [wider], replaces: own })
  await guest.ok('access/acls/delete', { acl: wider, force: true })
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
  const kafka = await startBrokerFor(context, { console: true })
  const anybody = callerOf(kafka.consoleUrl!)
  assert.deepEqual(await anybody.ok('access/acls'), { hasAuthorizer: false, acls: [] })
  await anybody.fails(400, /authorizer.class.name/, 'access/acls', { acls: [ACL] })
})

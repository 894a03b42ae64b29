import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AclOperation, AclResourceType, PatternType, PermissionType } from '#src/metadata/acl/acl-codes.js'
import { findAclMistake, withoutIdlePairs } from '#src/security/acl/mistakes.js'

const { TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, USER } = AclResourceType
const { READ, WRITE, DELETE, ALL } = AclOperation
const ACL = {
  principal: 'User:bob',
  host: '*',
  resourceType: TOPIC as number,
  resourceName: 'orders',
  patternType: PatternType.LITERAL as number,
  operation: ALL as number,
  permissionType: PermissionType.DENY,
}
type Change = Partial<typeof ACL>
const prefixed = { patternType: PatternType.PREFIXED }

function expectMistakes(isCertain: boolean, cases: readonly (readonly [Change, RegExp])[]): void {
  for (const [change, advice] of cases) {
    const mistake = findAclMistake({ ...ACL, ...change })
    assert.match(mistake?.message ?? 'none', advice, JSON.stringify(change))
    assert.equal(mistake!.isCertain, isCertain, JSON.stringify(change))
  }
}

test('an ACL that matches nothing gets the right form as advice', () => {
  expectMistakes(true, [
    [{ resourceName: 'orders*' }, /Write 'orders', and match it as a prefix/],
    [{ resourceName: 'orders*', ...prefixed }, /Write 'orders', and/],
    [{ resourceName: 'eu-*-orders' }, /Write 'eu-', and/],
    [{ resourceName: '*-orders' }, /Only a prefix/],
    [{ resourceName: '.*' }, /write '\*' as the whole name/],
    [{ resourceName: '*', ...prefixed }, /write '\*' as the whole name/],
    [{ resourceName: 'a, b' }, /one ACL for each: 'a', 'b'/],
    [{ resourceName: 'a b' }, /only ASCII letters/],
    [{ resourceName: ' orders\u200b' }, /Write 'orders'/],
    [{ resourceName: '' }, /is empty/],
    [{ resourceName: '..' }, /not a valid topic name/],
    [{ resourceName: 'a'.repeat(250) }, /longer than 249/],
    [{ resourceType: CLUSTER }, /always named 'kafka-cluster'/],
    [{ resourceType: USER, resourceName: 'ann' }, /Write 'User:ann'/],
    ...['user:bob', 'USER:bob', 'User: bob', 'User :bob', ' User:bob', 'User:bob ', ':bob', 'bob'].map(
      principal => [{ principal }, /Write 'User:bob'/] as const,
    ),
    [{ principal: '*:*' }, /Write 'User:\*'/],
    [{ principal: 'User:' }, /has no name/],
    [{ principal: 'User:a;User:b' }, /is a list/],
    [{ resourceType: GROUP, operation: WRITE }, /a group has no operation 'write'. It has all, read, delete, describe/],
    [{ resourceType: TRANSACTIONAL_ID, operation: READ }, /no operation 'read'/],
    [{ host: 'laptop' }, /one IP address/],
    [{ host: '10.0.0.*' }, /a range such as/],
    [{ host: 'localhost' }, /127\.0\.0\.1/],
    [{ host: '::1' }, /write '0:0:0:0:0:0:0:1'/],
    [{ host: '::ffff:10.0.0.1' }, /write '10\.0\.0\.1'/],
    [{ host: '0.0.0.0' }, /write '\*'/],
    [{ host: '10.0.0.0/33' }, /one range/],
  ])
})

test('an ACL that only an unusual name could match is a mistake, but not a certain one', () => {
  expectMistakes(false, [
    [{ resourceType: GROUP, resourceName: 'shop-*' }, /Write 'shop-', and/],
    [{ resourceType: GROUP, resourceName: 'a,b' }, /one ACL for each/],
    [{ resourceType: TRANSACTIONAL_ID, resourceName: 'tx ' }, /Write 'tx'/],
    [{ resourceName: 'shop/orders' }, /only ASCII letters/],
    [{ principal: 'Group:admins' }, /custom principal builder/],
    [{ principal: 'User:bob*' }, /is no pattern/],
    [{ principal: 'User:CN=*,O=shop' }, /is no pattern/],
    [{ principal: 'User:ann, bob' }, /not a list/],
    [{ principal: 'User:user:bob' }, /Write 'User:bob'/],
    [{ principal: 'User:anonymous' }, /Write 'User:ANONYMOUS'/],
    [{ principal: 'User:CN=bob, O=shop' }, /Write 'User:CN=bob,O=shop'/],
  ])
})

test('ordinary ACLs are no mistakes', () => {
  const principals = ['*', 'ANONYMOUS', 'Bob Smith', 'CN=*.shop.test,O=Shop\\, Inc', 'system:serviceaccount:a', 'a@b.c']
  const changes: Change[] = [
    ...principals.map(name => ({ principal: `User:${name}` })),
    ...['*', '__consumer_offsets', 'a.b-c', 'shop/money.proto'].map(resourceName => ({ resourceName })),
    ...['10.0.0.1', '10.0.0.0/8', '2001:db8::/32', '0.0.0.0/0', '0:0:0:0:0:0:0:1'].map(host => ({ host })),
    { resourceName: '.', ...prefixed },
    { resourceType: GROUP, resourceName: 'Büro 1/a:b' },
    { resourceType: CLUSTER, resourceName: 'kafka-cluster', operation: DELETE },
    { resourceType: USER, resourceName: 'User:CN=a,O=b' },
    { resourceType: USER, resourceName: 'User:', ...prefixed },
    { operation: 99 },
  ]
  for (const change of changes) assert.equal(findAclMistake({ ...ACL, ...change }), null, JSON.stringify(change))
})

test('a range is a mistake in a cluster that has no ranges', () => {
  assert.match(findAclMistake({ ...ACL, host: '10.0.0.0/8' }, { hasRanges: false })!.message, /4\.4-IV1/)
})

test('a rule loses a pair that does not exist only if its operation and its resource are used otherwise', () => {
  const pair = (resourceType: number, operation: number) => ({ ...ACL, resourceType, operation })
  const sound = [pair(TOPIC, READ), pair(TOPIC, WRITE), pair(GROUP, READ)]
  assert.deepEqual(withoutIdlePairs([...sound, pair(GROUP, WRITE)]), sound)
  for (const other of [pair(TOPIC, WRITE), pair(GROUP, READ)]) {
    assert.deepEqual(withoutIdlePairs([other, pair(GROUP, WRITE)]), [other, pair(GROUP, WRITE)])
  }
})

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { AclRule } from '#src/index.js'
import { deleteAcls, findAcls, inWords } from '#src/kafka-client/admin/acls.js'
import { syncAcls } from '#src/tools/mirror/acl-follower.js'
import type { TopicSelection } from '#src/tools/transfer/source/selection.js'
import { startRegistry } from '../transfer/registries.js'

type Options = Parameters<typeof startRegistry>[1]
const ALL = { topics: [], exclude: [] }
const superUsers = ['ANONYMOUS']

async function startPair(t: TestContext, acls: AclRule[], ofTarget: Options = { superUsers }) {
  const { client: source } = await startRegistry(t, { registry: false, superUsers, acls })
  const { client: target } = await startRegistry(t, { registry: false, ...ofTarget })
  let own: string[] = []
  const remember = async (keys: string[]) => {
    own = keys
  }
  const sync = (selection: TopicSelection = ALL, from = source) => syncAcls(from, target, selection, own, remember)
  const listed = async () =>
    inWords(await findAcls(target, {})).map(acl => `${acl.permission} ${acl.principal.slice(5)} ${acl.name}`)
  return { source, target, sync, listed, own: () => own }
}

test('the ACLs of the selection are copied, with the groups and transactional ids of their principals', async t => {
  const { sync, listed } = await startPair(t, [
    ...['shop-a', 'sh*', 'shop-eu*', '*', 'shop-logs-1', 'shop-logs-*', 'other', 'o*', '_schemas'].map(
      topic => ({ user: 'ann', allow: 'read', topic }) as const,
    ),
    { user: 'ann', deny: 'read', topic: 'secret' },
    { user: 'ann', allow: 'read', group: 'g' },
    { user: 'ann', allow: 'write', transactionalId: 'tx' },
    { user: 'ann', allow: 'alter', cluster: true },
    { user: 'bob', allow: 'read', group: 'h' },
  ])
  assert.deepEqual(await sync({ topics: ['shop-*'], exclude: ['shop-logs*'] }), [])
  const allowed = ['*', 'g', 'sh', 'shop-a', 'shop-eu', 'tx'].map(name => `allow ann ${name}`)
  assert.deepEqual((await listed()).sort(), [...allowed, 'deny ann secret'])
})

test("a revocation deletes the mirror's ACLs, and not those that the target had", async t => {
  const shared = { user: 'ann', allow: 'read', topic: 'a' } as const
  const pair = await startPair(t, [shared, { ...shared, topic: 'b' }], { superUsers, acls: [shared] })
  const { source, target, sync, listed, own } = pair
  await assert.rejects(
    syncAcls(source, target, ALL, [], () => Promise.reject(new Error('killed'))),
    /killed/,
  )
  assert.deepEqual(await listed(), ['allow ann a'], 'no ACL is created before it is remembered')
  await sync()
  const { client: open } = await startRegistry(t, { registry: false })
  assert.match((await sync(ALL, open)).join(), /^The source .*SECURITY_DISABLED/)
  assert.match((await syncAcls(source, open, ALL, [], async () => {})).join(), /^The target .*SECURITY_DISABLED/)
  assert.deepEqual(await listed(), ['allow ann a', 'allow ann b'])
  await deleteAcls(source, await findAcls(source, {}))
  assert.deepEqual([await sync(), await listed(), own()], [[], ['allow ann a'], []])
})

const FROZEN: AclRule[] = [
  { user: '*', deny: 'write', topic: 'a' },
  { user: 'ann', allow: 'write', topic: 'a' },
  { user: 'bob', allow: 'read', topic: 'a' },
  { user: 'eve', deny: 'all', topic: '*' },
]

test('a DENY that would hit the mirror is left out, with the ALLOW that it restricts', async t => {
  const acls = [{ cluster: true } as const, { topic: '*' }, { group: '*' }].map(
    on => ({ user: 'ANONYMOUS', allow: 'all', ...on }) as const,
  )
  const { sync, listed } = await startPair(t, FROZEN, { acls })
  assert.match((await sync()).join(), /^The ACL "deny User:\* write on literal topic 'a'" is left out[^"]*$/)
  assert.deepEqual((await listed()).slice(acls.length), ['allow bob a', 'deny eve *'])
})

test('a super user copies every DENY', async t => {
  const { sync, listed } = await startPair(t, FROZEN)
  assert.deepEqual([await sync(), await listed()], [[], ['deny * a', 'allow ann a', 'allow bob a', 'deny eve *']])
})

test('a mirror that is allowed only because there are no ACLs creates none', async t => {
  const { sync, listed } = await startPair(t, FROZEN, {
    acls: [],
    options: { 'allow.everyone.if.no.acl.found': 'true' },
  })
  assert.deepEqual([(await sync()).length, await listed()], [FROZEN.length, []])
})

import assert from 'node:assert/strict'
import { startBroker } from '#src/index.js'
import { findAcls, inWords } from '#src/kafka-client/admin/acls.js'
import { allQuotas } from '#src/kafka-client/admin/quotas.js'
import { credentials } from '#src/kafka-client/admin/users.js'
import { storeRawAcls } from '../../../support/clients/raw-acls.js'
import { eventually } from '../../../support/wait.js'
import type { ConsoleSuite } from '../suite.js'
import { MARKUP } from '../tab.js'

const user = `access-${MARKUP}`

const becomes = (read: () => Promise<unknown>, expected: unknown) =>
  eventually(async () => assert.deepEqual(await read(), expected))

export async function checks({ check, client, defer }: ConsoleSuite): Promise<void> {
  await check('a user is added, changed and deleted', async tab => {
    const stored = async () => (await credentials(client)).filter(one => one.user === user).map(one => one.mechanism)
    await tab.open('/access')
    await tab.click('Add user')
    await tab.fill({ Name: user, Password: 'first', 'Password again': 'frist' })
    await tab.click('Save')
    await tab.see('The passwords differ.')
    await tab.audit('user-dialog')
    await tab.fill({ 'Password again': 'first' })
    await tab.submit('Save')
    await becomes(stored, ['SCRAM-SHA-256', 'SCRAM-SHA-512'])
    await tab.click(`Edit ${user}`)
    await tab.fill({ Password: 'second', 'Password again': 'second', 'SCRAM-SHA-256': false })
    await tab.submit('Save')
    await becomes(stored, ['SCRAM-SHA-512'])
    await tab.audit('users')
    await tab.click(`Delete ${user}`)
    await tab.submit('Delete')
    await becomes(stored, [])
  })

  await check('ACLs are added and changed, and exactly one is deleted', async tab => {
    const principal = `User:${user}`
    const stored = async () =>
      inWords(await findAcls(client, { principal })).map(one => `${one.pattern} ${one.operation}`)
    const nameOf = (operation: string) => `${principal}: allow ${operation} on topic access-orders from any host`
    await tab.open('/access?tab=acls')
    await tab.click('Add ACL')
    await tab.fill({ Principal: `${user} `, 'Resource name': ' access-orders', read: true, write: true, all: true })
    await tab.audit('acl-dialog')
    await tab.submit('Save')
    await tab.click(`Edit ${nameOf('write')}`)
    await tab.fill({ 'Match as': 'prefixed', write: false, all: true })
    await tab.submit('Save')
    await becomes(stored, ['literal all', 'literal read', 'prefixed all'])
    await tab.audit('acls')
    await tab.click(`Delete ${nameOf('all')}`)
    await tab.submit('Delete')
    await becomes(stored, ['literal read', 'prefixed all'])
  })

  await check('an ACL that matches nothing is refused, or marked if it is stored', async tab => {
    const principal = 'User:access-mistaken'
    await tab.open(`/access?tab=acls&principal=${principal}`)
    await tab.click('Add ACL')
    const attempts = [
      [principal, 'orders*', "Write 'orders', and match it as a prefix"],
      [principal, 'a, b', "Create one ACL for each: 'a', 'b'"],
      ['user:bob', 'orders', "its type must be 'User'. Write 'User:bob'"],
      ['User: bob', 'orders', "has a space or an invisible character. Write 'User:bob'"],
    ] as const
    for (const [Principal, name, advice] of attempts) {
      await tab.fill({ Principal, 'Resource name': name, Permission: 'deny', read: true })
      await tab.click('Save')
      await tab.see(advice)
    }
    await tab.fill({ Principal: principal, 'Resource type': 'group', 'Resource name': 'a,b' })
    await tab.click('Save')
    await tab.fill({ 'Save it anyway': true })
    await tab.audit('acl-objection')
    assert.deepEqual(await findAcls(client, { principal }), [])
    await tab.submit('Save')
    await tab.see('may match nothing')

    await storeRawAcls(client, { principal, resourceName: 'orders*' })
    await tab.open(`/access?tab=acls&principal=${principal}`)
    await tab.see('matches nothing')
    await tab.audit('acl-mistakes')
    for (const resource of ['topic orders*', 'group a,b']) {
      await tab.click(`Delete ${principal}: deny read on ${resource} from any host`)
      await tab.submit('Delete')
    }
    await becomes(() => findAcls(client, { principal }), [])
  })

  await check('Show ACLs has those that apply to the user, who is asked before a lock-out', async tab => {
    const others = ['alice2', 'Alice', '*'].map(user => ({ user, allow: 'read', topic: 'alice' }) as const)
    const acls = [{ user: 'alice', allow: 'alter', cluster: true } as const, ...others]
    const kafka = await startBroker({ console: true, users: { alice: 'secret' }, acls })
    defer(() => kafka.close())
    await tab.open('/access', kafka.consoleUrl!)
    await tab.logIn('alice', 'secret')
    await tab.click('Show ACLs')
    await tab.seeRows('ACLs', [['User:*'], ['User:alice']])
    await tab.audit('acls-of-user')
    await tab.click('Show all ACLs')
    await tab.see('User:alice2')

    await tab.click('Delete User:alice: allow alter on cluster kafka-cluster from any host')
    await tab.click('Delete')
    await tab.see('You (User:alice) could no longer manage ACLs')
    await tab.fill({ 'Delete it anyway': true })
    await tab.submit('Delete')
    await tab.see('Not allowed')
  })

  await check('a quota is added, changed and deleted', async tab => {
    const entity = { user, 'client-id': null }
    const stored = async () => (await allQuotas(client)).filter(quota => quota.entity.user === user)
    await tab.open('/access?tab=quotas')
    await tab.click('Add quota')
    await tab.fill({ 'Applies to': 'user client-id', User: `${user} `, 'Produce (bytes/s)': '1048576' })
    await tab.audit('quota-dialog')
    await tab.submit('Save')
    await tab.see('produce 1 MiB/s')
    await tab.audit('quotas')
    await tab.click(`Edit user ${user} with default client`)
    await tab.fill({ 'Produce (bytes/s)': '', 'Request time (%)': '12.5' })
    await tab.submit('Save')
    await becomes(stored, [{ entity, values: { request_percentage: 12.5 } }])
    await tab.see('12.5 % request time')
    await tab.click(`Delete user ${user} with default client`)
    await tab.submit('Delete')
    await becomes(stored, [])
  })

  await check('the page tells a missing authorizer from a missing permission', async tab => {
    const open = await startBroker({ console: true })
    defer(() => open.close())
    await tab.open('/access?tab=acls', open.consoleUrl!)
    await tab.see('This cluster has no authorizer')
    await tab.audit('no-authorizer')
    const guarded = await startBroker({ console: true, users: { guest: 'secret' }, acls: [] })
    defer(() => guarded.close())
    await tab.open('/access?tab=acls', guarded.consoleUrl!)
    await tab.logIn('guest', 'secret')
    await tab.see('Not allowed')
  })
}

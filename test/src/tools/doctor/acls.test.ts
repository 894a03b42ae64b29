import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AclResourceType, PermissionType } from '#src/metadata/acl/acl-codes.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { storeRawAcls } from '../../../support/clients/raw-acls.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { commandsFor } from '../../cli/admin/run.js'
import { diagnose, expectFindings } from '../../cli/doctor/setups.js'

test('a Deny that matches nothing is a finding, but an Allow or the odd name of a real group is not', async context => {
  const kafka = await startBrokerFor(context, { superUsers: ['ANONYMOUS'], topics: ['orders'] })
  const client = await clientFor(context, kafka.bootstrapServers)
  await kafka.produce('orders', 'a')
  await commandsFor(kafka).ok('consume orders -g a,b')
  await storeRawAcls(
    client,
    {},
    { resourceName: 'orders*', permissionType: PermissionType.ALLOW },
    { resourceType: AclResourceType.GROUP, resourceName: 'a,b' },
  )
  expectFindings(await diagnose(kafka.bootstrapServers))

  await storeRawAcls(client, { resourceName: 'orders*' })
  const { problem } = expectFindings(await diagnose(kafka.bootstrapServers), 'warning ineffective-acl')
  assert.match(problem, /^A Deny ACL for User:bob on topic orders\* protects nothing: .* Write 'orders'/)
})

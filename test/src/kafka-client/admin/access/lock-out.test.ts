import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { findLockOut } from '#src/kafka-client/admin/access/lock-out.js'
import { findAcls } from '#src/kafka-client/admin/acls.js'
import { clientFor } from '../../../../support/clients/kafka-client.js'

test("if the broker does not name the caller, as in Kafka, any administrator's loss is a possible lock-out", async t => {
  const acls = [
    { user: 'ann', allow: 'alter', cluster: true },
    { user: 'bob', allow: 'describe', cluster: true },
  ] as const
  await using kafka = await startBroker({ superUsers: ['ANONYMOUS'], acls })
  const client = await clientFor(t, kafka.bootstrapServers)
  const deleting = async (principal: string) => findLockOut(client, [], await findAcls(client, { principal }))
  assert.equal(await deleting('User:ann'), null)

  const toAny = client.toAny.bind(client)
  client.toAny = (api, request) => toAny(api, { ...request, unknownTaggedFields: [] })
  const lockOut = await deleting('User:ann')
  assert.match(lockOut!.message, /^User:ann could no longer manage ACLs/)
  assert.equal(lockOut!.isCertain, false)
  assert.equal(await deleting('User:bob'), null)
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CreateDelegationToken } from '#protocol/messages/create-delegation-token.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { brokerHandlers } from '#src/handlers/broker.js'
import { controllerHandlers } from '#src/handlers/controller.js'
import { versionMaxOf } from '#src/request/api-table.js'
import { allow } from '../../../support/acls.js'
import { guardedRequests, servedAs } from '../../../support/guarded-requests.js'
import { securedOptions } from '../../../support/secured-options.js'
import { until } from '../../../support/wait.js'
import { errorsOf, startSecured } from './support.js'

/** A client has no principal before these. */
const LOGIN_APIS = ['SaslHandshake', 'SaslAuthenticate']

test('every served API has a request for a client without permissions', () => {
  const covered = guardedRequests([{ name: 't', topicId: ZERO_UUID }]).flatMap(servedAs)
  const missing = Object.entries({ broker: brokerHandlers, controller: controllerHandlers }).flatMap(([kind, table]) =>
    table
      .filter(({ api }) => !LOGIN_APIS.includes(api.name))
      .filter(
        ({ api }) =>
          !covered.some(
            each => each.kind === kind && each.api === api && each.versions.includes(versionMaxOf(api, false)),
          ),
      )
      .map(({ api }) => `${api.name} on the ${kind} listener`),
  )
  assert.deepEqual(
    missing,
    [],
    "Check Kafka's permissions in the handler, and add it to test/support/guarded-requests.ts.",
  )
})

test('without permissions, every version of every API is denied and reveals no name or id', async t => {
  const { cluster, admin, logIn, grant, createTopic } = await startSecured(t)
  const topic = await createTopic('classified')
  const { name, topicId } = topic
  const succeeds = (response: unknown) => errorsOf(response).length === 0
  for (const keyType of [0, 1]) await admin(FindCoordinator, 3, { key: name, keyType })
  await until(
    () => admin(OffsetCommit, 8, { groupId: name, topics: [{ name, partitions: [{ partitionIndex: 0 }] }] }),
    succeeds,
  )
  await until(() => admin(InitProducerId, 4, { transactionalId: name, transactionTimeoutMs: 60_000 }), succeeds)
  const { tokenId } = await admin(CreateDelegationToken, 2, {})
  await grant(allow('broker', 'ALL', 'CLUSTER'))
  const forwarding = await cluster.addNode({ options: securedOptions('broker') })
  const clients = {
    broker: [await logIn('nobody'), await logIn('nobody', forwarding.bootstrapServers)],
    controller: [await logIn('nobody', cluster.bootstrapControllers)],
  }
  for (const guarded of guardedRequests([topic])) {
    const unknown = [name, topicId, tokenId].filter(secret => !JSON.stringify(guarded.request).includes(secret))
    for (const { kind, api, versions } of servedAs(guarded)) {
      for (const version of versions) {
        for (const ask of clients[kind]) {
          const response = await ask(api, version, guarded.request)
          const about = `${api.name} ${version} on the ${kind} listener: ${JSON.stringify(response)}`
          assert.deepEqual(errorsOf(response), guarded.error === 'NONE' ? [] : [guarded.error], about)
          assert(!unknown.some(secret => about.includes(secret)), about)
        }
      }
    }
  }
})

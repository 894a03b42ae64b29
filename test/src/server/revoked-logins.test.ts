import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { CreateDelegationToken } from '#protocol/messages/create-delegation-token.js'
import { ExpireDelegationToken } from '#protocol/messages/expire-delegation-token.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import type { Peer } from '#src/peers/peer.js'
import type { ClientMechanism } from '#src/security/sasl/mechanism.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { scramClient } from '#src/security/sasl/scram/client.js'
import { succeeds } from '../../support/assertions/outcomes.js'
import { peerFor } from '../../support/cluster-client.js'
import { nodeLogin, scramLogin, startSaslNodes } from '../../support/network/sasl-nodes.js'
import { waitFor } from '../../support/wait.js'
import { PLAIN_MODULE, removalRecord, SHA_256, userRecord } from '../security/sasl/support.js'

const SHA_512 = SCRAM_MECHANISMS[1]!
const alice = scramClient(SHA_256, 'alice', 'secret')
const plainUsers = (users: string) => `${PLAIN_MODULE} username=node password=n user_node=n ${users};`

function connect(t: TestContext, address: string, mechanism: ClientMechanism): Promise<Peer> {
  return peerFor(t, address, { security: { tls: null, mechanism } })
}

function isOpen(peer: Peer): Promise<boolean> {
  return succeeds(peer.send(ApiVersions, 0, {} as never))
}

/** Starts one node on which alice has the password "secret" for PLAIN and both SCRAM mechanisms. */
async function startNode(t: TestContext) {
  const options = nodeLogin('PLAIN', plainUsers('user_alice=secret user_bob=secret'))
  const nodes = await startSaslNodes(t, () => ({ ...options, 'allow.everyone.if.no.acl.found': 'true' }), [1])
  const store = (...records: MetadataRecord[]) =>
    nodes.broker(1).parts!.controller!.driver.run(() => ({ records, response: null }), { untilPublished: true })
  await store(userRecord('alice', 'secret'), userRecord('alice', 'secret', SHA_512))
  return { ...nodes, store, logIn: (mechanism: ClientMechanism) => connect(t, nodes.addressOf(1), mechanism) }
}

test('users delete closes the connections of that user on all brokers and controllers, and ends its fetches', async t => {
  const nodes = await startSaslNodes(t, () => ({ ...scramLogin('node'), 'consumer.fetch.max.wait.ms': '60000' }))
  const { ok } = nodes.commandsOf('admin')
  await ok('topics create orders -p 3 -r 1')
  await ok('acls create --principal alice --consumer --topic orders --group shop')
  for (const user of ['alice', 'bob']) await ok(`users set ${user}`, { input: 'secret' })
  await nodes.catchUp()
  const addresses = [1, 2, 3].flatMap(id => [nodes.addressOf(id), nodes.addressOf(id, true)])
  const ofAlice = await Promise.all(addresses.map(address => connect(t, address, alice)))
  const ofBob = await connect(t, addresses[0]!, scramClient(SHA_256, 'bob', 'secret'))
  const partition = nodes
    .broker(1)
    .parts!.image()
    .topics.byName('orders')!
    .partitions.findIndex(({ leader }) => leader === 1)
  const topics = [{ topic: 'orders', partitions: [{ partition, fetchOffset: 0, partitionMaxBytes: 1000 }] }]
  const fetching = ofAlice[0]!.send(Fetch, 11, { maxWaitMs: 20_000, minBytes: 1, topics })
  const fetchFails = assert.rejects(fetching)

  await ok('users delete alice --yes')
  await fetchFails
  await waitFor('closed connections', () => ofAlice.every(({ isClosed }) => isClosed))
  assert.ok(await isOpen(ofBob))
  assert.match(
    nodes.logOf(2),
    /closed 1 connection of user "alice" on listener CLIENT: its SCRAM credential was deleted/,
  )
})

test('voters that were formatted one by one report no deleted credential, until it is deleted', async t => {
  const nodes = await startSaslNodes(t, () => scramLogin('node'))
  const readLogs = () => [1, 2, 3].map(nodes.logOf).join('\n')
  assert.doesNotMatch(readLogs(), /deleted|keeping/)

  await nodes.commandsOf('admin').ok('users delete node --force --yes')
  await nodes.catchUp()
  assert.match(readLogs(), /warn keeping .* of user "node" on listener CONTROLLER: its SCRAM credential was deleted/)
})

test('a new password closes nothing, and a deletion closes only the connections of its mechanism', async t => {
  const node = await startNode(t)
  const mechanisms = [alice, scramClient(SHA_512, 'alice', 'secret'), plainClient('alice', 'secret')]
  const peers = await Promise.all(mechanisms.map(node.logIn))
  await node.store(userRecord('alice', 'changed'))
  assert.deepEqual(await Promise.all(peers.map(isOpen)), [true, true, true])
  await node.store(removalRecord('alice'))
  assert.deepEqual(await Promise.all(peers.map(isOpen)), [false, true, true])
})

test('a deletion closes connections even if the same batch creates the user again', async t => {
  const node = await startNode(t)
  const peer = await node.logIn(alice)
  await node.store(removalRecord('alice'), userRecord('alice', 'secret'))
  assert.equal(await isOpen(peer), false)
  assert.ok(await isOpen(await node.logIn(alice)))
})

test('a user who deletes itself gets the response, and loses both credentials', async t => {
  const node = await startNode(t)
  await node.store(userRecord('alice', 'secret', SHA_512), userRecord('zoe', 'secret'))
  const peer = await node.logIn(scramClient(SHA_256, 'zoe', 'secret'))
  const request = { deletions: [{ name: 'zoe', mechanism: SHA_256.type }], upsertions: [] }
  assert.equal((await peer.send(AlterUserScramCredentials, 0, request)).results[0]!.errorCode, ErrorCode.NONE)
  assert.equal(await isOpen(peer), false)

  await node.commandsOf('alice', 'secret').ok('users delete alice node2 --force --yes')
  assert.doesNotMatch(await node.commandsOf('admin').ok('users'), /alice|node2/)
})

test('a token loses its connections when it is expired, or when its owner has no credential left', async t => {
  const node = await startNode(t)
  const owner = await node.logIn(scramClient(SHA_512, 'alice', 'secret'))
  const newToken = async () => {
    const { tokenId, hmac } = await owner.send(CreateDelegationToken, 3, { renewers: [], maxLifetimeMs: -1 })
    const login = scramClient(SHA_256, tokenId, Buffer.from(hmac).toString('base64'), true)
    return { hmac: Buffer.from(hmac), login, peer: await node.logIn(login) }
  }
  const [removed, expired, kept] = [await newToken(), await newToken(), await newToken()]
  await owner.send(ExpireDelegationToken, 2, { hmac: removed.hmac, expiryTimePeriodMs: -1 })
  await owner.send(ExpireDelegationToken, 2, { hmac: expired.hmac, expiryTimePeriodMs: 0 })
  const { ok } = node.commandsOf('admin')
  await ok('users delete alice --mechanism SCRAM-SHA-256 --yes')
  assert.deepEqual(await Promise.all([removed, expired, kept].map(({ peer }) => isOpen(peer))), [false, false, true])

  await ok('users delete alice --yes')
  assert.equal(await isOpen(kept.peer), false)
  await assert.rejects(node.logIn(kept.login), /invalid credentials/)
})

test('a PLAIN user whom a dynamic config removes loses its connections, and cannot finish a login', async t => {
  const node = await startNode(t)
  const logins = [plainClient('alice', 'secret'), plainClient('bob', 'secret'), alice]
  const peers = await Promise.all(logins.map(node.logIn))
  const halfDone = await peerFor(t, node.addressOf(1))
  await halfDone.send(SaslHandshake, 1, { mechanism: 'PLAIN' })

  const name = 'listener.name.client.plain.sasl.jaas.config'
  const configs = [{ name, configOperation: 0, value: plainUsers('user_bob=changed') }]
  const request = { resources: [{ resourceType: 4, resourceName: '1', configs }], validateOnly: false }
  assert.equal((await peers[0]!.send(IncrementalAlterConfigs, 1, request)).responses[0]!.errorCode, ErrorCode.NONE)
  assert.deepEqual(await Promise.all(peers.map(isOpen)), [false, true, true])
  const { errorCode } = await halfDone.send(SaslAuthenticate, 2, { authBytes: Buffer.from('\0alice\0secret') })
  assert.equal(errorCode, ErrorCode.SASL_AUTHENTICATION_FAILED)
})

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { pbkdf2Sync } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { ErrorCode } from '#protocol/errors.js'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { CreateDelegationToken } from '#protocol/messages/create-delegation-token.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { DescribeDelegationToken } from '#protocol/messages/describe-delegation-token.js'
import { ExpireDelegationToken } from '#protocol/messages/expire-delegation-token.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { RenewDelegationToken } from '#protocol/messages/renew-delegation-token.js'
import { type EmbeddedCluster, startBroker, startCluster } from '#src/index.js'
import type { Peer } from '#src/peers/peer.js'
import { OAuthClass } from '#src/security/sasl/classes.js'
import type { ClientMechanism } from '#src/security/sasl/mechanism.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { scramClient } from '#src/security/sasl/scram/client.js'
import { freePort, listenLocally } from '../../../harness/ports.js'
import { peerFor } from '../../../support/cluster-client.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { spawnBroker } from '../../../support/spawned-broker.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { startClusterFor } from '../../../support/system/started-nodes.js'
import { bearer, signingKey } from './oauth/support.js'
import { PLAIN_MODULE, SCRAM_MODULE, SHA_256 } from './support.js'

const NEW_TOKEN = { renewers: [], maxLifetimeMs: Infinity }
const TOKENS = { 'delegation.token.secret.key': 'hunter2' }
const alice = scramClient(SHA_256, 'alice', 'hunter2')

function connect(t: TestContext, address: string, mechanism: ClientMechanism | null): Promise<Peer> {
  return peerFor(t, address, { security: { tls: null, mechanism } })
}

/** A broker that forwards requests. */
function followerOf(cluster: EmbeddedCluster): string {
  return cluster.nodes.find(node => node.nodeId !== cluster.activeControllerId)!.bootstrapServers
}

function everywhere(mechanism: string): Record<string, string> {
  return {
    'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'inter.broker.listener.name': 'PLAINTEXT',
    'sasl.enabled.mechanisms': mechanism,
    'sasl.mechanism.inter.broker.protocol': mechanism,
    'sasl.mechanism.controller.protocol': mechanism,
  }
}

async function expectNoTokenRequests(peer: Peer, hmac: Uint8Array): Promise<void> {
  const responses = [
    await peer.send(CreateDelegationToken, 3, NEW_TOKEN),
    await peer.send(RenewDelegationToken, 2, { hmac, renewPeriodMs: -1 }),
    await peer.send(ExpireDelegationToken, 2, { hmac, expiryTimePeriodMs: -1 }),
    await peer.send(DescribeDelegationToken, 3, { owners: null }),
  ]
  for (const { errorCode } of responses) assert.equal(errorCode, ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
}

test('a new user creates a token, which logs in until it is removed but cannot manage tokens', async t => {
  const cluster = await startClusterFor(t, { brokers: 2, users: { alice: 'hunter2' }, options: TOKENS })
  const address = followerOf(cluster)
  const salt = Buffer.from('salt')
  const saltedPassword = pbkdf2Sync('word', salt, 4096, 32, 'sha256')
  const upsertions = [{ name: 'bob', mechanism: 1, iterations: 4096, salt, saltedPassword }]
  await (await connect(t, address, alice)).send(AlterUserScramCredentials, 0, { upsertions, deletions: [] })
  const bob = await connect(t, address, scramClient(SHA_256, 'bob', 'word'))
  const { principalName, tokenId, hmac } = await bob.send(CreateDelegationToken, 3, NEW_TOKEN)
  assert.equal(principalName, 'bob')
  const token = scramClient(SHA_256, tokenId, Buffer.from(hmac).toString('base64'), true)
  await expectNoTokenRequests(await connect(t, address, token), hmac)
  await bob.send(ExpireDelegationToken, 2, { hmac, expiryTimePeriodMs: -1 })
  await assert.rejects(connect(t, address, token), /invalid credentials/)
})

test('a client without a login cannot manage tokens at any listener', async t => {
  const cluster = await startClusterFor(t, { brokers: 2, options: TOKENS })
  for (const address of cluster.nodes.flatMap(node => [node.bootstrapServers, node.bootstrapControllers])) {
    await expectNoTokenRequests(await connect(t, address, null), Buffer.alloc(64))
  }
})

test('controllers log in at each other with the SCRAM users of their logs', async t => {
  const dataDirectory = scratchFolder(t)
  await (await startCluster({ brokers: 2, dataDirectory, users: { alice: 'hunter2' } })).close()
  const jaas = `${SCRAM_MODULE} username=alice password=hunter2;`
  const options = {
    ...everywhere(SHA_256.name),
    ...TOKENS,
    'listener.name.controller.scram-sha-256.sasl.jaas.config': jaas,
    'listener.name.plaintext.scram-sha-256.sasl.jaas.config': jaas,
  }
  await using cluster = await startCluster({ dataDirectory, options })
  const peer = await connect(t, followerOf(cluster), alice)
  assert.equal((await peer.send(CreateDelegationToken, 3, NEW_TOKEN)).errorCode, ErrorCode.NONE)
})

test('a new cluster starts with the user of format --add-scram, who stays deleted after a restart', async t => {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-add-scram-'))
  const running: Awaited<ReturnType<typeof spawnBroker>>[] = []
  const killAll = () => Promise.all(running.splice(0).map(node => node.kill()))
  t.after(() => killAll().then(() => rmSync(directory, { recursive: true, force: true })))
  const ports = await Promise.all([freePort(), freePort()])
  const nodes = ports.map((port, nodeId) => {
    const data = join(directory, String(nodeId))
    const overrides = {
      ...everywhere(SHA_256.name),
      'node.id': String(nodeId),
      'process.roles': 'controller',
      'log.dirs': data,
      listeners: `CONTROLLER://127.0.0.1:${port}`,
      'advertised.listeners': `CONTROLLER://127.0.0.1:${port}`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': ports.map((voter, id) => `${id}@127.0.0.1:${voter}`).join(),
      'listener.name.controller.scram-sha-256.sasl.jaas.config': `${SCRAM_MODULE} username=node password=hunter2;`,
    }
    const options = Object.entries(overrides).flatMap(option => ['--override', option.join('=')])
    const users = ['node', 'alice'].map(name => `SCRAM-SHA-256=[name=${name},password=hunter2]`)
    execFileSync(process.execPath, [
      'dist/bundle/main.js',
      'format',
      ...options,
      '-t',
      'MkU3OEVBNTcwNTJENDM2Qg',
      '-S',
      ...users,
    ])
    return { port, data, overrides }
  })
  for (const node of nodes) running.push(await spawnBroker(node))
  const peers = await Promise.all(ports.map(port => connect(t, `127.0.0.1:${port}`, alice)))
  const deletion = { upsertions: [], deletions: [{ name: 'alice', mechanism: 1 }] }
  // Ask in turns until one of them is elected.
  const deadline = performance.now() + 60_000
  for (let turn = 0; ; turn++) {
    const { results } = await peers[turn % 2]!.send(AlterUserScramCredentials, 0, deletion)
    if (results[0]!.errorCode !== ErrorCode.NOT_CONTROLLER) break
    assert.ok(performance.now() < deadline, running[0]!.output)
  }
  await killAll()
  // Alone, this node has no leader and cannot catch up.
  running.push(await spawnBroker(nodes[0]!))
  await connect(t, `127.0.0.1:${ports[0]}`, scramClient(SHA_256, 'node', 'hunter2'))
  await assert.rejects(connect(t, `127.0.0.1:${ports[0]}`, alice), /invalid credentials/)
})

test('nodes of the bundled package log in with signed tokens from a provider', async t => {
  const key = signingKey('key')
  const now = Math.floor(Date.now() / 1000)
  const tokenOf = (sub: string, exp = now + 3600) =>
    key.sign({ sub, iss: 'provider', aud: 'kafka', iat: now - 900, exp })
  const provider = createServer(({ headers }, response) => {
    const isNode = headers.authorization === `Basic ${btoa('node:hunter2')}`
    response.end(JSON.stringify(isNode ? { access_token: tokenOf('node') } : { keys: [key.jwk] }))
  })
  t.after(() => provider.close())
  const url = `http://127.0.0.1:${await listenLocally(provider)}`
  const bundle: { startCluster: typeof startCluster } = await import(
    pathToFileURL(resolve('dist/bundle/index.js')).href
  )
  const options = {
    ...everywhere('OAUTHBEARER'),
    ...TOKENS,
    'sasl.server.callback.handler.class': OAuthClass.signedValidator,
    'sasl.login.callback.handler.class': OAuthClass.providerLogin,
    'sasl.oauthbearer.jwks.endpoint.url': url,
    'sasl.oauthbearer.token.endpoint.url': url,
    'sasl.oauthbearer.expected.issuer': 'provider',
    'sasl.oauthbearer.expected.audience': 'kafka',
    'sasl.oauthbearer.client.credentials.client.id': 'node',
    'sasl.oauthbearer.client.credentials.client.secret': 'hunter2',
  }
  await using cluster = await bundle.startCluster({ brokers: 2, options })
  const peer = await connect(t, followerOf(cluster), bearer(tokenOf('alice')))
  const { errorCode, principalName } = await peer.send(CreateDelegationToken, 3, NEW_TOKEN)
  assert.deepEqual([errorCode, principalName], [ErrorCode.NONE, 'alice'])
  await assert.rejects(connect(t, followerOf(cluster), bearer(tokenOf('alice', now - 600))), /invalid_token/)
})

test('no secret appears in the log or in a response about options', async t => {
  const logger = keepingLogger()
  const prefix = 'listener.name.sasl_plaintext.'
  const secret = 'sasl.oauthbearer.client.credentials.client.secret'
  const options = {
    ...TOKENS,
    [secret]: 'hunter2',
    [prefix + secret]: 'hunter2',
    [`${prefix}oauthbearer.${secret}`]: 'hunter2',
  }
  await using kafka = await startBroker({ users: { alice: 'hunter2' }, options, logger })
  await assert.rejects(connect(t, kafka.bootstrapServers, plainClient('alice', 'hunter3')), /Invalid username/)
  const peer = await connect(t, kafka.bootstrapServers, alice)
  const seen: unknown[] = [logger.lines]
  for (const resourceName of ['', '1']) {
    const resource = { resourceType: 4, resourceName }
    for (const name of [
      `${prefix}plain.sasl.jaas.config`,
      `${prefix}plain.sasl.jas.config`,
      'sasl.jaas.config',
      secret,
    ]) {
      for (const configOperation of [0, 2]) {
        const configs = [{ name, configOperation, value: `${PLAIN_MODULE} hunter4` }]
        seen.push(
          await peer.send(IncrementalAlterConfigs, 1, { resources: [{ ...resource, configs }], validateOnly: false }),
        )
      }
    }
    seen.push(
      await peer.send(DescribeConfigs, 4, {
        resources: [{ ...resource, configurationKeys: null }],
        includeSynonyms: true,
      }),
    )
  }
  const text = JSON.stringify(seen, (_, value) => (value instanceof Error ? value.stack : value))
  assert.ok(text.includes(`"name":"${prefix}plain.sasl.jaas.config","value":null`))
  assert.ok(text.includes('wrong password for user'))
  assert.equal(/.{0,200}hunter/.exec(text)?.[0], undefined)
})

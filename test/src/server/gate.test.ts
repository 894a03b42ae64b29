import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { MemoryBudget } from '#src/runtime/memory-budget.js'
import { OAuthClass } from '#src/security/sasl/classes.js'
import { LOGIN_MS_MAX, PENDING_LOGINS_MAX } from '#src/server/pending-logins.js'
import { assertNoErrors } from '../../support/assertions/logged-errors.js'
import { guardedRequests, servedAs } from '../../support/guarded-requests.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { startVirtualNode, type VirtualNode } from '../../support/virtual-node.js'
import { sized, type WireClient } from '../../support/wire-client.js'

const SECURITY = 'org.apache.kafka.common.security'
const MESSAGE_BYTES_MAX = 524_288
/** Well-formed messages with wrong credentials, by mechanism. */
const WRONG_LOGINS: Readonly<Record<string, readonly string[]>> = {
  PLAIN: ['\0alice\0guessed'],
  'SCRAM-SHA-256': ['n,,n=alice,r=abc', `c=biws,r=abc,p=${Buffer.alloc(32).toString('base64')}`],
  'SCRAM-SHA-512': ['n,,n=id,r=abc,tokenauth=true', `c=biws,r=abc,p=${Buffer.alloc(64).toString('base64')}`],
  OAUTHBEARER: ['n,,\x01auth=Bearer eyJhbGciOiJub25lIn0.e30.\x01\x01', '\x01'],
}
const REQUESTS = guardedRequests([{ name: 'intruded', topicId: ZERO_UUID }]).flatMap(guarded =>
  servedAs(guarded).map(served => ({ ...served, request: guarded.request })),
)

/** A node with the smallest memory budget. */
function start(t: TestContext): Promise<VirtualNode> {
  t.mock.method(process, 'constrainedMemory', () => 128 * 1048576)
  return startVirtualNode(t, {
    listeners: 'OUTER://127.0.0.1:0',
    'listener.security.protocol.map': 'OUTER:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'sasl.enabled.mechanisms': Object.keys(WRONG_LOGINS).join(),
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.outer.plain.sasl.jaas.config': `${SECURITY}.plain.PlainLoginModule required user_alice="secret";`,
    'listener.name.outer.oauthbearer.sasl.server.callback.handler.class': OAuthClass.unsecuredValidator,
    'listener.name.outer.oauthbearer.sasl.jaas.config': `${SECURITY}.oauthbearer.OAuthBearerLoginModule required;`,
  })
}

function exchanging(node: VirtualNode): WireClient {
  const client = node.connect()
  client.ask(SaslHandshake, 1, { mechanism: 'PLAIN' })
  return client
}

function loggedIn(node: VirtualNode): WireClient {
  const client = exchanging(node)
  assert.equal(client.ask(SaslAuthenticate, 2, { authBytes: Buffer.from('\0alice\0secret') }).errorCode, ErrorCode.NONE)
  return client
}

const STRANGERS: Readonly<Record<string, (node: VirtualNode) => void>> = {
  'announce tiny requests': node => {
    for (let i = 0; i < PENDING_LOGINS_MAX; i++) node.connect().transport.feed(sized(Buffer.alloc(0), 1))
  },
  'send parts of large requests': node => {
    for (let i = 0; i < 40; i++) node.connect().transport.feed(sized(Buffer.alloc(100_000), MESSAGE_BYTES_MAX))
  },
  'wait for the refusal of large messages': node => {
    for (const client of Array.from({ length: 70 }, () => exchanging(node))) {
      client.send(SaslAuthenticate, 2, { authBytes: Buffer.alloc(MESSAGE_BYTES_MAX - 100) })
    }
  },
}

for (const [name, act] of Object.entries(STRANGERS)) {
  test(`a client that has logged in does not wait for the memory of strangers who ${name}`, async t => {
    const node = await start(t)
    const client = loggedIn(node)
    act(node)
    await node.clock.advance(0)
    for (const paddingBytes of [0, 30_000, 1_000_000]) {
      const request = client.frame(ApiVersions, 0, {} as never).subarray(4)
      client.transport.feed(sized(Buffer.concat([request, Buffer.alloc(paddingBytes)])), 20_000)
      assert.notEqual(client.receiveFrame(), null, `padded with ${paddingBytes} bytes`)
    }
  })
}

test('a request before the login cannot become thousands of objects', async t => {
  const node = await start(t)
  const unknownTaggedFields = Array.from({ length: 5000 }, (_, tag) => ({ tag, data: Buffer.alloc(0) }))
  const request = { clientSoftwareName: 'a', clientSoftwareVersion: '1', unknownTaggedFields }
  assert.equal(loggedIn(node).ask(ApiVersions, 3, request).errorCode, ErrorCode.NONE)
  const stranger = node.connect()
  stranger.send(ApiVersions, 3, request)
  assert.ok(stranger.transport.isDestroyed && stranger.receiveFrame() === null)
})

test('the log keeps only the beginning of an unknown mechanism', async t => {
  const node = await start(t)
  node.connect().send(SaslHandshake, 1, { mechanism: '\x01'.repeat(30_000) })
  assert.match(node.warnings().at(-1)!, /is not enabled; use PLAIN/)
})

function damaged(random: SeededRandom, frame: Buffer): Buffer {
  const at = random.below(frame.length)
  const damages = [
    () => Buffer.from(frame).fill(random.below(256), at, at + 1),
    () => sized(frame.subarray(4, at)),
    () => sized(Buffer.concat([frame.subarray(4, at), random.bytes(random.below(40))])),
    () => frame.subarray(0, at),
    () => random.bytes(at),
    () => Buffer.concat([frame, frame]),
    () => Buffer.alloc(0),
  ]
  return random.pick(damages)()
}

/** A failing login with other requests in between. Metadata would create a topic and show the address of the node. */
function randomTraffic(random: SeededRandom, client: WireClient): Buffer {
  const [mechanism, messages] = random.pick(Object.entries(WRONG_LOGINS))
  const version = random.below(2)
  const frames = [
    client.frame(ApiVersions, random.below(4), { clientSoftwareName: 'a', clientSoftwareVersion: '1' }),
    client.frame(SaslHandshake, version, { mechanism }),
    ...messages
      .map(message => Buffer.from(message))
      .map(authBytes =>
        version === 0 ? sized(authBytes) : client.frame(SaslAuthenticate, random.below(3), { authBytes }),
      ),
  ]
  const { api, versions, request } = random.pick(REQUESTS)
  const metadata = client.frame(Metadata, 1, { topics: [{ name: 'intruded' }] })
  for (const frame of [client.frame(api, random.pick(versions), request as never), metadata]) {
    frames.splice(random.below(2 * frames.length), 0, frame)
  }
  return Buffer.concat([...frames.map(frame => (random.below(5) === 0 ? damaged(random, frame) : frame)), metadata])
}

test('random and damaged logins get nothing served, leak no memory and leave the node working', async t => {
  const random = new SeededRandom(testSeed())
  t.diagnostic(`SEED=${random.seed}`)
  const node = await start(t)
  const take = t.mock.method(MemoryBudget.prototype, 'take')
  const user = loggedIn(node)
  const budget = take.mock.calls[0]!.this as MemoryBudget
  take.mock.restore()
  const usedBefore = budget.used
  const strangers = Array.from({ length: 600 }, () => node.connect())
  const unsent = strangers.map(client => randomTraffic(random, client))
  for (let round = 0; round < 10; round++, await node.clock.advance(30)) {
    strangers.forEach(({ transport }, index) => {
      unsent[index] = transport.feed(unsent[index]!, 1 + random.below(2 ** random.below(10)))
      if (random.below(30) === 0) transport.close(null)
    })
  }
  await node.clock.advance(LOGIN_MS_MAX)
  assert.ok(strangers.every(({ transport }) => transport.isDestroyed))
  const received = Buffer.concat(strangers.map(({ transport }) => transport.take()))
  assert.ok(received.includes('Invalid username or password') && received.includes('invalid_token'))
  assert.equal(budget.used, usedBefore)
  for (const client of [user, loggedIn(node)]) {
    const { brokers, topics } = await node.ask(client, Metadata, 1, { topics: null })
    assert.deepEqual(topics, [])
    assert.ok(!received.includes(brokers[0]!.host))
  }
  assertNoErrors(node.logger.lines)
  assert.doesNotMatch(JSON.stringify(node.logger.lines), /unexpected error/)
})

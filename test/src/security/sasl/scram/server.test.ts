import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MetadataRecord } from '#src/metadata/record.js'
import { SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { tokenHmac } from '#src/security/delegation-token.js'
import type { ServerLogin } from '#src/security/sasl/mechanism.js'
import { PROVISIONAL_SESSION_MS } from '#src/security/sasl/scram/accounts.js'
import { scramClient } from '#src/security/sasl/scram/client.js'
import { parseServerFirst } from '#src/security/sasl/scram/messages.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { TestController } from '../../../controller/support.js'
import { converse, damaged, logIn, removalRecord, SaslRig, SHA_256, userRecord } from '../support.js'

const alice = scramClient(SHA_256, 'alice', 'secret')
const ALICE = userRecord('alice', 'secret')

async function open(...records: MetadataRecord[]) {
  const rig = new SaslRig()
  if (records.length > 0) rig.publish(...records)
  const sasl = await rig.open({
    'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512',
    'delegation.token.secret.key': 'key',
  })
  return { rig, sasl, begin: () => sasl.listener('A')!.begin(SHA_256.name) }
}

async function challengeOf(server: ServerLogin, first: Buffer): Promise<Buffer> {
  const step = await server.step(first)
  assert.ok(step.kind === 'challenge')
  return step.bytes
}

async function messagesOfAlice(server: ServerLogin) {
  const client = alice.begin()
  const first = (await client.step(null))!
  return { first, final: (await client.step(await challengeOf(server, first)))! }
}

test('a user logs in with the password of the mechanism', async () => {
  const name = 'a,b=2Cü'
  const { sasl } = await open(...SCRAM_MECHANISMS.map(scram => userRecord(name, `ü${scram.name}`, scram)))
  for (const scram of SCRAM_MECHANISMS) {
    assert.equal(await logIn(sasl, scramClient(scram, name, `ü${scram.name}`)), name)
    assert.match(await logIn(sasl, scramClient(scram, name, 'other')), /^wrong password/)
  }
})

test('an unknown user gets a plausible salt, the same on every node, and fails like a wrong password', async () => {
  const cluster = new TestController().addBrokers(1, 2)
  const records = [...cluster.log, userRecord('alice', 'other', SHA_256, 8192)]
  const saltingOf = async (user: string) => {
    const first = parseServerFirst(await challengeOf((await open(...records)).begin(), Buffer.from(`n,,n=${user},r=x`)))
    return `${first?.salt} ${first?.iterations}`
  }
  assert.equal(await saltingOf('bob'), await saltingOf('bob'))
  assert.notEqual(await saltingOf('bob'), await saltingOf('carol'))
  for (const user of ['alice', 'bob']) {
    assert.match(await saltingOf(user), /^[0-9a-z]{23,26} 8192$/)
    const step = await converse((await open(...records)).begin(), scramClient(SHA_256, user, 'secret'))
    assert.deepEqual({ ...step, reason: '' }, { kind: 'failure', message: null, reason: '' })
  }
})

test('a recorded login, a second attempt, another identity and a user deleted meanwhile are refused', async () => {
  const { rig, begin } = await open(ALICE)
  const [original, replayed, late] = [begin(), begin(), begin()]
  const { first, final } = await messagesOfAlice(original)
  await challengeOf(replayed, first)
  assert.equal((await replayed.step(final)).kind, 'failure')
  await original.step(Buffer.from('wrong'))
  assert.equal((await original.step(final)).kind, 'failure')
  for (const text of ['n,a=admin,n=alice,r=x', `n,,n=alice,r=${'x'.repeat(9000)}`]) {
    assert.equal((await begin().step(Buffer.from(text))).kind, 'failure')
  }
  const begun = await messagesOfAlice(late)
  rig.publish(removalRecord('alice'))
  assert.equal((await late.step(begun.final)).kind, 'failure')
})

test('damaged messages never log in', async () => {
  const random = new SeededRandom(testSeed())
  const { begin } = await open(ALICE)
  // The last characters of base64 have unused bits.
  const meaning = (message: Buffer) =>
    message.toString().replace(/(?<=,p=).*/, proof => Buffer.from(proof, 'base64').toString('hex'))
  for (let round = 0; round < 2000; round++) {
    const server = begin()
    const { first, final } = await messagesOfAlice(server)
    assert.notEqual((await begin().step(damaged(random, first))).kind, 'success', `seed ${random.seed}`)
    const changed = damaged(random, final)
    if (meaning(changed) === meaning(final)) continue
    assert.equal((await server.step(changed)).kind, 'failure', `seed ${random.seed}`)
  }
})

test('a delegation token logs in as its owner until it expires', async () => {
  const { rig, sasl, begin } = await open()
  const end = rig.clock.wallTime() + 1000
  const times = { issueTimestamp: 0, maxTimestamp: end, expirationTimestamp: end }
  const value = { tokenId: 'id', owner: 'User:a:b', requester: 'User:admin', renewers: [], ...times }
  rig.publish({ type: 'DelegationTokenRecord', version: 0, value })
  const hmac = tokenHmac('key', 'id').toString('base64')
  const step = await converse(begin(), scramClient(SHA_256, 'id', hmac, true))
  assert.ok(step.kind === 'success')
  assert.deepEqual([step.principal, step.expiresAt], [{ type: 'User', name: 'a:b', tokenAuthenticated: true }, end])
  assert.match(await logIn(sasl, scramClient(SHA_256, 'id', hmac)), /^unknown user/)
  assert.match(await logIn(sasl, scramClient(SHA_256, 'id', 'other', true)), /^wrong HMAC/)
  assert.match(await logIn(sasl, scramClient(SHA_256, 'other', hmac, true)), /^unknown delegation token/)
  await rig.clock.advance(1001)
  assert.match(await logIn(sasl, scramClient(SHA_256, 'id', hmac, true)), /^expired/)
})

test('until metadata is published, users on the disk get a short session, and deleted ones stay deleted', async () => {
  const start: MetadataRecord = { type: 'BeginTransactionRecord', version: 0, value: { name: null } }
  const abort: MetadataRecord = { type: 'AbortTransactionRecord', version: 0, value: { reason: null } }
  const end: MetadataRecord = { type: 'EndTransactionRecord', version: 0, value: {} }
  const bob = userRecord('bob', 'x')
  for (const [stored, isKnown] of [
    [[], true],
    [[ALICE], true],
    [[start, bob], true],
    [[start, bob, abort], true],
    [[start, bob, end], false],
    [[ALICE, removalRecord('alice')], false],
  ] as const) {
    const { rig, sasl, begin } = await open()
    rig.bootstrap.push(ALICE)
    rig.stored.push(...stored)
    const step = await converse(begin(), alice)
    assert.equal(step.kind === 'success' && step.expiresAt, isKnown && rig.clock.wallTime() + PROVISIONAL_SESSION_MS)
    rig.publish(bob)
    assert.equal(await logIn(sasl, alice), 'unknown user "alice"')
  }
})

test('a login with a user from the disk tells a replaced credential from a deleted one', async () => {
  const { rig, begin } = await open()
  rig.bootstrap.push(ALICE)
  const step = await converse(begin(), alice)
  assert.ok(step.kind === 'success')
  rig.publish(ALICE)
  assert.equal(step.findRevocation!(), null)
  rig.publish(userRecord('alice', 'other'))
  assert.match(step.findRevocation!()!, /differs from the cluster's/)
  rig.publish(removalRecord('alice'))
  assert.match(step.findRevocation!()!, /was deleted/)
})

test('a flag for channel binding is refused as in Kafka, and the log says what to change', async () => {
  const { begin } = await open(ALICE)
  for (const flag of ['y', 'p=tls-unique']) {
    const step = await begin().step(Buffer.from(`${flag},,n=alice,r=x`))
    assert.ok(step.kind === 'failure')
    assert.match(step.reason, /for channel binding, which Kafka refuses too. Turn channel binding off/)
  }
})

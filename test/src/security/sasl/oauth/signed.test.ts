import assert from 'node:assert/strict'
import { createHmac } from 'node:crypto'
import { test } from 'node:test'
import { OAuthClass } from '#src/security/sasl/classes.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { damaged, logIn, mapOf, type Options, SaslRig, saslConfig } from '../support.js'
import { bearer, signingKey, unsignedToken } from './support.js'

const KEYS_URL = 'listener.name.a.oauthbearer.sasl.oauthbearer.jwks.endpoint.url'
const OPTIONS = {
  'sasl.enabled.mechanisms': 'OAUTHBEARER',
  'listener.name.a.oauthbearer.sasl.server.callback.handler.class': OAuthClass.signedValidator,
  [KEYS_URL]: 'https://provider.invalid/keys?key=hunter2',
  'sasl.oauthbearer.expected.audience': 'kafka,ottla',
  'sasl.oauthbearer.expected.issuer': 'provider',
}
const now = new SaslRig().clock.wallTime() / 1000
const claims = { sub: 'alice', iss: 'provider', aud: 'kafka', iat: now - 100, exp: now + 86_400 }
const [first, second] = [signingKey('first', 'RS256'), signingKey('second')]

async function open(options: Options = {}, rig = new SaslRig()) {
  rig.respond = () => ({ keys: [first.jwk, { kty: 'oct', kid: 'shared', k: 'a2V5' }] })
  const sasl = await rig.open({ ...OPTIONS, ...options })
  return { rig, sasl, check: (token: string) => logIn(sasl, bearer(token)) }
}

test('a signed token needs valid times, issuer, audience and user', async () => {
  const { check } = await open()
  for (const [change, expected] of [
    [{}, /^alice$/],
    [{ aud: ['other', 'ottla'], exp: now - 29 }, /^alice$/],
    [{ nbf: now + 30 }, /^alice$/],
    [{ exp: now - 30 }, /expired/],
    [{ nbf: now + 31 }, /not valid yet/],
    [{ exp: undefined }, /"exp"/],
    [{ iat: undefined }, /"iat"/],
    [{ iss: 'other' }, /issuer/],
    [{ aud: 'kafka2' }, /audience/],
    [{ aud: undefined }, /audience/],
    [{ sub: 7 }, /no user name/],
    [{ scope: ['a', 'a'] }, /repeated/],
  ] as const) {
    assert.match(await check(first.sign({ ...claims, ...change })), expected)
  }
})

test('only the public keys of the provider count', async () => {
  const { check } = await open()
  const shared = unsignedToken(claims, { alg: 'HS256', kid: 'shared' })
  for (const token of [
    unsignedToken(claims),
    unsignedToken(claims, { alg: 'RS256', kid: 'first' }),
    shared + createHmac('sha256', 'key').update(shared.slice(0, -1)).digest('base64url'),
    second.sign(claims, { kid: 'first' }),
    second.sign(claims, { jwk: second.jwk }),
  ]) {
    assert.match(await check(token), /cannot verify its signature/)
  }
})

test('a damaged message logs in only if its signed part is intact', async () => {
  const random = new SeededRandom(testSeed())
  const { sasl } = await open()
  const token = first.sign(claims)
  const valid = (await bearer(token).begin().step(null))!
  for (let round = 0; round < 1500; round++) {
    const message = damaged(random, valid)
    const { kind } = await sasl.listener('A')!.begin('OAUTHBEARER').step(message)
    assert.ok(kind !== 'success' || message.includes(token.slice(0, -1)), `seed ${random.seed}`)
  }
})

test('a new key works at once, but unknown keys cause few requests', async () => {
  const { rig, check } = await open()
  rig.respond = () => ({ keys: [second.jwk] })
  assert.equal(await check(second.sign(claims)), 'alice')
  for (let round = 0; round < 20; round++) assert.match(await check(first.sign(claims)), /no applicable key/)
  assert.equal(rig.requests.length, 2)
})

test('keys outlast a failure of the provider, and are refreshed until the node stops', async () => {
  const { rig, sasl, check } = await open()
  rig.respond = () => 404
  await rig.clock.advance(3_600_000)
  assert.equal(await check(first.sign(claims)), 'alice')
  assert.match(rig.log, /previous keys remain.*HTTP status 404/)
  assert.doesNotMatch(rig.log, /hunter2/)
  rig.respond = () => ({ keys: [] })
  await rig.clock.advance(60_000)
  assert.match(await check(first.sign(claims)), /no applicable key/)
  sasl.close()
  assert.equal(rig.clock.timerCount, 0)
})

test('a changed file of keys is read again', async () => {
  const rig = new SaslRig()
  rig.files.set('/my keys', `\ufeff${JSON.stringify({ keys: [first.jwk] })}\r\n`)
  const { check } = await open({ [KEYS_URL]: 'file:/my%20keys' }, rig)
  assert.equal(await check(first.sign(claims)), 'alice')
  rig.files.set('/my keys', '{"keys": []}')
  await rig.clock.advance(1000)
  assert.match(await check(first.sign(claims)), /no applicable key/)
})

test('the start fails without keys, audience or issuer', async () => {
  await assert.rejects(open({ 'sasl.oauthbearer.expected.audience': '' }), /allow.unverified.audience=true/)
  await assert.rejects(open({ 'sasl.oauthbearer.expected.issuer': '' }), /allow.unverified.issuer=true/)
  await assert.rejects(open({ [KEYS_URL]: '/keys' }), /expected a URL/)
  await assert.rejects(open({ 'sasl.oauthbearer.jwt.validator.class': OAuthClass.clientJwtValidator }), /cannot use/)
  const rig = new SaslRig()
  rig.respond = () => 503
  await assert.rejects(rig.open(OPTIONS), { name: 'SaslConfigError', message: /HTTP status 503/ })
  assert.equal(rig.requests.length, 8)
  rig.respond = () => ({ keys: [1] })
  await assert.rejects(rig.open(OPTIONS), /expected a JSON Web Key Set/)
})

test('a URL must be static, or listed in the system property', async () => {
  const { rig, sasl } = await open()
  await sasl.onOptions(saslConfig(OPTIONS).withDynamic(new Map(), mapOf({ [KEYS_URL]: 'http://other.invalid' })).config)
  assert.match(rig.log, /not allowed/)
  rig.systemProperties.set('org.apache.kafka.sasl.oauthbearer.allowed.urls', 'http://other.invalid')
  await assert.rejects(rig.open(OPTIONS), /not allowed/)
  assert.equal(rig.requests.length, 1)
})

test('options that change while the provider fails are applied when it is back', async () => {
  const { rig, sasl, check } = await open()
  rig.respond = () => 404
  await sasl.onOptions(saslConfig({ ...OPTIONS, 'sasl.oauthbearer.expected.issuer': 'other' }))
  assert.match(await check(first.sign(claims)), /its configs are not in effect: .*HTTP status 404/)
  rig.respond = () => ({ keys: [first.jwk] })
  const applied = new Promise<void>(resolve => {
    rig.logger.info = (_, message) => (message.startsWith('applied') ? resolve() : undefined)
  })
  await Promise.all([rig.clock.advance(1000), applied])
  assert.match(await check(first.sign(claims)), /issuer is not other/)
  sasl.close()
  assert.equal(rig.clock.timerCount, 0)
})

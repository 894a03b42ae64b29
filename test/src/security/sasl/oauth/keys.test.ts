import assert from 'node:assert/strict'
import { constants, generateKeyPairSync, sign } from 'node:crypto'
import { test } from 'node:test'
import { OAuthClass } from '#src/security/sasl/classes.js'
import { toJwk } from '../../../../support/fixtures/jwk.js'
import { logIn, SaslRig } from '../support.js'
import { bearer, signingKey, unsignedToken } from './support.js'

const now = new SaslRig().clock.wallTime() / 1000
const claims = { sub: 'alice', aud: 'kafka', iat: now - 100, exp: now + 100 }
const [rsa, first, second] = [signingKey('rsa', 'RS256'), signingKey('key'), signingKey('key')]

/** The user of the token, or the reason why it is refused. */
async function check(keys: readonly unknown[] | string, token: string, rig = new SaslRig()): Promise<string> {
  rig.files.set('/keys', typeof keys === 'string' ? keys : JSON.stringify({ keys }))
  const sasl = await rig.open({
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.a.oauthbearer.sasl.server.callback.handler.class': OAuthClass.signedValidator,
    'sasl.oauthbearer.jwks.endpoint.url': 'file:/keys',
    'sasl.oauthbearer.expected.audience': 'kafka',
    'sasl.oauthbearer.allow.unverified.issuer': 'true',
  })
  return logIn(sasl, bearer(token))
}

test('a key works with any members that Kafka accepts', async () => {
  const padded = Buffer.concat([Buffer.alloc(1), Buffer.from(rsa.jwk.n!, 'base64url')]).toString('base64')
  for (const change of [
    { key_ops: ['sign', 'verify'] },
    { key_ops: ['verify', 'verify', 'encrypt'] },
    { alg: 'RSA-OAEP' },
    { use: null, alg: null, key_ops: null, ext: 'yes' },
    { n: padded },
    toJwk(rsa.privateKey),
  ]) {
    assert.equal(await check([{ ...rsa.jwk, ...change }], rsa.sign(claims)), 'alice', Object.keys(change).join())
  }
  assert.equal(await check(`{"keys": [${JSON.stringify(rsa.jwk)},\n],}`, rsa.sign(claims)), 'alice')
})

test('a key for another purpose or another certificate is not used', async () => {
  for (const change of [{ use: 'enc' }, { key_ops: ['sign'] }, { x5t: 'other' }, { x5c: ['AAAA'] }]) {
    assert.match(await check([{ ...rsa.jwk, ...change }], rsa.sign(claims, { x5t: 'own' })), /no applicable key/)
  }
})

test('of several keys that fit, the first one counts', async () => {
  assert.equal(await check([first.jwk, first.jwk], first.sign(claims)), 'alice')
  assert.equal(await check([first.jwk, second.jwk], first.sign(claims, { kid: undefined })), 'alice')
  assert.match(await check([first.jwk, second.jwk], second.sign(claims)), /not made with the key "key"/)
  assert.equal(await check([{ ...first.jwk, alg: 'ES384' }, second.jwk], second.sign(claims)), 'alice')
})

test('a broken key is logged and does not affect the others', async () => {
  const rig = new SaslRig()
  assert.equal(await check([null, { ...first.jwk, x: undefined }, first.jwk], first.sign(claims), rig), 'alice')
  assert.match(rig.log, /the OAuth key ."key." is ignored: ."x." is missing/)
})

test('PSS and EdDSA work, but a short RSA key and the name Ed25519 do not', async () => {
  const pss = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 48 }
  const edwards = generateKeyPairSync('ed25519')
  for (const [alg, hash, pair, options, expected] of [
    ['PS384', 'sha384', rsa, pss, /^alice$/],
    ['EdDSA', null, edwards, {}, /^alice$/],
    ['EdDSA', null, generateKeyPairSync('ed448'), {}, /^alice$/],
    ['Ed25519', null, edwards, {}, /the algorithm "Ed25519" is not one of/],
    ['RS256', 'sha256', generateKeyPairSync('rsa', { modulusLength: 1024 }), {}, /fewer than 2048 bits/],
    ['ES384', 'sha384', first, { dsaEncoding: 'ieee-p1363' }, /is not P-384/],
  ] as const) {
    const start = unsignedToken(claims, { alg })
    const signature = sign(hash, Buffer.from(start.slice(0, -1)), { key: pair.privateKey, ...options })
    const keys = [toJwk(pair.publicKey)]
    assert.match(await check(keys, start + signature.toString('base64url')), expected)
  }
})

test('a correctly signed token is refused if Kafka refuses its header or its claims', async () => {
  for (const [change, header, expected] of [
    [{ jti: 1 }, {}, /"jti" is not a string/],
    [{ iss: ['a'] }, {}, /"iss" is not a string/],
    [{ aud: ['kafka', 1] }, {}, /"aud" is not a string/],
    [{ aud: ['a', 'b'] }, {}, /its audience is not kafka, but "a, b"/],
    [{ exp: now + 1, nbf: now + 2 }, {}, /has expired before/],
    [{ exp: now - 29.5 }, {}, /has expired/],
    [{ exp: 1e17 }, {}, /"exp"/],
    [{}, { kid: 1 }, /"kid" is not a string/],
    [{}, { cty: 'JWT' }, /contains another token/],
    [{}, { crit: ['x'], x: 1 }, /critical header/],
  ] as const) {
    assert.match(await check([first.jwk], first.sign({ ...claims, ...change }, header)), expected)
  }
  const twice = JSON.stringify(claims).replace('}', ',"s\\u0075b":"admin"}')
  const start = `${unsignedToken({}, { alg: 'RS256' }).split('.')[0]}.${Buffer.from(twice).toString('base64url')}`
  const token = `${start}.${sign('sha256', Buffer.from(start), rsa.privateKey).toString('base64url')}`
  assert.match(await check([rsa.jwk], token), /two members with the same name/)
})

test('a no-break space stays in the name of a user, who is not the user without it', async () => {
  assert.equal(await check([first.jwk], first.sign({ ...claims, sub: ' admin\u00a0\t' })), 'admin\u00a0')
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { jwtVerify } from 'jose'
import { OAuthClass } from '#src/security/sasl/classes.js'
import { openClientLogin } from '#src/security/sasl/client-mechanism.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { mapOf, OAUTH_MODULE, type Options, SaslRig } from '../support.js'
import { signingKey, unsignedToken } from './support.js'

const SECRET = { 'sasl.jaas.config': `${OAUTH_MODULE} clientId=node clientSecret=hunter2 scope="a b" extension_x=y;` }

async function open(options: Options, rig = new SaslRig()) {
  rig.respond = () => ({ access_token: unsignedToken({ exp: rig.clock.wallTime() / 1000 + 3600 }) })
  const properties = mapOf({
    'sasl.mechanism': 'OAUTHBEARER',
    'sasl.login.callback.handler.class': OAuthClass.providerLogin,
    'sasl.oauthbearer.token.endpoint.url': 'https://provider.invalid/token',
    ...options,
  })
  const client = await openClientLogin(properties, rig)
  return { rig, client, message: async () => String(await client.begin().step(null)) }
}

test('logins share a token from client credentials until its refresh time', async () => {
  const { rig, message } = await open(SECRET)
  const [first] = await Promise.all([message(), message()])
  assert.ok(first.endsWith('\x01x=y\x01\x01'))
  assert.deepEqual(
    rig.requests.map(({ headers, body }) => [headers.authorization, body]),
    [[`Basic ${btoa('node:hunter2')}`, 'grant_type=client_credentials&scope=a+b']],
  )
  await rig.clock.advance(0.79 * 3_600_000)
  assert.equal(await message(), first)
  await rig.clock.advance(0.07 * 3_600_000)
  assert.notEqual(await message(), first)
})

test('while the provider fails, the token is used until it expires', async () => {
  const { rig, message } = await open(SECRET)
  const first = await message()
  rig.respond = () => 401
  await rig.clock.advance(3_500_000)
  assert.deepEqual([await message(), await message(), rig.requests.length], [first, first, 2])
  await rig.clock.advance(100_000)
  await assert.rejects(message(), /no valid OAuth token: .*HTTP status 401/)
  assert.doesNotMatch(rig.log, /hunter2/)
})

test('a token that a server refuses is replaced', async () => {
  const { rig, client, message } = await open(SECRET)
  const first = await message()
  await client.begin().step(Buffer.from('{"status":"invalid_token"}'))
  await rig.clock.advance(5000)
  assert.notEqual(await message(), first)
})

test('a token file is read for each login', async () => {
  const rig = new SaslRig()
  rig.files.set('/token', 'a.b.c')
  const { message } = await open({ 'sasl.oauthbearer.token.endpoint.url': 'file:///token' }, rig)
  rig.files.set('/token', 'd.e.f\r\n')
  assert.equal(await message(), 'n,,\x01auth=Bearer d.e.f\x01\x01')
})

test('an assertion is signed with an encrypted key, or comes from a file', async () => {
  const rig = new SaslRig()
  const { privateKey, publicKey } = signingKey('key')
  rig.files.set('/key', privateKey.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'word' }))
  rig.files.set('/template', '{"header": {"kid": "key"}, "payload": {"aud": "provider"}}').set('/ready', 'a.b.c\n')
  const options = {
    'sasl.oauthbearer.assertion.algorithm': 'es256',
    'sasl.oauthbearer.assertion.claim.iss': 'node',
    'sasl.oauthbearer.assertion.private.key.file': '/key',
    'sasl.oauthbearer.assertion.private.key.passphrase': 'word',
    'sasl.oauthbearer.assertion.template.file': '/template',
  }
  const formOf = async (more: Options) => {
    await (await open({ ...options, ...more }, rig)).message()
    return Object.fromEntries(new URLSearchParams(rig.requests.at(-1)!.body!))
  }
  const iat = rig.clock.wallTime() / 1000
  const signed = await jwtVerify((await formOf({})).client_assertion!, publicKey, { currentDate: new Date(iat * 1000) })
  assert.deepEqual(signed.payload, { iss: 'node', aud: 'provider', iat, exp: iat + 300, nbf: iat - 60 })
  assert.deepEqual(signed.protectedHeader, { kid: 'key', alg: 'ES256', typ: 'JWT' })
  assert.deepEqual(
    await formOf({
      'sasl.oauthbearer.jwt.retriever.class': OAuthClass.jwtBearerRetriever,
      'sasl.oauthbearer.assertion.file': '/ready',
    }),
    { grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer', assertion: 'a.b.c' },
  )
  await assert.rejects(formOf({ 'sasl.oauthbearer.assertion.private.key.passphrase': 'x' }), /passphrase is wrong/)
  await assert.rejects(formOf({ 'sasl.oauthbearer.assertion.algorithm': 'RS256' }), /cannot sign with RS256/)
  await assert.rejects(open({}), /client.id: this config is required/)
})

test("the provider's description of an error is kept, short, on one line and without the secret", async () => {
  for (const [status, body, expected] of [
    [
      401,
      { error: 'invalid_client', error_description: 'Bad\n\u2028hunter2' },
      'error "invalid_client": "Bad\\n\\u{2028}[hidden]"',
    ],
    [400, { errorCode: 'E01', errorSummary: 'No such client' }, 'HTTP status 400, error "E01": "No such client"'],
    [400, { error_description: 'AADSTS1: No.\r\nTrace ID: 1' }, 'HTTP status 400: "AADSTS1: No."'],
    [400, { error_description: 'x'.repeat(9000) }, `: "${'x'.repeat(300)}..."`],
    [200, { error: 'slow_down', error_description: 'Wait' }, 'no access_token, error "slow_down": "Wait"'],
    [302, {}, 'Ottla follows no redirects, so set the final URL'],
  ] as const) {
    const { rig, message } = await open(SECRET)
    rig.web.request = async () => ({ status, body: Buffer.from(JSON.stringify(body)) })
    const error = await message().catch(String)
    assert.equal(error.slice(-expected.length), expected)
  }
})

test("the provider's certificate is checked with the trust store in Java's system properties", async () => {
  const rig = new SaslRig()
  const { certificate } = CertificateAuthority.create({ now: rig.clock.wallTime(), days: 1 })
  rig.systemProperties.set('javax.net.ssl.trustStore', '/ca.pem').set('javax.net.ssl.trustStoreType', 'PEM')
  await (await open(SECRET, rig)).message()
  assert.equal(rig.requests[0]!.tls, null)
  assert.match(rig.log, /ca.pem does not exist/)
  rig.files.set('/ca.pem', certificate)
  await (await open(SECRET, rig)).message()
  assert.equal(rig.requests[1]!.tls?.trusted?.length, 1)
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OAuthClass } from '#src/security/sasl/classes.js'
import { openClientLogin } from '#src/security/sasl/client-mechanism.js'
import { converse, logIn, mapOf, OAUTH_MODULE, SaslRig } from '../support.js'
import { bearer, unsignedToken } from './support.js'

const rig = new SaslRig()
const now = rig.clock.wallTime() / 1000
const open = (jaas = '') =>
  rig.open({
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.a.oauthbearer.sasl.server.callback.handler.class': OAuthClass.unsecuredValidator,
    'listener.name.a.oauthbearer.sasl.jaas.config': `${OAUTH_MODULE} ${jaas};`,
  })
const client = (jaas: string) =>
  openClientLogin(mapOf({ 'sasl.mechanism': 'OAUTHBEARER', 'sasl.jaas.config': `${OAUTH_MODULE} ${jaas};` }), rig)

test('an unsecured token needs a user and valid times, and the listener warns', async () => {
  const sasl = await open()
  assert.match(rig.log, /anyone can authenticate as any user/)
  for (const [claims, expected] of [
    [{}, /^alice$/],
    [{ sub: ' ' }, /no user name/],
    [{ exp: now }, /expired/],
    [{ exp: 'never' }, /"exp"/],
    [{ iat: now + 1 }, /"iat"/],
  ] as const) {
    assert.match(await logIn(sasl, bearer(unsignedToken({ sub: 'alice', exp: now + 9, ...claims }))), expected)
  }
  assert.match(await logIn(sasl, bearer(`${unsignedToken({ sub: 'alice', exp: now + 9 })}abc`)), /it is signed/)
})

test('JAAS options set the claims of the client and the demands of the server', async () => {
  const sasl = await open('unsecuredValidatorRequiredScope="a b" unsecuredValidatorPrincipalClaimName=who')
  const bob = 'unsecuredLoginPrincipalClaimName=who unsecuredLoginStringClaim_who=bob unsecuredLoginExtension_trace=x'
  assert.equal(await logIn(sasl, await client(`${bob} unsecuredLoginListClaim_scope="|b|a"`)), 'bob')
  const step = await converse(sasl.listener('A')!.begin('OAUTHBEARER'), await client(bob))
  assert.equal(step.kind === 'failure' && step.message, '{"status":"insufficient_scope", "scope":"[a, b]"}')
  await assert.rejects(client(`${bob} unsecuredLoginExtension_auth=x`), /an extension needs/)
  await assert.rejects(client(`${bob} unsecuredLoginLifetimeSeconds=long`), /must be a number/)
})

test('claims of a type that Kafka refuses are refused', async () => {
  const sasl = await open()
  const check = (claims: object) => logIn(sasl, bearer(unsignedToken({ sub: 'alice', exp: now + 9, ...claims })))
  assert.match(await check({ iat: null }), /"iat"/)
  assert.match(await check({ scope: 1 }), /"scope" is a number/)
})

test('a listener accepts unsigned tokens only if it names their handler, and nothing else expects signed ones', async () => {
  const handler = 'listener.name.a.oauthbearer.sasl.server.callback.handler.class'
  const issuer = { 'sasl.oauthbearer.expected.issuer': 'https://login.invalid' }
  const audience = { 'sasl.oauthbearer.expected.audience': 'kafka' }
  const keys = { 'sasl.oauthbearer.jwks.endpoint.url': 'https://login.invalid/keys' }
  const unsigned = { [handler]: OAuthClass.unsecuredValidator }
  const signed = { [handler]: OAuthClass.signedValidator }
  const jaas = 'listener.name.a.oauthbearer.sasl.jaas.config'
  for (const [options, expected] of [
    [{}, /handler.class: OAUTHBEARER needs this config/],
    [{ ...issuer, ...audience }, /OAUTHBEARER needs this config/],
    [keys, /OAUTHBEARER needs this config/],
    [{ ...unsigned, ...issuer }, /issuer: this config has no effect on listener A/],
    [{ ...unsigned, ...audience }, /audience: this config has no effect/],
    [{ ...unsigned, ...keys }, /url: this config has no effect/],
    [{ ...unsigned, 'sasl.oauthbearer.jwt.validator.class': OAuthClass.brokerJwtValidator }, /has no effect/],
    [{ ...signed, ...issuer, ...audience }, /url: this config is required/],
    [{ ...signed, ...keys, ...issuer }, /set the audience/],
    [{ ...signed, ...keys, ...audience }, /set the issuer/],
    [{ ...signed, [jaas]: `${OAUTH_MODULE} unsecuredValidatorRequiredScope=a;` }, /no effect on signed tokens/],
  ] as const) {
    const opened = rig.open({ 'sasl.enabled.mechanisms': 'OAUTHBEARER', [jaas]: `${OAUTH_MODULE};`, ...options })
    await assert.rejects(opened, expected)
  }
})

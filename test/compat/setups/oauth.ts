/** Key sets and tokens in the shapes of real providers, and their unusual neighbours. */

import {
  constants,
  createHash,
  createHmac,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
  X509Certificate,
} from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { OAuthClass } from '#src/security/sasl/classes.js'
import { runOrThrow } from '../../harness/process.js'
import { OAUTH_MODULE, type Options } from '../../src/security/sasl/support.js'
import { toJwk } from '../../support/fixtures/jwk.js'
import type { Part } from './part.js'
import { compareListeners, type Login, type Setup } from './sasl-listener.js'

const PREFIX = 'listener.name.a.oauthbearer.'
const UNSECURED = { 'sasl.enabled.mechanisms': 'OAUTHBEARER', [`${PREFIX}sasl.jaas.config`]: `${OAUTH_MODULE};` }
const ISSUER = 'https://login.example.com/'
/** The times in tokens are this far from each limit, so that the duration of the run does not matter. */
const HOUR = 3600
const SHARED_KEY = Buffer.alloc(32, 1)

/** A header or claims. Text is used as it is, and an object changes the usual members. */
type Members = object | string

interface KeySetCase {
  readonly name: string
  /** The items of the key set, or the text of the file. */
  readonly keys: readonly unknown[] | string
  readonly tokens: Options
  readonly options?: Options
}

const encode = (value: Members): string =>
  Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)).toString('base64url')

function claimsWith(change: Members): Members {
  const now = Math.floor(Date.now() / 1000)
  if (typeof change === 'string') return change.replaceAll('LATER', String(now + HOUR))
  return { sub: 'alice', iss: ISSUER, aud: 'kafka', iat: now - 3 * HOUR, exp: now + HOUR, ...change }
}

class Key {
  readonly jwk: Readonly<Record<string, unknown>>
  readonly privateKey: KeyObject
  readonly #alg: string

  constructor(privateKey: KeyObject, alg: string) {
    this.jwk = { ...toJwk(createPublicKey(privateKey)), kid: 'one' }
    this.privateKey = privateKey
    this.#alg = alg
  }

  token(claims: Members = {}, header: Members = {}): string {
    const whole = typeof header === 'string' ? header : { alg: this.#alg, kid: 'one', ...header }
    return this.signed(
      `${encode(whole)}.${encode(claimsWith(claims))}`,
      typeof whole === 'string' ? this.#alg : whole.alg,
    )
  }

  signed(text: string, alg = this.#alg): string {
    const bits = Number(/\d{3}(?=K?$)/.exec(alg)?.[0] ?? 256)
    const pss = /^PS/.test(alg) ? { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: bits / 8 } : {}
    const key = { key: this.privateKey, dsaEncoding: 'ieee-p1363', ...pss } as const
    return `${text}.${sign(this.#alg === 'EdDSA' ? null : `sha${bits}`, Buffer.from(text), key).toString('base64url')}`
  }
}

const rsaKey = (modulusLength: number): Key =>
  new Key(generateKeyPairSync('rsa', { modulusLength }).privateKey, 'RS256')
const ecKey = (namedCurve: string, alg: string): Key =>
  new Key(generateKeyPairSync('ec', { namedCurve }).privateKey, alg)

/** The keys of the provider: `rsa` is the one with the certificate. */
interface Keys {
  readonly rsa: Key
  readonly other: Key
  readonly certificate: { readonly x5c: readonly string[]; readonly x5t: string; readonly 'x5t#S256': string }
}

async function createKeys(folder: string): Promise<Keys> {
  const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=provider -days 1 -keyout key.pem -out certificate.pem'
  await runOrThrow('openssl', request.split(' '), { cwd: folder })
  const { raw } = new X509Certificate(readFileSync(join(folder, 'certificate.pem')))
  const thumbprint = (hash: string): string => createHash(hash).update(raw).digest('base64url')
  return {
    rsa: new Key(createPrivateKey(readFileSync(join(folder, 'key.pem'))), 'RS256'),
    other: rsaKey(2048),
    certificate: { x5c: [raw.toString('base64')], x5t: thumbprint('sha1'), 'x5t#S256': thumbprint('sha256') },
  }
}

function providerCases({ rsa, other, certificate }: Keys): KeySetCase[] {
  const { x5c, x5t } = certificate
  const signing = { ...rsa.jwk, alg: 'RS256', use: 'sig' }
  const keycloakClaims = {
    jti: 'trrtcc:1',
    typ: 'Bearer',
    azp: 'app',
    aud: ['kafka', 'account'],
    scope: 'email profile',
  }
  const keycloak = [
    { ...other.jwk, kid: 'two', alg: 'RSA-OAEP', use: 'enc' },
    { ...signing, ...certificate },
  ]
  const oneToken = (name: string, keys: readonly object[], token: string, options: Options = {}): KeySetCase => ({
    name,
    keys,
    tokens: { token },
    options,
  })
  return [
    {
      name: 'Keycloak',
      keys: keycloak,
      tokens: {
        'access token': rsa.token({ ...keycloakClaims, realm_access: { roles: ['a'] } }, { typ: 'JWT' }),
        'an empty scope': rsa.token({ ...keycloakClaims, scope: '' }),
        'the key for encryption': other.token(keycloakClaims, { kid: 'two' }),
      },
    },
    oneToken(
      "Keycloak with the user's name, as in Strimzi's examples",
      keycloak,
      rsa.token({ preferred_username: 'service-account-team-a', aud: undefined }),
      {
        'sasl.oauthbearer.sub.claim.name': 'preferred_username',
        'sasl.oauthbearer.expected.audience': '',
        'sasl.oauthbearer.allow.unverified.audience': 'true',
      },
    ),
    {
      name: 'Entra',
      keys: [
        { ...other.jwk, kid: 'two', use: 'sig' },
        { ...rsa.jwk, use: 'sig', kid: x5t, x5t, x5c, cloud_instance_name: 'example.com', issuer: ISSUER },
      ],
      tokens: {
        'version 1': rsa.token({ nbf: 1, roles: ['a'], ver: '1.0' }, { typ: 'JWT', kid: x5t, x5t }),
        'version 2': rsa.token({ nbf: 1, scp: 'a b', ver: '2.0' }, { typ: 'JWT', kid: x5t }),
        'only a thumbprint': rsa.token({}, { kid: undefined, x5t }),
      },
    },
    oneToken('Okta', [signing], rsa.token({ ver: 1, jti: 'AT.x', cid: 'app', scp: ['a', 'b'] }), {
      'sasl.oauthbearer.scope.claim.name': 'scp',
    }),
    oneToken(
      'Auth0',
      [{ ...signing, x5c, x5t }],
      rsa.token({ sub: 'app@clients', gty: 'client-credentials' }, { typ: 'at+jwt' }),
    ),
    oneToken(
      'Kubernetes',
      [signing],
      rsa.token({ sub: 'system:serviceaccount:a:b', aud: ['kafka'], 'kubernetes.io': { namespace: 'a' } }),
    ),
    oneToken("Confluent's identity pool with groups", [signing], rsa.token({ groups: ['a', 'a'] }), {
      'sasl.oauthbearer.scope.claim.name': 'groups',
    }),
  ]
}

function keyCases({ rsa, other, certificate }: Keys): KeySetCase[] {
  const modulus = Buffer.from(rsa.jwk.n as string, 'base64url')
  const changes: Readonly<Record<string, object>> = {
    'sign and verify': { key_ops: ['sign', 'verify'] },
    'verify twice, and encrypt': { key_ops: ['verify', 'verify', 'encrypt'] },
    'only sign': { key_ops: ['sign'] },
    'no operations': { key_ops: [] },
    'operations as text': { key_ops: 'verify' },
    'null members': { key_ops: null, use: null, alg: null, x5t: null },
    'use enc': { use: 'enc' },
    'an empty use': { use: '' },
    'another algorithm': { alg: 'RS512' },
    'an unknown algorithm': { alg: 'RSA256', ext: 'yes' },
    'no id': { kid: undefined },
    'a number as id': { kid: 1 },
    'a type in small letters': { kty: 'rsa' },
    'a modulus with a leading zero': { n: Buffer.concat([Buffer.alloc(1), modulus]).toString('base64url') },
    'a modulus in standard base64': { n: modulus.toString('base64') },
    'private members': toJwk(rsa.privateKey),
    'a certificate': { x5c: certificate.x5c },
    'a certificate with line breaks': { x5c: [certificate.x5c[0]!.replace(/.{64}/g, '$&\n')] },
    'only a certificate': { ...certificate, n: undefined, e: undefined },
    'the certificate of another key': { ...other.jwk, ...certificate },
    'an invalid certificate': { x5c: ['AAAA'] },
    'no certificates': { x5c: [] },
    'null certificates': { x5c: null },
    'another thumbprint': { x5t: 'other' },
  }
  const sets: Readonly<Record<string, KeySetCase['keys']>> = {
    'a key twice': [rsa.jwk, rsa.jwk],
    'two keys with one id': [rsa.jwk, other.jwk],
    'two keys with two ids': [rsa.jwk, { ...other.jwk, kid: 'two' }],
    'one id for two algorithms': [
      { ...rsa.jwk, alg: 'PS256' },
      { ...other.jwk, alg: 'RS256' },
    ],
    'one id for two other algorithms': [
      { ...rsa.jwk, alg: 'RS384' },
      { ...other.jwk, alg: 'RS512' },
    ],
    'one id for two uses': [{ ...other.jwk, use: 'enc' }, rsa.jwk],
    'broken keys first': [null, {}, { kty: 'AKP', kid: 'one' }, { ...other.jwk, e: undefined }, rsa.jwk],
    'an item that is no object': ['text', rsa.jwk],
    'no keys': [],
    'commas at the end': `{"keys": [${JSON.stringify(rsa.jwk).replace(/}$/, ',}')},\r\n],}`,
    'a member twice': `{"keys": [], "keys": [${JSON.stringify(rsa.jwk)}]}`,
    'a single key': JSON.stringify(rsa.jwk),
    'a byte-order mark': `\ufeff${JSON.stringify({ keys: [rsa.jwk] })}`,
  }
  const tokens = {
    'with an id': rsa.token(),
    'without an id': rsa.token({}, { kid: undefined }),
    'with PS256': rsa.token({}, { alg: 'PS256' }),
    'with thumbprints': rsa.token({}, { x5t: certificate.x5t, 'x5t#S256': certificate['x5t#S256'] }),
    'with a wrong thumbprint': rsa.token({}, { 'x5t#S256': 'wrong' }),
    'of the other key': other.token(),
    'of the other key without an id': other.token({}, { kid: undefined }),
  }
  return [
    ...Object.entries(changes).map(([name, change]) => ({
      name: `key with ${name}`,
      keys: [{ ...rsa.jwk, ...change }],
      tokens,
    })),
    ...Object.entries(sets).map(([name, keys]) => ({ name: `key set with ${name}`, keys, tokens })),
  ]
}

function algorithmCases({ rsa }: Keys): KeySetCase[] {
  const edwards = new Key(generateKeyPairSync('ed25519').privateKey, 'EdDSA')
  const p256 = ecKey('P-256', 'ES256')
  const keys = {
    'P-256': p256,
    'P-384': ecKey('P-384', 'ES384'),
    'P-521': ecKey('P-521', 'ES512'),
    secp256k1: ecKey('secp256k1', 'ES256K'),
    Ed25519: edwards,
    Ed448: new Key(generateKeyPairSync('ed448').privateKey, 'EdDSA'),
    'RSA with 1024 bits': rsaKey(1024),
  }
  const tokens: Record<string, string> = {
    ...Object.fromEntries(Object.entries(keys).map(([name, key]) => [`signed by ${name}`, key.token()])),
    'ES384 with P-256': p256.token({}, { alg: 'ES384' }),
    'the name Ed25519': edwards.token({}, { alg: 'Ed25519' }),
  }
  const exchange = { ...toJwk(generateKeyPairSync('x25519').publicKey), kid: 'one' }
  const longer = Buffer.concat([Buffer.alloc(1), Buffer.from(p256.jwk.x as string, 'base64url')]).toString('base64')
  const shared = `${encode({ alg: 'HS256' })}.${encode(claimsWith({}))}`
  const rsaNames = ['RS384', 'RS512', 'PS384', 'PS512', 'rs256', 'none']
  return [
    ...Object.entries(keys).map(([name, key]) => ({ name: `key ${name}`, keys: [key.jwk], tokens })),
    {
      name: 'all curves with one id',
      keys: [
        exchange,
        ...Object.values(keys)
          .map(key => key.jwk)
          .reverse(),
      ],
      tokens,
    },
    { name: 'a coordinate with a leading zero', keys: [{ ...p256.jwk, x: longer }], tokens },
    { name: 'RSA', keys: [rsa.jwk], tokens: Object.fromEntries(rsaNames.map(alg => [alg, rsa.token({}, { alg })])) },
    {
      name: 'a shared key',
      keys: [{ kty: 'oct', k: SHARED_KEY.toString('base64url') }],
      tokens: { HS256: `${shared}.${createHmac('sha256', SHARED_KEY).update(shared).digest('base64url')}` },
    },
  ]
}

function claimChanges(): Members[] {
  const now = Math.floor(Date.now() / 1000)
  const values = (name: string, ...all: unknown[]): object[] => all.map(value => ({ [name]: value }))
  const usual = `"iss":"${ISSUER}","aud":"kafka","iat":1,"exp":LATER`
  return [
    ...values('sub', undefined, '', ' ', ' alice\t', 'alice\u00a0', '\u00a0', '\x01', 'ü,=', 1, ['alice']),
    ...values('iss', undefined, null, ISSUER.slice(0, -1), [ISSUER], 1),
    ...values(
      'aud',
      undefined,
      null,
      [],
      ['other', 'kafka'],
      ['kafka', null],
      ['kafka', 1],
      [['kafka']],
      'Kafka',
      'kafka other',
      1,
    ),
    ...values('exp', undefined, null, now - HOUR, now + HOUR + 0.5, String(now + HOUR), now * 1000, 1e16, 1e30, -1),
    ...values('iat', undefined, null, 0, -HOUR, '1', 1.5, now + HOUR / 2, now + 2 * HOUR),
    ...values('nbf', null, 0, -1, '1', now - HOUR, now + HOUR / 2, now + 2 * HOUR),
    ...values('jti', null, '', 1, {}),
    ...values(
      'scope',
      null,
      '',
      ' ',
      'a a',
      [],
      ['a', 'a '],
      ['a', 'a\u00a0'],
      ['a', ''],
      ['a', null],
      ['a', 1],
      1,
      {},
    ),
    `{"sub":"alice",${usual},"s\\u0075b":"admin"}`,
    `{"sub":"alice",${usual},"roles":[{"a":1,"a":2}]}`,
    `{"sub":"alice",${usual},"roles":[{"a":"\\":"},{"a":2}],"__proto__":{}}`,
    ` {\r\n"sub" : "alice",${usual}}\n`,
    `\ufeff{"sub":"alice",${usual}}`,
    '[]',
  ]
}

const HEADER_CHANGES: readonly Members[] = [
  ...[{ alg: undefined }, { kid: null }, { kid: '' }, { kid: 1 }, { kid: 'ONE' }, { x5t: 1 }, { typ: 1 }],
  ...[
    { cty: 'JWT' },
    { cty: 'json' },
    { cty: 1 },
    { b64: false, crit: ['b64'] },
    { b64: true, crit: ['b64'] },
    { b64: 1 },
  ],
  ...[{ crit: [] }, { crit: null }, { crit: ['b64'] }, { crit: ['exp'], exp: 1 }, { crit: 'b64' }],
  '{"alg":"none","alg":"RS256"}',
]

function nameOf(change: Members): string {
  return typeof change === 'string'
    ? change
    : JSON.stringify(change, (_, value) => (value === undefined ? '(absent)' : value))
}

function tokenCases({ rsa, other }: Keys): KeySetCase[] {
  const keys = [rsa.jwk]
  const ofClaims = Object.fromEntries(claimChanges().map(change => [nameOf(change), rsa.token(change)]))
  const [header, claims, signature] = rsa.token().split('.') as [string, string, string]
  const standard = (part: string): string => Buffer.from(part, 'base64url').toString('base64')
  const forms = {
    'a signature in standard base64': `${header}.${claims}.${standard(signature)}`,
    'claims in standard base64': rsa.signed(
      `${header}.${standard(encode(claimsWith({ note: '???>>>???' }))).replaceAll('=', '')}`,
    ),
    'no signature': `${header}.${claims}.`,
    'a short signature': `${header}.${claims}.${signature.slice(0, -4)}`,
    'changed claims': `${header}.${encode(claimsWith({ sub: 'admin' }))}.${signature}`,
    'a fourth part': `${header}.${claims}.${signature}.x`,
    'its own key in the header': other.token({}, { jwk: other.jwk }),
    'a token in a token': rsa.signed(`${encode({ alg: 'RS256', cty: 'JWT' })}.${encode(rsa.token())}`),
  }
  const unverified = Object.fromEntries(
    ['audience', 'issuer'].flatMap(claim => [
      [`sasl.oauthbearer.expected.${claim}`, ''],
      [`sasl.oauthbearer.allow.unverified.${claim}`, 'true'],
    ]),
  )
  const withName = Object.fromEntries([undefined, 1].map(sub => [nameOf({ sub }), rsa.token({ sub, name: 'bob' })]))
  return [
    { name: 'claims', keys, tokens: ofClaims },
    { name: 'claims with any audience and issuer', keys, tokens: ofClaims, options: unverified },
    {
      name: 'claims with a large skew',
      keys,
      tokens: ofClaims,
      options: { 'sasl.oauthbearer.clock.skew.seconds': String(4 * HOUR) },
    },
    {
      name: 'another claim for the user',
      keys,
      tokens: withName,
      options: { 'sasl.oauthbearer.sub.claim.name': 'name' },
    },
    {
      name: 'header',
      keys,
      tokens: Object.fromEntries(HEADER_CHANGES.map(change => [nameOf(change), rsa.token({}, change)])),
    },
    { name: 'form', keys, tokens: forms },
  ]
}

function loginsOf(tokens: Options): Login[] {
  return Object.entries(tokens).map(([name, token]) => ({
    name,
    mechanism: 'OAUTHBEARER',
    message: `n,,\x01auth=Bearer ${token}\x01\x01`,
  }))
}

function signedSetup({ name, keys, tokens, options }: KeySetCase, path: string): Setup {
  writeFileSync(path, typeof keys === 'string' ? keys : JSON.stringify({ keys }))
  const url = pathToFileURL(path).href
  return {
    name,
    options: {
      ...UNSECURED,
      [`${PREFIX}sasl.server.callback.handler.class`]: OAuthClass.signedValidator,
      'sasl.oauthbearer.jwks.endpoint.url': url,
      'sasl.oauthbearer.expected.audience': 'kafka',
      'sasl.oauthbearer.expected.issuer': ISSUER,
      ...options,
    },
    properties: { 'org.apache.kafka.sasl.oauthbearer.allowed.urls': url },
    logins: loginsOf(tokens),
  }
}

function unsecuredSetup(): Setup {
  const tokens = claimChanges().map(change => [
    nameOf(change),
    `${encode({ alg: 'none' })}.${encode(claimsWith(change))}.`,
  ])
  const options = { ...UNSECURED, [`${PREFIX}sasl.server.callback.handler.class`]: OAuthClass.unsecuredValidator }
  return { name: 'unsecured', options, logins: loginsOf(Object.fromEntries(tokens)) }
}

export const oauthPart: Part = {
  about: 'key sets and tokens of OAuth providers',
  explained: [
    {
      name: /^unsecured: \ufeff/,
      ottla: /^refuses$/,
      reason: 'Ottla refuses claims that begin with a byte-order mark',
    },
    {
      name: /^a shared key/,
      ottla: /^refuses$/,
      reason: 'Ottla accepts no shared keys, with which any reader could sign',
    },
    { name: /a token in a token/, ottla: /^refuses$/, reason: 'Ottla does not open nested tokens' },
    {
      name: /^key set with a byte-order mark/,
      ottla: /^(accepts "alice"|refuses)$/,
      reason: 'Ottla reads a key set with a byte-order mark',
    },
  ],
  async run(folder) {
    const keys = await createKeys(folder)
    const cases = [providerCases, keyCases, algorithmCases, tokenCases].flatMap(casesOf => casesOf(keys))
    return compareListeners([
      ...cases.map((one, index) => signedSetup(one, join(folder, `${index}.json`))),
      unsecuredSetup(),
    ])
  },
}

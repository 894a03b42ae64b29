import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readElement } from '#src/runtime/x509/der.js'
import { parseSslValues } from '#src/security/tls/ssl-values.js'
import { matchesKey, openStores, type Stores } from '#src/security/tls/stores.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { damage, expectNoDefect, fixture } from './support.js'

/** The names of the options lack their prefix 'ssl.'. */
const open = (options: Record<string, string>, read = fixture) =>
  openStores(
    parseSslValues(name => options[name.slice(4)]),
    read,
  )
const keyStore = (file: string, password = 'store-secret') => ({
  'keystore.location': file,
  'keystore.password': password,
})
const trustStore = (file: string) => ({ 'truststore.location': file, 'truststore.password': 'store-secret' })
const chain = ['node.crt', 'middle.crt', 'root.crt'].map(fixture).join('')
const inline = (key: string) => ({ 'keystore.type': 'PEM', 'keystore.key': key, 'keystore.certificate.chain': chain })
const PEM_FILE = { 'keystore.type': 'PEM', 'keystore.location': 'node.pem' }
const trustedOf = ({ trusted }: Stores) => trusted?.map(({ subject }) => subject)

function expectNode({ identities }: Stores): void {
  assert.deepEqual(identities.map(matchesKey), [true])
  assert.equal(identities[0]!.chain.join(''), chain)
}

test('reads the key stores of keytool and openssl, with either type', () => {
  for (const file of ['keytool.p12', 'openssl.p12', 'openssl-legacy.p12']) expectNode(open(keyStore(file)))
  expectNode(open({ ...keyStore('umlaut.p12', 'pässwort'), 'keystore.type': 'pkcs12' }))
  expectNode(open(keyStore('empty-password.p12', '')))
  expectNode(open({ ...keyStore('keytool.jks'), 'key.password': 'key-secret' }))
})

test('reads trust stores; JKS needs no password', () => {
  for (const file of ['trust.jks', 'trust.p12', 'trust-legacy.p12', 'trust-openssl.p12']) {
    assert.deepEqual(trustedOf(open(trustStore(file))), ['CN=root'], file)
  }
  assert.deepEqual(trustedOf(open({ 'truststore.location': 'trust.jks' })), ['CN=root'])
})

test('a trust store that verifies nobody may lack its password', () => {
  const values = parseSslValues(name => (name === 'ssl.truststore.location' ? 'trust.p12' : undefined))
  assert.deepEqual(openStores(values, fixture, false).trusted, [])
})

test('a key store that is used as a trust store does not make its issuers trusted', () => {
  for (const file of ['keytool.jks', 'openssl.p12'])
    assert.deepEqual(trustedOf(open(trustStore(file))), ['O=Example\nCN=node'])
})

test('reads plain and encrypted PEM keys with any kind of line break', () => {
  for (const file of ['node.key', 'aes.key', '3des.key', 'traditional.key']) {
    for (const lineBreak of ['\n', '\r\n', ' ', '', '\\n']) {
      expectNode(open({ ...inline(String(fixture(file)).replaceAll('\n', lineBreak)), 'key.password': 'key-secret' }))
    }
  }
})

test('reads PEM files with comments and a byte-order mark', () => {
  const text = `\ufeffBag Attributes\n${chain}comment\n${fixture('node.key')}`
  for (const encoding of ['utf8', 'latin1'] as const) expectNode(open(PEM_FILE, () => Buffer.from(text, encoding)))
  assert.throws(() => open(PEM_FILE, () => Buffer.from(text, 'utf16le')), /UTF-16; save it as PEM in UTF-8/)
})

test('errors name the option and contain no secret', () => {
  const key = String(fixture('aes.key'))
  const cases: [Record<string, string>, RegExp][] = [
    [keyStore('keytool.jks', 'bad-secret'), /ssl.keystore.location keytool.jks: the password is wrong/],
    [keyStore('openssl.p12', 'bad-secret'), /the password is wrong/],
    [keyStore('keytool.jks'), /ssl.key.password is wrong/],
    [{ ...keyStore('openssl.p12'), 'key.password': 'bad-secret' }, /ssl.key.password is wrong/],
    [keyStore('trust.jks'), /contains no private key/],
    [keyStore('Names.java'), /neither JKS nor PKCS12/],
    [{ 'keystore.location': 'node.key' }, /set ssl.keystore.type=PEM/],
    [{ 'keystore.location': 'keytool.jks' }, /ssl.keystore.password is not set/],
    [{ 'keystore.password': 'store-secret' }, /ssl.keystore.location is not/],
    [{ 'truststore.location': 'trust.p12' }, /password of the store is not set/],
    [{ ...keyStore('x'), 'keystore.type': 'PKCS11' }, /use PEM, PKCS12 or JKS/],
    [{ ...keyStore('x'), 'keystore.type': 'PEM' }, /password cannot be used/],
    [inline(key), /ssl.key.password is not set/],
    [{ ...inline(key), 'key.password': 'bad-secret' }, /ssl.key.password is wrong/],
    [inline(key + key), /found 2/],
    [inline(key.slice(0, 200)), /incomplete/],
    [{ ...inline(key), ...PEM_FILE }, /not both/],
    [{ 'keystore.key': key }, /needs ssl.keystore.type=PEM/],
    [{ 'keystore.certificate.chain': chain }, /set together/],
  ]
  for (const [options, message] of cases) {
    assert.throws(() => open(options), message)
    assert.throws(
      () => open(options),
      (error: Error) => !/secret|MII/.test(error.message),
    )
  }
})

test('damaged stores cause plain errors', () => {
  const random = new SeededRandom(testSeed())
  const cases: [Record<string, string>, Buffer][] = [
    [{ 'truststore.location': 'x' }, fixture('keytool.jks')],
    [{ 'truststore.location': 'x' }, fixture('unprotected.p12')],
    [trustStore('x'), fixture('trust-openssl.p12')],
    [PEM_FILE, Buffer.from(fixture('node.key') + chain)],
  ]
  for (const [options, bytes] of cases) {
    assert.doesNotThrow(() => open(options, () => bytes))
    for (let i = 0; i < 100; i++) expectNoDefect(random.seed, () => open(options, () => damage(bytes, random)))
  }
})

test('open lengths are read, but not without end', () => {
  assert.equal(readElement(Buffer.from('3080308005000000000099', 'hex')).content.toString('hex'), '308005000000')
  assert.throws(() => readElement(Buffer.from('3080'.repeat(100_000), 'hex')), /damaged/)
})
